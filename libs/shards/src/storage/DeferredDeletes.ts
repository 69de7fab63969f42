/** Deletes ranges of keys later: those that were too large for their commit, and those that readers may still need. */
import { Client } from "@dkv/client"
import { Effect, Stream } from "effect"
import * as Limits from "../base/Limits.ts"
import * as RuntimeClock from "../base/time/RuntimeClock.ts"
import type { Changes } from "./Changes.ts"
import { type Layout, timePart } from "./Layout.ts"
import * as Records from "./Records.ts"
import { clockOf, type Store } from "./Store.ts"
import * as StoredRequests from "./StoredRequests.ts"

/** The keys of those that have to wait sort after all others, by their times. */
const later = "later/"

export const add = (layout: Layout, { writes }: Changes, id: string, range: Records.Range, dueAt?: number): void => {
  const relative = (key: string): string => key.slice(layout.prefix.length)
  writes.set(
    layout.discarded + (dueAt === undefined ? id : `${later}${timePart(dueAt)}/${id}`),
    Records.encode({ from: relative(range.from), to: relative(range.to) })
  )
}

/** Deletes some, or waits until there is one. */
export const sweep = Effect.fnUntraced(function*(store: Store): Effect.fn.Return<void, Error> {
  const { client, layout: { discarded, prefix } } = store
  const now = yield* (yield* clockOf(store)).afterJump
  const { kvs, revision } = yield* client.page({ prefix: discarded, limit: Limits.readsMax })
  const dueAtOf = ({ key }: Client.KeyValue): number => {
    const name = Client.keyText(key).slice(discarded.length)
    return name.startsWith(later) ? Number(name.split("/")[1]) : 0
  }
  const due = kvs.filter((stored) => dueAtOf(stored) <= now)
  const news = (to: string) =>
    Stream.runHead(client.watch({ from: discarded, to: discarded + to, afterRevision: revision }))
  if (kvs.length === 0) return void (yield* news("~"))
  // Further ones that have to wait are due after the first.
  if (due.length === 0) {
    return void (yield* Effect.raceFirst(
      news(later),
      RuntimeClock.sleepUntil(Math.max(dueAtOf(kvs[0]!), now + Limits.sweepMillisMin), Limits.sweepMillisMax)
    ))
  }
  yield* Effect.forEach(due, (stored) => {
    const { from, to } = Records.decode<Records.Range>(stored)
    return Effect.andThen(
      StoredRequests.removeRange(store, { from: prefix + from, to: prefix + to }),
      client.delete(stored.key)
    )
  }, { discard: true })
})
