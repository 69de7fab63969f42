/** Limits the external requests that are in progress. */
import { Effect } from "effect"
import * as Limits from "../../base/Limits.ts"
import * as Problem from "./Problem.ts"

/** Runs a request of this size, or refuses it at once. */
export type RequestLimit = <A, R>(
  bytes: number,
  request: Effect.Effect<A, Problem.Problem, R>
) => Effect.Effect<A, Problem.Problem, R>

export const make = (bytesMax: number = Limits.externalBytesMax): RequestLimit => {
  let used = 0
  return (bytes, request) => {
    const cost = Math.ceil(Math.max(bytes, Limits.externalBytesMax / Limits.externalRequestsMax))
    return Effect.acquireUseRelease(
      Effect.sync(() => used += cost),
      (total) => total > bytesMax ? busy : request,
      () => Effect.sync(() => used -= cost)
    )
  }
}

const busy = Effect.fail(Problem.make("unavailable", "too many requests are in progress: try again later"))
