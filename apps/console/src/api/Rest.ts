/** Requests to `/v1` of the member that has served the page. */
import * as Limits from "../Limits.ts"
import * as Bytes from "../text/Bytes.ts"
import * as Session from "./Session.ts"

export class RestError extends Error {
  /** 0 if no answer has arrived. */
  readonly status: number
  /** Such as `not_found`. */
  readonly code: string | undefined

  constructor(status: number, message: string, code?: string) {
    super(message)
    this.code = code
    this.status = status
  }
}

export type Query = Readonly<Record<string, string | number | boolean | undefined>>

export const queryOf = (query: Query): string =>
  Object.entries(query)
    .filter(([, value]) => value !== undefined && value !== "")
    .map(([name, value], at) => `${at === 0 ? "?" : "&"}${name}=${Bytes.percentEncode(String(value))}`)
    .join("")

/** A path with names in it. A browser would shorten `..`, and the request would go to another route. */
export const path = (parts: TemplateStringsArray, ...names: ReadonlyArray<string>): string =>
  String.raw(
    parts,
    ...names.map((name) => {
      if (/^\.{0,2}$/.test(name)) throw new Error(`a browser cannot send the name "${name}": use dkvctl`)
      return encodeURIComponent(name)
    })
  )

export const get = <A>(path: string, query: Query = {}, millis?: number): Promise<A> =>
  request("GET", path + queryOf(query), undefined, "the member does not answer", millis)

/** A read whose question is in the body. */
export const ask = <A>(path: string, body: object): Promise<A> =>
  request("POST", path, body, "the member does not answer")

export const change = <A = void>(
  method: "POST" | "PUT" | "PATCH" | "DELETE",
  path: string,
  body?: object
): Promise<A> =>
  request(
    method,
    path,
    body,
    "the member has not answered, so the change may have taken effect: check before you repeat it"
  )

const request = async <A>(
  method: string,
  path: string,
  body: object | undefined,
  silence: string,
  millis: number = Limits.requestMillis
): Promise<A> => {
  const token = Session.token()
  const [response, text] = await fetch(`../v1/${path}`, {
    method,
    // With this header, the member does not make the browser ask for a password, which it would keep.
    headers: { "x-requested-with": "dkv-console", ...token !== null && { authorization: `Bearer ${token}` } },
    body: body === undefined ? null : JSON.stringify(body),
    cache: "no-store",
    signal: AbortSignal.timeout(millis)
  }).then(async (response) => [response, await response.text()] as const).catch(() => {
    throw new RestError(0, silence)
  })
  const { headers, ok, status } = response
  const json = text !== "" && headers.get("content-type")?.includes("json") ? JSON.parse(text) : undefined
  if (ok && (json !== undefined || status === 204)) return json
  if (status === 401) Session.refused(token)
  // Any other answer is that of a proxy.
  throw typeof json?.message === "string"
    ? new RestError(status, json.message, json.code)
    : new RestError(0, `${silence} (status ${status})`)
}

/** Undefined for status 404. */
export const ifFound = <A>(answer: Promise<A>): Promise<A | undefined> =>
  answer.catch((error: unknown) => {
    if (error instanceof RestError && error.status === 404) return undefined
    throw error
  })
