/**
 * An operator can _hold_ the runs of one workflow, or all runs and timers. The messages of a held run wait in the inbox like any
 * backlog, so they have its bound in memory. The record of a hold stays after its release, because timeouts count from that time.
 */
import { Client, type ClientError } from "@dkv/client"
import { Effect, Option, type Scope, Semaphore, Stream } from "effect"
import * as Limits from "../base/Limits.ts"
import { persistently } from "../base/Retries.ts"
import { workflowTypes } from "../storage/Layout.ts"
import * as Records from "../storage/Records.ts"
import type { Store } from "../storage/Store.ts"
import * as PrefixCache from "./PrefixCache.ts"

/** `ApplicationHolds.ts` in `libs/member` writes one too. */
export interface Hold {
  /** That of the workflow. The hold of all runs and timers has none. */
  readonly name?: string | undefined
  readonly isHeld: boolean
  /** The time of the hold, or of its release. */
  readonly at: number
  /** A restore has begun it. */
  readonly isRestore?: true | undefined
  /** That restore was automatic, and has held nothing. */
  readonly isAutomatic?: true | undefined
}

/** After an automatic restore at `since`, earlier timeouts fire at `until` or later. */
export interface Grace {
  readonly since: number
  readonly until: number
}

/** The holds as a runner knows them. A `type` is that of the entity of a run. */
export interface Holds {
  /** Without a type: whether all runs and timers are held. */
  readonly isHeld: (type?: string) => boolean
  /** The end of the last hold of this type, or 0. */
  readonly releasedAt: (type: string) => number
  readonly grace: () => Grace | undefined
  readonly listen: (changed: () => void) => void
  readonly untilTimersRun: Effect.Effect<void>
  /**
   * Waits until it has all holds up to this revision. The work of a shard begins only after that:
   *
   *     A runner outlives a restore, and takes its shards again before its watch has shown the hold.
   */
  readonly catchUp: (revision: number) => Effect.Effect<void>
}

/** For a process that owns no shards. */
export const none: Holds = {
  isHeld: () => false,
  releasedAt: () => 0,
  grace: () => undefined,
  listen: () => {},
  untilTimersRun: Effect.void,
  catchUp: () => Effect.void
}

export const make = Effect.fnUntraced(function*(store: Store): Effect.fn.Return<Holds, never, Scope.Scope> {
  const cache = yield* PrefixCache.make(store, store.layout.holds)
  let byType = new Map<string | undefined, Hold>()
  const decode = (): void => {
    const all = Array.from(cache.now().values(), (stored) => Records.decode<Hold>(stored))
    byType = new Map(all.map((hold) => [hold.name === undefined ? undefined : workflowTypes + hold.name, hold]))
  }
  cache.listen(decode)
  decode()
  const isHeld: Holds["isHeld"] = (type) => byType.get(undefined)?.isHeld === true || byType.get(type)?.isHeld === true

  let knownRevision = 0
  const reading = Semaphore.makeUnsafe(1)
  const compare = Effect.gen(function*() {
    const { kvs, revision } = yield* store.client.page({ prefix: store.layout.holds, keysOnly: true })
    const isSame = (keys: PrefixCache.Keys): boolean =>
      kvs.every(({ key, modRevision }) => keys.get(Client.keyText(key))?.modRevision === modRevision)
    // The watch may be ahead of the read.
    if (!isSame(cache.now())) yield* Effect.timeoutOption(cache.until(isSame), Limits.retryMillis)
    if (isSame(cache.now())) knownRevision = revision
  })

  return {
    isHeld,
    releasedAt: (type) => Math.max(byType.get(undefined)?.at ?? 0, byType.get(type)?.at ?? 0),
    grace: () => {
      const hold = byType.get(undefined)
      return hold?.isAutomatic && { since: hold.at, until: hold.at + Limits.eventGraceMillis }
    },
    listen: cache.listen,
    untilTimersRun: cache.until(() => !isHeld()),
    catchUp: (revision) =>
      reading.withPermit(Effect.whileLoop({
        while: () => knownRevision < revision,
        body: () => persistently("read the holds")(compare),
        step: () => {}
      }))
  }
})

/** Those that have not been released. That of all runs comes first. */
export const read = ({ client, layout }: Store): Effect.Effect<Array<Hold>, ClientError> =>
  Effect.map(
    Stream.runCollect(client.stream({ prefix: layout.holds })),
    (all) => all.map((stored) => Records.decode<Hold>(stored)).filter(({ isHeld }) => isHeld)
  )

/** Until this time, retention removes no run. `stored` is the hold of all runs. */
export const graceEndOf = (stored: Option.Option<Client.KeyValue>): number => {
  const hold = Option.getOrUndefined(Option.map(stored, Records.decode<Hold>))
  return hold?.isRestore !== true ? -Infinity : hold.isHeld ? Infinity : hold.at + Limits.restoreGraceMillis
}
