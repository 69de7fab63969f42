/** Which runner has which shard. Watches keep this up to date. */
import { Client } from "@dkv/client"
import { Effect } from "effect"
import type { Scope } from "effect"
import { textOf } from "../storage/Layout.ts"
import type { Store } from "../storage/Store.ts"
import * as PrefixCache from "./PrefixCache.ts"

export interface Owner {
  readonly address: string
  readonly lease: number
}

export interface ShardOwners {
  readonly views: Readonly<Record<"locks" | "runners" | "waiting", PrefixCache.PrefixCache>>
  readonly of: (shard: string) => Owner | undefined
  readonly isAlive: (lease: number) => boolean
  /** Whether a runner has this lease, and has neither stopped nor been evicted. */
  readonly isListed: (lease: number) => boolean
  /** Whether a runner has this lease, and waits for the end of older runners. */
  readonly isWaiting: (lease: number) => boolean
  readonly listen: (changed: () => void) => void
}

export const make = Effect.fnUntraced(function*(store: Store): Effect.fn.Return<ShardOwners, never, Scope.Scope> {
  const { layout } = store
  const [machines, locks, runners, waiting] = yield* Effect.all([
    PrefixCache.make(store, layout.machines),
    PrefixCache.make(store, layout.locks),
    PrefixCache.make(store, layout.runners),
    PrefixCache.make(store, layout.waiting)
  ])
  const listeners: Array<() => void> = []

  const derive = () => {
    const alive = leasesOf(machines.now().values().filter(({ lease }) => lease !== 0))
    const owners = new Map<string, Owner>()
    for (const [key, { lease, value }] of locks.now()) {
      if (alive.has(lease)) owners.set(textOf(key.slice(layout.locks.length)), { address: Client.text(value), lease })
    }
    return { alive, owners, listed: leasesOf(runners.now().values()), waiting: leasesOf(waiting.now().values()) }
  }
  let derived: ReturnType<typeof derive> | undefined
  const known = () => derived ??= derive()
  for (const view of [machines, locks, runners, waiting]) {
    view.listen(() => {
      derived = undefined
      for (const changed of listeners) changed()
    })
  }

  return {
    views: { locks, runners, waiting },
    of: (shard) => known().owners.get(shard),
    isAlive: (lease) => known().alive.has(lease),
    isListed: (lease) => known().listed.has(lease),
    isWaiting: (lease) => known().waiting.has(lease),
    listen: (changed) => void listeners.push(changed)
  }
})

const leasesOf = (all: Iterable<{ readonly lease: number }>): Set<number> =>
  new Set(Array.from(all, ({ lease }) => lease))
