/** Requests to `/v1` of the member that has served the page. */
import * as Limits from "../Limits.ts"
import * as Bytes from "../text/Bytes.ts"
import * as Data from "../text/Data.ts"
import * as Remedies from "../text/Remedies.ts"
import type { Issue } from "../text/Schemas.ts"
import * as Session from "./Session.ts"
import * as UserToken from "./UserToken.ts"

export class RestError extends Error {
  /** 0 if no answer has arrived. */
  readonly status: number
  /** Such as `not_found`. */
  readonly code: string | undefined
  /** The parts of a payload that do not fit its schema. */
  readonly issues: ReadonlyArray<Issue>

  constructor(
    status: number,
    message: string,
    { code, issues = [] }: Partial<Pick<RestError, "code" | "issues">> = {}
  ) {
    super(Remedies.forConsole(message))
    this.code = code
    this.issues = issues
    this.status = status
  }
}

export type Query = Readonly<Record<string, string | number | boolean | undefined | ReadonlyArray<string>>>

export const queryOf = (query: Query): string =>
  Object.entries(query)
    .flatMap(([name, value]) => [value].flat().map((one) => [name, one] as const))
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

interface Options {
  readonly body?: unknown
  readonly millis?: number
  /** In place of the token of this tab. A refusal then does not concern the tab. */
  readonly authorization?: string
  /** The message if no answer arrives. */
  readonly silence?: string
  /** The member carries out only one of the requests with this key. */
  readonly idempotencyKey?: string | undefined
  /** Ends the request, in place of `millis`. */
  readonly signal?: AbortSignal
}

export const get = <A>(path: string, query: Query = {}, options?: Options): Promise<A> =>
  request("GET", path + queryOf(query), options)

/** A request that changes no data, and whose question is in the body. */
export const ask = <A>(path: string, body: object, options?: Options): Promise<A> =>
  request("POST", path, { ...options, body })

export const change = <A = void>(
  method: "POST" | "PUT" | "PATCH" | "DELETE",
  path: string,
  body?: unknown,
  options: Pick<Options, "millis" | "idempotencyKey"> = {}
): Promise<A> => {
  const advice = options.idempotencyKey === undefined
    ? "check before you repeat it"
    : "repeat it in this dialog, where it takes effect only once"
  const silence = `the member has not answered, so the change may have taken effect: ${advice}`
  return request(method, path, { ...options, body, silence })
}

/** `crypto.randomUUID` is missing on a page without TLS. */
export const newIdempotencyKey = (): string => `console-${crypto.getRandomValues(new Uint32Array(4)).join("-")}`

/** The whole body of an answer that is no JSON. It may take any time. */
export const download = async (
  path: string,
  signal: AbortSignal,
  onProgress: (bytes: number) => void
): Promise<Blob> => {
  const token = Session.token()
  let bytes = 0
  const counter = new TransformStream<Uint8Array, Uint8Array>({
    transform: (chunk, next) => {
      onProgress(bytes += chunk.length)
      next.enqueue(chunk)
    }
  })
  const [response, body] = await send(
    path,
    token,
    { signal },
    ({ body }) => new Response(body?.pipeThrough(counter)).blob()
  )
  return response.ok ? body : resultOf(response, await body.text(), token, {})
}

const request = async <A>(method: string, path: string, options: Options = {}): Promise<A> => {
  const token = Session.token()
  const signal = options.signal ?? AbortSignal.timeout(options.millis ?? Limits.requestMillis)
  const [response, text] = await send(path, token, { ...options, method, signal }, (response) => response.text())
  return resultOf(response, text, token, options)
}

const noAnswer = "the member does not answer"

const send = <Body>(
  path: string,
  token: string | null,
  options: Options & { readonly method?: string },
  read: (response: Response) => Promise<Body>
): Promise<readonly [Response, Body]> => {
  const { authorization = token === null ? "" : `Bearer ${token}`, body, idempotencyKey } = options
  return fetch(`../v1/${path}`, {
    method: options.method ?? "GET",
    // With this header, the member does not make the browser ask for a password, which it would keep.
    headers: {
      "x-requested-with": "dkv-console",
      ...UserToken.headers(),
      ...authorization !== "" && { authorization },
      ...idempotencyKey !== undefined && { "idempotency-key": idempotencyKey }
    },
    body: body === undefined ? null : JSON.stringify(body),
    cache: "no-store",
    signal: options.signal ?? null
  }).then(async (response) => [response, await read(response)] as const).catch(() => {
    throw new RestError(0, options.silence ?? noAnswer)
  })
}

const resultOf = <A>(response: Response, text: string, token: string | null, options: Options): A => {
  const { headers, ok, status } = response
  const json = text !== "" && headers.get("content-type")?.includes("json") ? JSON.parse(text) : undefined
  if (ok && (json !== undefined || status === 204)) return json
  if (status === 401 && options.authorization === undefined) Session.refused(token, UserToken.isDemanded(headers))
  if (status === 414 || status === 431) {
    throw new RestError(status, "the name is too long for the address of a request: use dkvctl")
  }
  // Any other answer is that of a proxy.
  throw typeof json?.message === "string"
    ? new RestError(status, [json.message, Data.detailsOf(json.error)].filter(Boolean).join(": "), json)
    : new RestError(0, `${options.silence ?? noAnswer} (status ${status})`)
}

/** Undefined for status 404. */
export const ifFound = <A>(answer: Promise<A>): Promise<A | undefined> =>
  answer.catch((error: unknown) => {
    if (error instanceof RestError && error.status === 404) return undefined
    throw error
  })
