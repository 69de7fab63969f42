/**
 * A run with its journal, as one JSON file (`docs/internals/actor-formats.md`). An operator saves it, and a test replays it. The file has no
 * checksum, so that its owner can remove personal data from it.
 */
import * as Exits from "@dkv/workflows/journal/Exits"
import * as Values from "@dkv/workflows/large/Values"
import * as Inline from "@dkv/workflows/journal/InlineValues"
import type { Client } from "@dkv/client"
import { Clock, Effect, Predicate, Result, Schema, Stream } from "effect"
import * as Limits from "@dkv/shards/base/Limits"
import * as Records from "@dkv/shards/storage/Records"
import type { Store } from "@dkv/shards/storage/Store"
import * as Folded from "@dkv/workflows/journal/Folded"
import * as Format from "@dkv/workflows/journal/Format"
import { Journal } from "@dkv/workflows/journal/Journal"
import * as Rounds from "@dkv/workflows/journal/Rounds"
import { AdminError } from "../AdminError.ts"
import type { Failure } from "../Application.ts"
import * as RunQueries from "./RunQueries.ts"
import * as SavedRunKeys from "./SavedRunKeys.ts"
import * as ConsistentReads from "../ConsistentReads.ts"

export const format = "dkv-saved-run"
export const version = 2

/** The largest journal, and as much again for its events. A larger run is not saved, and a larger file is not read. */
export const bytesMax: number = 2 * Limits.journalBytesMax

export interface SavedRun {
  readonly format: typeof format
  readonly version: number
  /** These three are only for people. A replay takes them from the rows. */
  readonly name: string
  readonly key: string
  readonly status: Format.Status
  readonly savedMillis: number
  /** When it has finished, or has begun to wait. For a run that works, the time of the save. */
  readonly stoppedMillis: number
  /** All parts are as the store had them at this revision. */
  readonly revision: number
  readonly result?: Format.Result
  /** In the order of their results. */
  readonly steps: ReadonlyArray<Format.Entry>
  /** All other keys of the run, such as its start, its head and its events. */
  readonly rows: ReadonlyArray<Format.Row>
  /** The newest first. */
  readonly earlierRounds: ReadonlyArray<Rounds.Round>
  readonly children?: ReadonlyArray<SavedRunKeys.Keyed>
}

export { rehash } from "./SavedRunKeys.ts"

/** It reads the same keys as `RunQueries.show`. */
export const save = (store: Store, which: RunQueries.Execution): Effect.Effect<SavedRun, Failure> =>
  ConsistentReads.read(
    store,
    Effect.fnUntraced(function*() {
      const journal = yield* RunQueries.loadWhole(store, which)
      const { head, replyId, result, revision } = journal
      const { envelope: { address }, ownKey } = journal.start!
      const stored = store.client.stream({ prefix: store.layout.requests(address), revision })
      const rows = yield* Stream.runCollect(
        Stream.filter(Stream.map(stored, rowOf), ({ entries, entry }) => !entry && !entries)
      )
      yield* Values.load(store, address, rows.flatMap((row) => Inline.largeOf(row) ?? []), revision)
      const children = yield* SavedRunKeys.ofChildren(store, journal.inOrder)
      const savedMillis = yield* Clock.currentTimeMillis
      const saved: SavedRun = {
        format,
        version,
        name: Format.nameOf(address),
        key: ownKey ?? address.entityId,
        status: Format.statusOf(result, head),
        savedMillis,
        stoppedMillis: replyId === undefined ? savedMillis : Format.timeOf(replyId),
        revision,
        ...result && { result: result._tag === "Complete" ? Inline.inEvent(result, Exits.unpacked) : result },
        steps: journal.inOrder.map((entry) => Inline.inEntry(entry, Exits.unpacked)),
        rows: rows.filter(({ round }) => round === undefined).map(Inline.unpacked),
        earlierRounds: rows.flatMap(({ round }) => round === undefined ? [] : roundOf(round))
          .sort((one, other) => other.number - one.number),
        ...children.length > 0 && { children }
      }
      const text = JSON.stringify(saved)
      if (Buffer.byteLength(text) <= bytesMax) return JSON.parse(text) as SavedRun
      return yield* AdminError.of(
        "Refused",
        `${
          Format.titleOf(journal.start!)
        } is not saved, because it has more than ${bytesMax} bytes: show lists its steps`
      )
    })
  )

/** The failure says what is wrong with the file, and what to do. It is to follow the name of the file. */
export const parse = (text: string): Result.Result<SavedRun, string> =>
  Result.gen(function*() {
    const json = yield* Result.try({
      try: (): unknown => JSON.parse(text),
      catch: (error) => damaged(`it is no JSON (${(error as Error).message})`)
    })
    if (!Predicate.isObject(json) || json.format !== format) {
      return yield* Result.fail("is no saved run: make one with dkvctl workflows save, or with Save in the console")
    }
    if (typeof json.version === "number" && json.version > version) {
      return yield* Result.fail(
        `has version ${json.version} of saved runs, and this dkv reads only up to version ${version}: upgrade dkv`
      )
    }
    yield* Result.mapError(checkShape(json), ({ message }) => damaged(message.replace(/\s+/g, " ")))
    const saved = json as unknown as SavedRun
    return startOf(saved) === undefined ? yield* Result.fail(damaged("it lacks the start of its run")) : saved
  })

export const referenceOf = (saved: SavedRun): Format.Reference => Format.referenceOf(startOf(saved)!.envelope.address)

/** The run as it was just before the `continueWith` of an earlier round. The failure is to follow the name of the file. */
export const atRound = (saved: SavedRun, number: number): Result.Result<SavedRun, string> => {
  const { earlierRounds } = saved
  const present = (saved.rows.find(({ head }) => head !== undefined)?.head!.generation ?? 0) + 1
  if (number === present) return Result.succeed(saved)
  const round = earlierRounds.find((round) => round.number === number)
  if (round === undefined) {
    return Result.fail(
      `has no round ${number}: give one of ${[present, ...earlierRounds.map(({ number }) => number)].join(", ")}`
    )
  }
  if (round.isAbridged === true) {
    return Result.fail(
      `cannot give round ${number} to a test, because it was too long: read its steps in earlierRounds`
    )
  }
  const { entries, events } = Rounds.journalOf(round)
  const start = startOf(saved)!
  const { address, requestId } = start.envelope
  const head: Format.Head = { status: "running", ...number > 1 && { generation: number - 1 } }
  const { result: _, ...others } = saved
  return Result.succeed({
    ...others,
    status: "running",
    savedMillis: round.stoppedAt,
    stoppedMillis: round.stoppedAt,
    steps: entries,
    rows: [
      { ...start, envelope: { ...start.envelope, payload: round.payload } },
      { ...Format.row(requestId, address, "head", "", null), head },
      ...events.map(({ id, sentAt, ...event }) => ({
        ...Format.row(id, address, "deferred", event.name, event),
        sentAt
      }))
    ],
    earlierRounds: []
  })
}

/** The journal as the owner of the run has had it. */
export const journalOf = ({ result, revision, rows, steps }: SavedRun): Journal => {
  const journal = new Journal(revision)
  for (const row of rows) {
    if (row.queued !== undefined) journal.unread.add(row.queued, revision)
    else journal.add(`${row.envelope.tag}/${row.key}`, row, revision)
  }
  for (const entry of steps) journal.set(entry)
  journal.hasLayout1Steps = rows.some(({ envelope }) => envelope.tag === "activity")
  journal.result = result
  return journal
}

/** The steps of a folded run are compressed in its start. Unread events have their order from their revisions. */
const rowOf = (stored: Client.KeyValue): Format.Row => {
  const row = Records.decode<Format.Row>(stored)
  if (row.queued !== undefined) return { ...row, queued: { revision: stored.modRevision, ...row.queued } }
  return row.steps === undefined ? row : Folded.unfold(row)
}

/** Compressed steps would hide personal data from the owner of the file. */
const roundOf = ({ steps, ...round }: Format.Round): Rounds.Round => ({
  ...round,
  entries: Folded.unpack(steps, round.stoppedAt)
})

const startOf = ({ rows }: SavedRun): Format.Row | undefined => rows.find(({ envelope }) => Format.isStart(envelope))

const damaged = (why: string): string => `is damaged: ${why.slice(0, Limits.reasonLengthMax)}. Save the run again`

const { Array: List, Finite, Literal, Literals, optionalKey, String: Text, Struct, Union } = Schema

const Id = Text.check(Schema.isPattern(/^-?\d+$/))
const Reasons = List(Struct({ _tag: Literals(["Fail", "Die", "Interrupt"]) }))
const Exit = Union([Struct({ _tag: Literal("Success") }), Struct({ _tag: Literal("Failure"), cause: Reasons })])
const Queued = Struct({ id: Id, name: Text, exit: Exit, bytes: Finite, sentAt: Finite })

const Entry = Struct({
  kind: Text,
  name: Text,
  startedAt: Finite,
  exit: optionalKey(Exit),
  position: optionalKey(Finite),
  dueAt: optionalKey(Finite),
  attempts: optionalKey(Struct({ count: Finite, key: Text })),
  taken: optionalKey(Queued)
})

const Address = Struct({ entityType: Text, entityId: Text, shardId: Struct({ group: Text, id: Finite }) })

const Row = Struct({
  envelope: Struct({ requestId: Id, address: Address, tag: Text, payload: optionalKey(Schema.Unknown) }).check(
    Schema.makeFilter(({ payload, tag }) =>
      (tag === "run" ? Predicate.isObject(payload) : tag !== "deferred" || isEvent(payload)) ||
      `the payload of a row "${tag}" is wrong`
    )
  ),
  head: optionalKey(Struct({ status: Literals(Format.statuses), waits: optionalKey(List(Text)) })),
  queued: optionalKey(Queued)
})

const isEvent = Schema.is(Struct({ name: Text, exit: Exit }))

/** The fields without which a journal cannot be read. The program checks its own values in the replay. */
const checkShape = Schema.decodeUnknownResult(Struct({
  version: Literals([1, version]),
  savedMillis: Finite,
  stoppedMillis: Finite,
  revision: Finite,
  result: optionalKey(
    Union([
      Struct({ _tag: Literal("Complete"), exit: Exit }),
      Struct({ _tag: Literal("Suspended"), cause: optionalKey(Schema.NullOr(Reasons)) })
    ])
  ),
  steps: List(Entry),
  rows: List(Row),
  children: optionalKey(List(Struct({ name: Text, key: Text, id: Text }))),
  earlierRounds: List(Struct({ number: Finite, stoppedAt: Finite, payload: Schema.Unknown, entries: List(Entry) }))
}))
