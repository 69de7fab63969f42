/** Renewals of leases that are made at about the same time travel in one call. */
import { Limits as WireLimits, Signal } from "@dkv/protocol"
import type { Operation } from "@dkv/protocol"
import { Array as Arrays, Effect, Exit } from "effect"
import type { Scope } from "effect"
import { invalidTimeout, isTimeout } from "../arguments/CallOptions.ts"
import { type ClientError, closed, unavailable } from "../ClientError.ts"
import * as Limits from "../Limits.ts"

interface Renewal {
  readonly id: Operation.LeaseId
  readonly timeoutMillis: number
  readonly resume: (exit: Exit.Exit<number, ClientError>) => void
}

/** The shortest and the longest timeout of the renewals in one call. */
export interface Timeouts {
  readonly slowMillis: number
  readonly timeoutMillis: number
}

export type Renew = (id: Operation.LeaseId, timeoutMillis: number) => Effect.Effect<number, ClientError>

const notRenewed = Exit.fail(closed("the client is closed; the lease was not renewed"))

/**
 * `send` returns the time of each lease in milliseconds. A caller only adds
 * its renewal, in one step, and a fiber of the client sends them. So an interrupted caller cannot stop the others.
 */
export const make = Effect.fnUntraced(function*(
  send: (ids: ReadonlyArray<Operation.LeaseId>, timeouts: Timeouts) => Effect.Effect<ReadonlyArray<number>, ClientError>
): Effect.fn.Return<Renew, never, Scope.Scope> {
  const waiting: Array<Renewal> = []
  const open = new Set<Renewal>()
  const added = new Signal()
  let calls = 0
  let isClosed = false
  yield* Effect.addFinalizer(() =>
    Effect.sync(() => {
      isClosed = true
      for (const { resume } of open) resume(notRenewed)
    })
  )

  const settle = (renewal: Renewal, exit: Exit.Exit<number, ClientError>): void => {
    if (open.delete(renewal)) renewal.resume(exit)
  }
  const expire = (renewal: Renewal) =>
    Effect.map(
      Effect.sleep(renewal.timeoutMillis),
      () => settle(renewal, Exit.fail(unavailable(`no answer within ${renewal.timeoutMillis} ms`)))
    )
  /** The call has the longest timeout of its renewals. The others end alone. */
  const sendPart = Effect.fnUntraced(function*(part: ReadonlyArray<Renewal>) {
    const all = part.map(({ timeoutMillis }) => timeoutMillis)
    const timeoutMillis = Math.max(...all)
    for (const renewal of part) if (renewal.timeoutMillis < timeoutMillis) yield* Effect.forkChild(expire(renewal))
    const exit = yield* Effect.exit(send(part.map(({ id }) => id), { slowMillis: Math.min(...all), timeoutMillis }))
    calls--
    for (const [at, renewal] of part.entries()) settle(renewal, Exit.map(exit, (times) => times[at] ?? 0))
  })
  const sendWaiting = Effect.gen(function*() {
    while (waiting.length === 0) yield* added.wait
    // On a slow link, further calls would only wait behind each other.
    for (let millis = 0; millis === 0 || (calls >= Limits.renewalCallsMax && millis < Limits.renewalWaitMillisMax);) {
      yield* Effect.sleep(Limits.renewalWaitMillis)
      millis += Limits.renewalWaitMillis
    }
    for (const part of Arrays.chunksOf(waiting.splice(0), WireLimits.leaseRenewalsMax)) {
      calls++
      yield* Effect.forkChild(sendPart(part))
    }
  })
  yield* Effect.forkScoped(Effect.forever(sendWaiting))

  return (id, timeoutMillis) =>
    Effect.callback((resume) => {
      if (isClosed) return resume(notRenewed)
      // It would fail the renewals that travel with this one.
      if (!isTimeout(timeoutMillis)) return resume(Effect.fail(invalidTimeout(timeoutMillis)))
      const renewal = { id, timeoutMillis, resume }
      open.add(renewal)
      waiting.push(renewal)
      added.raise()
    })
})
