/** Sends requests to the shop, and returns the parts of their answers that are the same in each run. */
import * as Token from "@dkv/testing/Token"
import type { Shop } from "./Shop.ts"

export interface Request {
  /** `own` is `app.fetch`. `member` is `/v1/actors` of the member. */
  readonly to: "own" | "member"
  /** The method and the path. `POSITION` stands for that of the first entry in the list that was read last. */
  readonly line: string
  /** A function gets the first item of the list that was read last. */
  readonly body?: unknown
  readonly headers?: Readonly<Record<string, string>> | undefined
}

export type Row = readonly [line: string, body?: unknown, headers?: Request["headers"]]

export const sent = (to: Request["to"]) => ([line, body, headers]: Row): Request => ({ to, line, body, headers })

export interface Answer {
  readonly request: string
  readonly status: number
  readonly type: string | null
  /** Of a stream that is followed, the first event. */
  readonly body: unknown
}

export const make = ({ app, url }: Shop): (request: Request) => Promise<Answer> => {
  let item: unknown
  return async ({ body, headers = {}, line, to }) => {
    const [method, path] = line.replace("POSITION", String(Object(item).position)).split(" ") as [string, string]
    const json = JSON.stringify(typeof body === "function" ? body(item) : body) ?? null
    const init = { method, headers, body: json }
    const response = await (to === "own"
      ? app.fetch(new globalThis.Request(`http://localhost/api${path}`, init), {
        authorize: "public",
        basePath: "/api"
      })
      : Token.fetch(`${url}/v1/actors${path}`, init))
    const type = response.headers.get("content-type")
    const isEndless = type === "text/event-stream" && !path.includes("follow=false")
    const text = await (isEndless ? firstEvent(response) : response.text())
    const isJson = type?.includes("json") === true && text !== ""
    item = (isJson ? JSON.parse(text)?.items?.[0] : undefined) ?? item
    const request = `${to} ${line}`
    const plain = withoutIds(text)
    return { request, status: response.status, type, body: isJson ? JSON.parse(plain, stable) : plain }
  }
}

const firstEvent = async ({ body }: Response): Promise<string> => {
  let text = ""
  for await (const chunk of body!.pipeThrough(new TextDecoderStream())) {
    text += chunk
    if (text.includes("\n\n")) break
  }
  return text.split(/(?<=\n\n)/)[0]!
}

/** A position in a stream is opaque, and so is the id after the name of a step. */
const withoutIds = (text: string): string =>
  text.replaceAll(/(?<=^id: (?!finished)|"(?:position|attempt)":"|"step":"\w+@)[^"\n]+/gm, "<id>")

/** Times, addresses, generated ids, and sentences for people. */
const varying = /Millis$|^(?:revision|address|owner|next|message|reason|error|lastFailure|description|summary|stack)$/

/** Replaces a value that may vary by its type. The messages of the shop's own errors stay. */
const stable = (field: string, value: unknown): unknown =>
  varying.test(field) && typeof value !== "object" && value !== "sold out" && value !== "interrupted"
    ? `<${typeof value}>`
    : value
