/**
 * The steps of young runs. Most runs end within seconds, and a key for each of their steps would only be written to be deleted. So the
 * steps of one commit share a key (`storage/JournalSlots.ts`), in which each run has a _line_. Three rules keep them safe:
 *
 * 1. A line names the revision of the start of its run, and _counts_ while the start is unchanged.
 * 2. A run has either lines that count, or keys of steps. The commit that gives it keys, or that folds it, writes its start again.
 * 3. The next owner of a shard _recovers_ the lines of earlier owners before it loads a run: it gives them keys in that way.
 *
 * A direct start has no message in the inbox. It has a line without entries, and its recovery writes that message.
 */
import { Client, type ClientError, Transaction } from "@dkv/client"
import { Array as Arr, Effect, Option, Predicate, Result, Stream } from "effect"
import * as Limits from "@dkv/shards/base/Limits"
import { stepsOf } from "@dkv/shards/storage/Changes"
import type { Lock } from "@dkv/shards/storage/Commits"
import { type Entity, part } from "@dkv/shards/storage/Layout"
import * as Records from "@dkv/shards/storage/Records"
import type { Store } from "@dkv/shards/storage/Store"
import * as EntryRows from "./EntryRows.ts"
import * as Format from "./Format.ts"
import type { Journal } from "./Journal.ts"
import * as Chunks from "./Chunks.ts"

/**
 * `lock` is the create revision of the lock that has fenced it. A direct start commits with its line, so that has the id of the start in
 * the place of its revision.
 */
type Stored = readonly [
  shard: string,
  lock: number,
  type: string,
  id: string,
  start: number | string,
  ...entries: ReadonlyArray<Format.Entry>
]

/** A line in the store. */
export interface Committed {
  readonly stored: Stored
  /** That of its commit. */
  readonly revision: number
}

/** All lines at one revision, by the keys of the starts of their runs. */
export type Lines = ReadonlyMap<string, ReadonlyArray<Committed>>

export interface Access {
  readonly store: Store
  readonly nextId: () => string
}

/** What all lines of a run begin with. */
export const headOf = ({ revision, shard }: Lock, { entityId, entityType }: Entity): string =>
  JSON.stringify([shard, revision, entityType, entityId]).slice(0, -1)

/** @param entries as JSON */
export const encode = (head: string, start: number | string, entries: ReadonlyArray<string>): string =>
  `${[head, JSON.stringify(start), ...entries].join(",")}]`

export const decode = (json: string, revision: number): Committed => ({ stored: JSON.parse(json) as Stored, revision })

export const read = (store: Store, revision?: number): Effect.Effect<Lines, ClientError> =>
  Effect.map(slotsAt(store, revision), (slots) => byRun(store, slots.flatMap(({ lines }) => lines)))

/** The starts of the running runs that only their lines list. */
export const directRuns = Effect.fnUntraced(
  function*(store: Store, revision?: number): Effect.fn.Return<Array<Format.Row>, ClientError> {
    const keys = [...yield* read(store, revision)].flatMap(([key, lines]) => lines.some(isOfStart) ? key : [])
    const { kvs } = yield* store.client.getMany(keys, { revision })
    return kvs.flatMap(Option.toArray).map(Records.decode<Format.Row>).filter(({ isDirect }) => isDirect)
  }
)

/**
 * Deletes the slots that have lines of a finished run, and no line that counts. Returns false if others are left. The runner notices
 * such a delete as a conflict, and takes another slot.
 *
 * A line may be older than its run: a direct start that is refused leaves one, and is then stored in another way.
 */
export const erase = Effect.fnUntraced(function*(
  store: Store,
  run: Entity,
  { written }: { readonly written: number }
): Effect.fn.Return<boolean, ClientError> {
  const { client, layout } = store
  const key = layout.keyed(run, "run", "")
  const all = yield* Stream.runCollect(
    client.stream({ prefix: layout.sharedJournal, maxModRevision: written })
  )
  let isErased = true
  for (const { lines, stored } of all.flatMap((stored) => slotOf(stored) ?? [])) {
    const runs = [...byRun(store, lines)]
    if (!runs.some(([other]) => other === key)) continue
    const { kvs } = yield* client.getMany(runs.map(([key]) => key))
    const isNeeded = kvs.some((found, at) =>
      Option.exists(found, (start) => counting(runs[at]![1], Records.decode(start), start.modRevision).length > 0)
    )
    if (isNeeded) isErased = false
    else {
      const unchanged = Transaction.modRevision(stored.key, "=", stored.modRevision)
      yield* client.transact({ if: [unchanged], then: { remove: Transaction.remove(stored.key) } })
    }
  }
  return isErased
})

const isOfStart = ({ stored }: Committed): boolean => typeof stored[4] === "string"

/** Whether the steps of a loaded run may be in lines. */
export const mayHaveLines = ({ entries, result, start }: Journal): boolean =>
  start !== undefined && result === undefined && entries.size === 0

/** Adds the steps in its lines to a loaded run. */
export const addTo = ({ layout }: Store, journal: Journal, all: Lines): void => {
  const key = layout.keyed(journal.start!.envelope.address, "run", "")
  const lines = counting(all.get(key) ?? [], journal.start!, journal.revisions.get(key)!)
  for (const entry of entriesOf(lines)) journal.set(entry)
}

/**
 * Recovers the lines whose locks are gone, and deletes the slots that have no others. Any runner may do so at any time, because no
 * further line can follow those.
 */
export const recoverOrphans = Effect.fnUntraced(function*(access: Access): Effect.fn.Return<void, ClientError> {
  const { store, store: { client, layout } } = access
  const { kvs: some, revision } = yield* client.page({ prefix: layout.sharedJournal, limit: 1, keysOnly: true })
  if (some.length === 0) return
  const locks = yield* Stream.runCollect(client.stream({ prefix: layout.locks, keysOnly: true, revision }))
  const held = new Map(locks.map(({ createRevision, key }) => [Client.keyText(key), createRevision]))
  const isOrphan = ({ stored: [shard, lock] }: Committed): boolean => held.get(layout.locks + part(shard)) !== lock
  const slots = yield* slotsAt(store, revision)
  yield* recover(access, slots.flatMap(({ lines }) => lines.filter(isOrphan)), { isInDoubt: true, fence: [] })
  const removals = slots.filter(({ lines }) => lines.every(isOrphan)).map(({ stored: { key, modRevision } }) =>
    Transaction.nested({
      if: [Transaction.modRevision(key, "=", modRevision)],
      then: { remove: Transaction.remove(key) }
    })
  )
  for (const steps of Arr.chunksOf(removals, Limits.batchMax)) yield* client.transact({ then: stepsOf(steps) })
})

export interface Recovery {
  /** A further step may have begun. */
  readonly isInDoubt: boolean
  readonly fence: ReadonlyArray<Transaction.Condition>
}

/**
 * Gives keys to the steps in these lines, which must be all that their runs have. It needs no lock: if one of them counts, no later
 * owner has loaded its run. Returns false if the fence has failed.
 */
export const recover = Effect.fnUntraced(
  function*(
    access: Access,
    lines: ReadonlyArray<Committed>,
    { fence, isInDoubt }: Recovery
  ): Effect.fn.Return<boolean, ClientError> {
    const { client } = access.store
    for (const runs of Arr.chunksOf(byRun(access.store, lines), Limits.batchMax)) {
      const { kvs } = yield* client.getMany(runs.map(([key]) => key))
      const steps = runs.flatMap(([, lines], at) =>
        Option.toArray(kvs[at]!).flatMap((start) => recoveryOf(access, start, lines, isInDoubt) ?? [])
      )
      const outcomes = yield* Effect.forEach(
        Arr.chunksOf(steps, runsPerCommit),
        (some) => client.transact({ if: fence, then: stepsOf(some) }),
        { concurrency: Limits.readsMax }
      )
      if (outcomes.some(({ succeeded }) => !succeeded)) return false
    }
    return true
  }
)

/** So many of the largest runs fit into a commit. */
const runsPerCommit = 6

const recoveryOf = (
  { nextId, store: { layout } }: Access,
  stored: Client.KeyValue,
  given: ReadonlyArray<Committed>,
  isInDoubt: boolean
): Transaction.Step<unknown> | undefined => {
  const start = Records.decode<Format.Row>(stored)
  const lines = counting(given, start, stored.modRevision)
  if (lines.length === 0) return undefined
  const { address, requestId } = start.envelope
  const prefix = layout.requests(address)
  const pending = layout.pending(start.envelope)
  const { inChunk = [], inRows = [] } = Object.groupBy(
    entriesOf(lines),
    (entry) => Chunks.needsRow(entry, "") ? "inRows" : "inChunk"
  )
  const listed: Format.Row = start.isDirect ? { ...start, isDirect: undefined, isListed: true } : start
  const message: Format.Row = { ...listed, isInDoubt: isInDoubt || undefined }
  return Transaction.nested({
    if: [
      Transaction.modRevision(stored.key, "=", stored.modRevision),
      // In data of 0.3.0, a runner of layout 3 may have gone on without the lines.
      Transaction.isMissing(layout.replies(requestId)),
      ...[...EntryRows.tags, Chunks.tag].map((tag) =>
        Transaction.every({ prefix: layout.requests(address, tag) }, Transaction.isMissing(prefix))
      )
    ],
    then: stepsOf<unknown>([
      Transaction.put(stored.key, Records.encode(listed)),
      ...start.isDirect ? [Transaction.put(layout.run("running", address, Format.timeOf(requestId)), "")] : [],
      Transaction.nested({
        if: [Transaction.isMissing(pending)],
        then: { put: Transaction.put(pending, Records.encode(message)) }
      }),
      ...inRows.map((entry) =>
        Transaction.put(
          EntryRows.keyOf(prefix, entry),
          EntryRows.encode(EntryRows.rowOf(nextId(), address, entry), entry)
        )
      ),
      ...inChunk.length === 0 ? [] : [
        Transaction.put(
          Chunks.keyOf(prefix, 0),
          Chunks.encode(nextId(), address, 0, inChunk.map((entry) => JSON.stringify(entry)))
        )
      ]
    ])
  })
}

/** @param written the mod revision of the start */
const counting = (lines: ReadonlyArray<Committed>, { envelope }: Format.Row, written: number): Array<Committed> =>
  lines.filter(({ revision, stored: [, , , , start] }) =>
    start === written || (start === envelope.requestId && revision === written)
  )

/** The newest entry of each step. */
const entriesOf = (lines: ReadonlyArray<Committed>): Array<Format.Entry> => {
  const inOrder = lines.toSorted((one, other) => one.revision - other.revision)
  const all = inOrder.flatMap(({ stored: [, , , , , ...entries] }) => entries)
  return [...new Map(all.map((entry) => [Format.keyOf(entry), entry])).values()]
}

interface Slot {
  readonly stored: Client.KeyValue
  readonly lines: ReadonlyArray<Committed>
}

const slotsAt = ({ client, layout }: Store, revision: number | undefined): Effect.Effect<Array<Slot>, ClientError> =>
  Effect.map(
    Stream.runCollect(client.stream({ prefix: layout.sharedJournal, revision, timeout: Limits.scanMillis })),
    (all) => all.flatMap((stored) => slotOf(stored) ?? [])
  )

/**
 * Undefined if the value has no list of lines. So a key that was written by hand stops no shard. In layout 4, the value is that list
 * itself. A runner of that layout may recover lines without a lock, also after its takeover, but it ignores today's form.
 */
const slotOf = (stored: Client.KeyValue): Slot | undefined => {
  const slot = Result.getOrUndefined(Result.try(() => Records.decode<unknown>(stored)))
  const value = Predicate.hasProperty(slot, "lines") ? slot.lines : slot
  return Array.isArray(value) && value.every(isLine)
    ? { stored, lines: value.map((line) => ({ stored: line, revision: stored.modRevision })) }
    : undefined
}

const isLine = (value: unknown): value is Stored =>
  Array.isArray(value) && [0, 2, 3].every((at) => typeof value[at] === "string")

const byRun = ({ layout }: Store, lines: ReadonlyArray<Committed>): Lines =>
  Map.groupBy(lines, ({ stored: [, , entityType, entityId] }) => layout.keyed({ entityType, entityId }, "run", ""))
