/**
 * Follows the shards from owner to owner. No line of the shared journal may count after an orderly handover. No runner of the older
 * release may have a shard once a new one has had one.
 */
import { Actors } from "@dkv/hosting"
import { Client, type Watch } from "@dkv/client"
import { patiently } from "@dkv/runtime/internal"
import { Cause, Effect, Option, Stream } from "effect"
import type { Ledger } from "./Ledger.ts"

const olderLayout = "5"

/** The worst that happens to the runners of a seed. */
export type Faults = "stops" | "crashes" | "all"

/** What a line begins with. `start` is the revision of the start of its run, or the id of a direct start. */
type Line = readonly [shard: string, lock: number, type: string, id: string, start: number | string]

/** Those of one seed. Mutable. */
export class Handovers {
  readonly counts = { "takeovers from the older release": 0 }
  private readonly olderLeases = new Set<Client.KeyValue["lease"]>()
  /** The shards that older runners have. */
  private readonly olderShards = new Set<string>()
  private hasTakenOver = false
  private readonly ledger: Ledger
  private readonly faults: Faults

  constructor(ledger: Ledger, faults: Faults) {
    this.ledger = ledger
    this.faults = faults
  }

  readonly start: Effect.Effect<void, never, Actors.Actors> = Effect.gen({ self: this }, function*() {
    const { client, layout } = (yield* Actors.Actors).store
    yield* this.fork(Stream.runForEach(
      client.watch({ prefix: layout.prefix, afterRevision: 0 }),
      ({ changes, revision }) => Effect.forEach(changes, (change) => this.follow(change, revision))
    ))
  })

  private fork(task: Effect.Effect<void, unknown, Actors.Actors>): Effect.Effect<unknown, never, Actors.Actors> {
    const fail = (cause: Cause.Cause<unknown>): void => this.ledger.note("handover", false, () => Cause.pretty(cause))
    return Effect.forkDetach(Effect.catchCause(task, (cause) => Effect.sync(() => fail(cause))))
  }

  private follow(
    change: Watch.Changes["changes"][number],
    revision: number
  ): Effect.Effect<void, never, Actors.Actors> {
    return Effect.gen({ self: this }, function*() {
      const { layout } = (yield* Actors.Actors).store
      const key = Client.keyText(change.key)
      const put = change._tag === "Put" ? change : undefined
      if (key.startsWith(layout.machines)) {
        if (put !== undefined && Client.text(put.value) === olderLayout) this.olderLeases.add(put.lease)
      } else if (key.startsWith(layout.inUse("")) && put === undefined) {
        yield* this.fork(this.checkHandover(key.slice(layout.inUse("").length), revision))
      } else if (key.startsWith(layout.locks)) {
        const shard = key.slice(layout.locks.length)
        this.olderShards.delete(shard)
        if (put !== undefined) this.checkOwner(shard, this.olderLeases.has(put.lease), revision)
        // A runner that stops may leave its shard marked as in use.
        else if (this.faults === "stops") yield* this.fork(this.checkHandover(shard, revision))
      }
    })
  }

  private checkOwner(shard: string, isOlder: boolean, revision: number): void {
    if (this.olderLeases.size === 0) return
    if (isOlder) this.olderShards.add(shard)
    else this.hasTakenOver = true
    this.counts["takeovers from the older release"] = Number(this.hasTakenOver)
    const isMixed = this.hasTakenOver && this.olderShards.size > 0
    this.ledger.note("older", !isMixed, () => `at revision ${revision}, older runners have ${[...this.olderShards]}`)
  }

  private checkHandover(shard: string, revision: number): Effect.Effect<void, never, Actors.Actors> {
    return Effect.map(countingLines(revision), (all) => {
      const lines = all.filter((line) => line.shard === shard)
      this.ledger.note("handover", lines.length === 0, () => `revision ${revision} has a line of ${lines[0]!.id}`)
    })
  }
}

/** A line counts while the start of its run is unchanged. */
const countingLines = Effect.fnUntraced(function*(revision: number) {
  const { client, layout } = (yield* Actors.Actors).store
  const ifItCounts = Effect.fnUntraced(function*([shard, , entityType, entityId, start]: Line, written: number) {
    const key = layout.keyed({ entityType, entityId }, "run", "")
    const stored = Option.getOrUndefined(yield* patiently(client.get(key, { revision })))
    if (stored === undefined) return []
    const { payload, requestId } = JSON.parse(Client.text(stored.value)).envelope
    const counts = stored.modRevision === start || (stored.modRevision === written && requestId === start)
    return counts ? [{ shard, id: String(payload.id) }] : []
  })
  const slots = yield* patiently(Stream.runCollect(client.stream({ prefix: layout.sharedJournal, revision })))
  const checks = slots.flatMap(({ modRevision, value }) => {
    const slot: { readonly lines: ReadonlyArray<Line> } = JSON.parse(Client.text(value))
    return slot.lines.map((line) => ifItCounts(line, modRevision))
  })
  return (yield* Effect.all(checks, { concurrency: "unbounded" })).flat()
})
