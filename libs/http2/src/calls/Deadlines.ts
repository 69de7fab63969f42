/** Ends calls at their deadlines, with one coarse timer for all. */
import { Monotonic } from "@dkv/base"
import { Effect, Latch } from "effect"
import type { Scope } from "effect"
import { CallMap } from "../connection/CallMap.ts"
import * as Limits from "../Limits.ts"
import * as Status from "./Status.ts"

interface Timed {
  finish(status: Status.Status): void
}

export interface Deadlines {
  readonly add: (call: Timed, timeoutMillis: number) => void
  readonly remove: (call: Timed) => void
}

export const make: Effect.Effect<Deadlines, never, Scope.Scope> = Effect.gen(function*() {
  const now = yield* Monotonic.reader
  const calls = new CallMap<Timed, { readonly call: Timed; readonly deadline: number }>()
  const hasAny = Latch.makeUnsafe()
  /** No deadline is before this time. */
  let earliest = Infinity
  const sweep = (): void => {
    if (calls.size === 0) hasAny.closeUnsafe()
    const time = now()
    if (time < earliest) return
    earliest = Infinity
    for (const { call, deadline } of calls.values()) {
      if (deadline <= time) call.finish(Status.deadlineExceeded)
      else earliest = Math.min(earliest, deadline)
    }
  }
  yield* Effect.sleep(Limits.deadlineCheckMillis).pipe(
    Effect.map(sweep),
    hasAny.whenOpen,
    Effect.forever,
    Effect.forkScoped
  )
  return {
    add: (call, timeoutMillis) => {
      const deadline = now() + timeoutMillis
      calls.set(call, { call, deadline })
      earliest = Math.min(earliest, deadline)
      hasAny.openUnsafe()
    },
    remove: (call) => calls.delete(call)
  }
})
