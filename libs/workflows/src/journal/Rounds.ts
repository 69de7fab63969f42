/**
 * The last rounds before `continueWith`. They are only for operators, and a replay does not read them. Each has one key, with its
 * steps packed as in a finished run. The keys form a ring, so a run that continues for ever does not grow.
 */
import type { ClientError } from "@dkv/client"
import { Effect, Stream, Struct } from "effect"
import * as Limits from "@dkv/shards/base/Limits"
import type { Changes } from "@dkv/shards/storage/Changes"
import type { Entity, Layout } from "@dkv/shards/storage/Layout"
import * as Records from "@dkv/shards/storage/Records"
import type { Store } from "@dkv/shards/storage/Store"
import * as StoredRequests from "@dkv/shards/storage/StoredRequests"
import * as Exits from "./Exits.ts"
import * as Folded from "./Folded.ts"
import * as Format from "./Format.ts"
import type { Journal } from "./Journal.ts"

export interface Round extends Omit<Format.Round, "steps"> {
  readonly entries: ReadonlyArray<Format.Entry>
}

/** Keeps the present round of a journal. The time in `id` is that of its end. */
export const put = (layout: Layout, { writes }: Changes, journal: Journal, id: string): void => {
  const { address } = journal.start!.envelope
  const number = (journal.head?.generation ?? 0) + 1
  const stoppedAt = Format.timeOf(id)
  const whole = {
    payload: Format.payloadOf(journal.start!),
    entries: journal.inOrder.filter(({ kind }) => kind !== "limit").flatMap(Folded.finished).map((entry) =>
      withEvent(journal, entry)
    )
  }
  const isAbridged = journal.hasLarge || lengthOf(whole) > Limits.earlierRoundLengthMax || undefined
  const { entries, payload } = isAbridged ? abridge(whole) : whole
  const round: Format.Round = { number, stoppedAt, payload, steps: Folded.pack(entries, stoppedAt), isAbridged }
  const key = String(number % Limits.earlierRoundsMax)
  const envelope = { requestId: id, address, tag: Format.roundTag }
  writes.set(layout.keyed(address, Format.roundTag, key), Records.encode({ envelope, key, round }))
}

/** The newest first. */
export const read = (store: Store, run: Entity): Effect.Effect<Array<Round>, ClientError> =>
  Effect.map(
    Stream.runCollect(StoredRequests.requests(store, run, Format.roundTag)),
    (rows: Array<Format.Row>) =>
      rows.map(({ round }) => round!).sort((one, other) => other.number - one.number).map(({ steps, ...round }) => ({
        ...round,
        entries: Folded.unpack(steps, round.stoppedAt)
      }))
  )

/** A single event goes with its round. So its wait keeps it here, as the wait for one that repeats always does. */
const withEvent = ({ events }: Journal, entry: Format.Entry): Format.Entry => {
  const event = Format.hasEvent(entry) ? events.get(entry.event ?? entry.name) : undefined
  if (event === undefined) return entry
  const { requestId: id, ...rest } = event
  return { ...entry, taken: { ...rest, id, bytes: 0 } }
}

/** The inverse: the entries as their journal has had them, and its single events. */
export const journalOf = (
  { entries }: Round
): { readonly entries: Array<Format.Entry>; readonly events: Array<Format.Queued> } => {
  const isSingle = ({ repeats, taken }: Format.Entry): boolean => taken !== undefined && repeats !== true
  return {
    entries: entries.map((entry) => isSingle(entry) ? Struct.omit(entry, ["taken"]) : entry),
    events: entries.filter(isSingle).map(({ taken }) => taken!)
  }
}

type Content = Pick<Round, "payload" | "entries">

/** Cuts the long values, and keeps the last steps that fit. */
const abridge = ({ entries, payload: given }: Content): Content => {
  const payload = cut(given)
  const kept: Array<Format.Entry> = []
  let room = Limits.earlierRoundLengthMax - lengthOf(payload)
  for (const { exit, taken, ...rest } of entries.toReversed()) {
    const entry = {
      ...rest,
      exit: exit && cutExit(exit),
      ...taken && { taken: { ...taken, exit: cutExit(taken.exit) } }
    }
    room -= lengthOf(entry)
    if (room < 0) break
    kept.push(entry)
  }
  return { payload, entries: kept.reverse() }
}

const cutExit = (exit: Exits.Json): Exits.Json =>
  exit._tag === "Success" ? Exits.success(cut(Exits.valueOf(exit))) : {
    ...exit,
    cause: exit.cause.map((reason) =>
      reason._tag === "Fail"
        ? { ...reason, error: cut(reason.error) }
        : reason._tag === "Die"
        ? { ...reason, defect: cut(reason.defect) }
        : reason
    )
  }

/** A long value becomes the beginning of its JSON. */
const cut = (value: unknown = null): unknown => {
  const json = JSON.stringify(value)
  return json.length <= Limits.abridgedLengthMax ? value : `${json.slice(0, Limits.abridgedLengthMax)}…`
}

const lengthOf = (value: unknown): number => JSON.stringify(value).length
