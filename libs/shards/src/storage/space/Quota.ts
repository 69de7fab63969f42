/**
 * The quota of one kind of writer: how much it may still put into the store. It looks at the size of the store from time to time,
 * and counts its own writes in between. A look does not show the writes that are on their way, so writers can go a little beyond
 * their quota.
 */
import { Monotonic } from "@dkv/protocol"
import { SpaceLimit } from "@dkv/protocol/internal"
import { Effect, Fiber, FiberSet } from "effect"
import type { Scope } from "effect"
import * as Limits from "../../base/Limits.ts"
import type { Store } from "../Store.ts"

/** Whether a message of this size may be stored. */
export type Admit = (bytes: number) => Effect.Effect<boolean>

export interface Quota {
  /** False also while it has to look at the store again. */
  readonly isFree: () => boolean
  readonly spend: (bytes: number) => void
  readonly admit: Admit
}

/** The space of a writer that must leave this share of the reserve free. */
export const leaving = (store: Pick<Store, "client">, share: number): Effect.Effect<Quota, never, Scope.Scope> =>
  upTo(store, (bytesMax) => bytesMax - share * SpaceLimit.reserveOf(bytesMax))

/** `endOf` gives the size at which the space ends, for a limit of the store. */
export const upTo = Effect.fnUntraced(function*(
  { client }: Pick<Store, "client">,
  endOf: (bytesMax: number) => number
): Effect.fn.Return<Quota, never, Scope.Scope> {
  const now = yield* Monotonic.reader
  const fork = yield* FiberSet.makeRuntime<never>()
  let seen = { isFull: false, at: -Infinity }
  /** What this process may write before it looks again. Other processes write too, so it is a part of the space. */
  let credit = 0
  let looking: Fiber.Fiber<void> | undefined

  const look = client.status.pipe(
    Effect.timeout(Limits.tickMillis),
    Effect.match({
      onSuccess: ({ spaceBytes = 0, spaceBytesMax = 0 }) =>
        spaceBytesMax === 0 ? Infinity : endOf(spaceBytesMax) - spaceBytes,
      // The write itself reports an outage.
      onFailure: () => Infinity
    }),
    Effect.map((free) => {
      seen = { isFull: free <= 0, at: now() }
      credit = free / 8
    })
  )
  const lookOnce = (): Fiber.Fiber<void> =>
    looking = looking === undefined || looking.pollUnsafe() !== undefined ? fork(look) : looking

  const isStale = (): boolean => now() - seen.at > Limits.tickMillis
  const spend = (bytes: number): void => {
    if (isStale()) lookOnce()
    // The store counts a value twice until it is compacted.
    credit -= 2 * bytes
  }
  const admit: Admit = (bytes) =>
    Effect.suspend(() => {
      if (credit <= 0) {
        return seen.isFull && !isStale() ? Effect.succeed(false) : Effect.andThen(Fiber.join(lookOnce()), admit(bytes))
      }
      spend(bytes)
      return Effect.succeed(true)
    })
  return { admit, isFree: () => credit > 0, spend }
})
