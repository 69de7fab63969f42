/** The requests of the browser's client, and when they are repeated. */
// @effect-diagnostics asyncFunction:off newPromise:off globalTimers:off globalDate:off globalRandom:off globalFetch:off extendsNativeError:off
import * as Json from "@dkv/shards/base/Json"
import type { Problem } from "@dkv/shards/delivery/relay/Problem"

export interface Options {
  /** Wrap `fetch` to add a token or other headers. Default: that of the browser, which sends the cookies of its own site. */
  readonly fetch?:
    | ((url: string, init: RequestInit & { headers: Record<string, string> }) => Promise<Response>)
    | undefined
  /** How long a request is repeated after its first failure. Default 60 000. */
  readonly retryMillis?: number | undefined
}

/** A request has failed for good. After the `code` `deadline_exceeded`, it may have taken effect. */
export class RequestError extends Error {
  override readonly name = "RequestError"
  /** That of HTTP, or 0 without an answer. */
  readonly status: number
  /** Undefined if the answer is not one of dkv. */
  readonly code: Problem["code"] | undefined
  /** The fields of a payload that do not fit its schema. */
  readonly issues: Problem["issues"]
  /** The data of a `Failure`, whose message this error has. The `cause` has all its fields. */
  readonly data: unknown
  /** How long the server has asked to wait, with the header `Retry-After`. */
  readonly retryAfterMillis: number | undefined

  constructor(status: number, { code, error, issues, message }: Partial<Problem>, retryAfterMillis?: number) {
    const failure = (error ?? {}) as Record<string, unknown> & { readonly message?: string }
    super(failure.message ?? message ?? `the server has answered with the status ${status}`)
    this.status = status
    this.code = code
    this.issues = issues
    this.retryAfterMillis = retryAfterMillis
    this.data = Json.decode(failure.data)
    if (failure._tag === "Failure") {
      this.cause = Json.errorOf({
        name: "Failure",
        ...failure,
        data: this.data,
        cause: Json.decode(failure.cause ?? null)
      })
    }
  }
}

export const errorOf = async (response: Response): Promise<RequestError> => {
  const text = await response.text().catch(() => "")
  const retryAfterMillis = retryAfterOf(response.headers)
  try {
    return new RequestError(response.status, Object(JSON.parse(text)), retryAfterMillis)
  } catch {
    const isPlain = text !== "" && response.headers.get("content-type")?.startsWith("text/plain")
    return new RequestError(response.status, isPlain ? { message: text } : {}, retryAfterMillis)
  }
}

/** The header has seconds or a date (RFC 9110 §10.2.3). The clock of a browser may be wrong, so a date counts from that of the answer. */
const retryAfterOf = (headers: Headers): number | undefined => {
  const text = headers.get("retry-after") ?? ""
  const millis = /^\d+(?:\.\d+)?$/.test(text)
    ? Number(text) * 1000
    : Date.parse(text) - (Date.parse(headers.get("date") ?? "") || Date.now())
  return Number.isNaN(millis) ? undefined : Math.max(0, millis)
}

/** What a proxy answers while the application is down or slow (RFC 9110 §15, RFC 6585 §4). Those from 520 are Cloudflare's. */
const passingStatuses = [408, 429, 502, 503, 504, 520, 521, 522, 523, 524, 525, 530]

/** Any other error comes from the network. */
export const isFinal = (error: unknown): boolean =>
  error instanceof RequestError && !passingStatuses.includes(error.status)

export const wrongInput = (message: string): RequestError => new RequestError(0, { code: "invalid_argument", message })

/**
 * `fetch` rejects with a `TypeError` for a lost connection, and also for a wrong URL or header (Fetch Standard, "fetch() method"). So does
 * a wrapper with a bug. Only the message tells them apart. These are parts of those of V8, Firefox, Safari, Node and Bun.
 */
const mistakes =
  /(?:parse|valid) URL|URL is (?:not |in)valid|unknown scheme|bad port|includes credentials|to (?:execute|construct) '|Headers?[. ]|ByteString|not a function|not an object|Cannot (?:read|destructure)|can't access|is (?:undefined|null)/

/** Sends one request. It rejects with `RequestError` if no repeat could succeed. */
export const send = async (
  ask: NonNullable<Options["fetch"]>,
  ...[url, init]: Parameters<NonNullable<Options["fetch"]>>
): Promise<Response> => {
  const refuse = (why: string): RequestError => wrongInput(`the request for ${url} cannot be sent: ${why}`)
  let response: Response
  try {
    response = await ask(url, init)
  } catch (error) {
    const { cause, message, name } = Object(error) as Error
    // That of a lost connection has any cause, such as "Headers Timeout Error".
    const why = /^(?:unknown scheme|bad port)$/.exec((cause as Error | undefined)?.message ?? "")?.[0] ?? message
    const lacksScheme = /^[\w.-]+:\d+\//.test(url)
    if (name !== "ReferenceError" && !(name === "TypeError" && (lacksScheme || mistakes.test(why)))) throw error
    const remedy = lacksScheme || /URL|scheme/.test(why) ? ". Give a whole URL, such as http://localhost:8080/api" : ""
    throw Object.assign(refuse(why + remedy), { cause: error })
  }
  if (response?.headers === undefined) throw refuse("the option fetch must return a Response")
  return response
}

/** Aborts the controller with the signal, until the result is called. Safari has `AbortSignal.any` only from 17.4. */
export const link = (signal: AbortSignal | undefined, controller: AbortController): () => void => {
  const abort = (): void => controller.abort(signal!.reason)
  if (signal?.aborted) abort()
  signal?.addEventListener("abort", abort)
  return () => signal?.removeEventListener("abort", abort)
}

/** A longer timer fires at once. */
const timerMillisMax = 2 ** 31 - 1

/** Waits before the next attempt: longer after each failure, and at least as long as the server has asked. */
export const pause = (failures: number, signal: AbortSignal | undefined, askedMillis = 0): Promise<void> =>
  new Promise((resolve) => {
    const end = (): void => {
      clearTimeout(timer)
      signal?.removeEventListener("abort", end)
      resolve()
    }
    const millis = askedMillis + Math.min(100 * 2 ** failures, 2500) * (1 + Math.random())
    const timer = setTimeout(end, signal?.aborted ? 0 : Math.min(millis, timerMillisMax))
    signal?.addEventListener("abort", end)
  })

/** Repeats an attempt while the network or the application is down. */
export const repeat = async <A>(
  attempt: (failures: number) => Promise<A>,
  millis: number,
  signal: AbortSignal | undefined
): Promise<A> => {
  let deadline: number | undefined
  let isInDoubt = false
  for (let failures = 0;; failures++) {
    try {
      return await attempt(failures)
    } catch (error) {
      if (signal?.aborted) throw signal.reason
      if (isFinal(error)) throw error
      const { code, message, retryAfterMillis, status = 0 } = error as Partial<RequestError>
      // A rate limiter has not passed the request on.
      isInDoubt ||= code !== "unavailable" && status !== 429
      if (Date.now() + (retryAfterMillis ?? 0) >= (deadline ??= Date.now() + millis)) {
        throw isInDoubt
          ? new RequestError(status, {
            code: "deadline_exceeded",
            message: `the request may have taken effect: ${message}`
          }, retryAfterMillis)
          : error
      }
      await pause(failures, signal, retryAfterMillis)
    }
  }
}
