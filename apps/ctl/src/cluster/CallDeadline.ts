/** Waits for a member until the deadline of a call, and reports why the call has no reply. */
import type { ClientError } from "@dkv/client"
import { Monotonic } from "@dkv/protocol"
import { Effect, Fiber, Option, Stream } from "effect"
import { ClusterError } from "./Cluster.ts"
import * as Diagnosis from "./Diagnosis.ts"
import * as Limits from "../Limits.ts"
import { warn } from "../Log.ts"
import type { Settings } from "../Settings.ts"

export interface Options {
  /** The call may change something, so its outcome matters more than a quick end. */
  readonly isChange: boolean
  /** One member answers the call alone, so a missing leader does not explain a delay. */
  readonly isLocal?: boolean
  /** Closes the client. Calls that were not sent fail, and sent ones without a reply fail with `Unknown`. */
  readonly close: Effect.Effect<void>
}

/**
 * Runs a call, and checks the endpoints if there is no reply soon. The call ends at once if no endpoint leads to a
 * member, and a read also ends if there is no majority. If the user has given a timeout, the call waits until then,
 * because a member may start. A change that was sent always waits, since only the members know its outcome.
 */
export const run = <A>(
  { isPatient = false, timeoutMillis, ...reached }: Diagnosis.Reached & Pick<Settings, "isPatient" | "timeoutMillis">,
  { close, isChange, isLocal = false }: Options,
  call: Effect.Effect<A, ClusterError>
): Effect.Effect<A, ClusterError> =>
  Effect.gen(function*() {
    const deadline = (yield* Monotonic.now) + timeoutMillis
    let last: Diagnosis.Diagnosis | undefined
    const find = Effect.suspend(() => Diagnosis.find(reached, { needsLeader: !isLocal }))
    const look = Effect.gen(function*() {
      yield* Effect.sleep(Limits.suspicionMillis)
      while (true) {
        const found = yield* find
        if (found !== undefined) {
          const isHopeless = found.kind === "Unreachable" || (found.kind === "NoMajority" && !isChange)
          const isNew = last?.message !== found.message
          last = found
          if (isHopeless && !isPatient) return yield* close
          if (isNew) yield* warn(`${found.message} (trying for up to ${timeoutMillis / 1000} s)`)
        }
        yield* Effect.sleep(Limits.suspicionAgainMillis)
      }
    })
    const watcher = yield* Effect.forkChild(look)
    const outcome = yield* Effect.result(call)
    yield* Fiber.interrupt(watcher)
    if (outcome._tag === "Success") return outcome.success
    const error = outcome.failure
    if (!isUnavailable(error)) return yield* error
    const leftMillis = Math.max(deadline - (yield* Monotonic.now), Limits.lastLookMillis)
    const found = last ?? Option.getOrUndefined(yield* Effect.timeoutOption(find, leftMillis))
    if (found === undefined) return yield* error
    const end = isChange && found.kind !== "Unreachable" ? "; nothing was written" : ""
    return yield* new ClusterError({ reason: "Failed", message: found.message + end, cause: error })
  })

/** Says when the cluster does not serve any more, and when it does again. For commands that wait for a long time. */
export const report = (reached: Diagnosis.Reached): Effect.Effect<never> => {
  let last: string | undefined
  return Effect.forever(Effect.gen(function*() {
    yield* Effect.sleep(Limits.reportMillis)
    const message = (yield* Diagnosis.find(reached))?.message
    if (message === last) return
    last = message
    yield* warn(message ?? "the cluster answers again")
  }))
}

/** The same error, or what is wrong with the endpoints if they explain it. */
export const explain = (reached: Diagnosis.Reached, error: ClusterError): Effect.Effect<ClusterError> =>
  isUnavailable(error)
    ? Effect.map(
      Diagnosis.find(reached),
      (found) =>
        found === undefined
          ? error
          : new ClusterError({ reason: error.reason, message: found.message, cause: error.cause })
    )
    : Effect.succeed(error)

/**
 * Makes a call about members or settings. The client does not repeat such a call if it reaches no member. If the user
 * has given a timeout, this repeats it until then, because a member may start. Nothing has changed after `Unavailable`,
 * so this is safe for changes too.
 */
export const untilReachable = Effect.fnUntraced(function*<A>(
  { isPatient = false, timeoutMillis }: Pick<Settings, "isPatient" | "timeoutMillis">,
  call: (options: { readonly timeout: number }) => Effect.Effect<A, ClientError>
): Effect.fn.Return<A, ClientError> {
  const deadline = (yield* Monotonic.now) + timeoutMillis
  let timeout = timeoutMillis
  while (true) {
    const outcome = yield* Effect.result(call({ timeout }))
    if (outcome._tag === "Success") return outcome.success
    timeout = deadline - (yield* Monotonic.now) - Limits.reconnectMillis
    if (!isPatient || outcome.failure.reason !== "Unavailable" || timeout <= 0) return yield* outcome.failure
    yield* Effect.sleep(Limits.reconnectMillis)
  }
})

/** The same for a stream, until it has begun. */
export const streamUntilReachable = <A, E extends { readonly _tag: string }>(
  { isPatient = false, timeoutMillis }: Pick<Settings, "isPatient" | "timeoutMillis">,
  stream: Stream.Stream<A, E | ClientError>
): Stream.Stream<A, E | ClientError> => {
  const attempt = (deadline: number): Stream.Stream<A, E | ClientError> => {
    let isBegun = false
    const again = Effect.fnUntraced(function*(error: E | ClientError) {
      const isLate = (yield* Monotonic.now) + Limits.reconnectMillis >= deadline
      const isReachable = !("reason" in error) || error.reason !== "Unavailable"
      if (!isPatient || isBegun || isLate || isReachable) return yield* Effect.fail(error)
      yield* Effect.sleep(Limits.reconnectMillis)
      return attempt(deadline)
    })
    return stream.pipe(
      Stream.tap(() => Effect.sync(() => void (isBegun = true))),
      Stream.catch((error) => Stream.unwrap(again(error)))
    )
  }
  return Stream.unwrap(Effect.map(Monotonic.now, (begun) => attempt(begun + timeoutMillis)))
}

/** Whether no member could be reached, or the connection was lost. */
export const isUnavailable = ({ cause, reason }: ClusterError): boolean =>
  reason === "Failed" && typeof cause === "object" && cause !== null && "reason" in cause &&
  (cause.reason === "Unavailable" || cause.reason === "Incompatible")
