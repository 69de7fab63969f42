/** Tells a step what to do after an error of the AI SDK. It takes the place of the SDK's own retries. */
import type { APICallError } from "ai"
import { Failure } from "dkv/actors/promise"

type ProviderError = Partial<APICallError> & { cause?: Partial<APICallError> }

/**
 * A request that the provider has refused is not repeated. After a 429, the next attempt waits as long as the provider
 * asks. If that is more than `waitSecondsMax`, the step fails at once.
 */
export function toStepError(thrown: unknown, waitSecondsMax = Infinity): Error {
  const { cause, isRetryable, message, name, responseHeaders } = Object(thrown) as ProviderError
  // The SDK replaces the error for a wrong key of its gateway, and keeps only a name.
  const isWrongKey = name === "GatewayAuthenticationError" || name === "GatewayError"
  if (isRetryable === false || isWrongKey) return new Failure("the provider has refused the request", { cause: thrown })

  // An error of the gateway has the headers in its cause.
  const seconds = secondsToWait(new Headers(responseHeaders ?? cause?.responseHeaders))
  if (seconds > waitSecondsMax) return new Failure(`the provider asks to wait for ${seconds} s`, { cause: thrown })
  const error = thrown instanceof Error ? thrown : new Error(message ?? JSON.stringify(thrown))
  return seconds > 0 ? Object.assign(error, { retryAfter: String(seconds) }) : error
}

/** NaN without a header. `Retry-After` has seconds or a date. */
function secondsToWait(headers: Headers): number {
  const after = headers.get("retry-after") ?? ""
  const millis = parseFloat(headers.get("retry-after-ms") ?? "")
  const all = [millis / 1000, parseFloat(after), (Date.parse(after) - Date.now()) / 1000]
  return Math.ceil(all.find((seconds) => !Number.isNaN(seconds)) ?? NaN)
}
