/** Adds entries to a commit, and removes old ones. Only the owner of the streams does so. */
import { Effect, Option } from "effect"
import * as Limits from "../base/Limits.ts"
import type { Sender } from "../delivery/outbox/Sender.ts"
import type { Appended, Changes } from "../storage/Changes.ts"
import { type Entity, part } from "../storage/Layout.ts"
import * as DeferredDeletes from "../storage/DeferredDeletes.ts"
import * as Records from "../storage/Records.ts"
import * as Format from "./Format.ts"

/** One attempt of a step. Mutable. */
export interface Source {
  readonly step: string
  /** By stream, the number of its first entry. */
  readonly firsts: Map<string, number>
  /** It has no entries yet, and replaces the earlier attempts of its step. */
  readonly isRetry?: true
  /** Its entries only show that it has appended nothing. */
  readonly isMarker?: true
}

/** Why an owner with these streams cannot take this entry, if it cannot. */
export const refusalOf = (names: ReadonlySet<string>, { json, name }: Appended): string | undefined => {
  const bytes = json.length > Limits.recordBytesMax / 3 ? Buffer.byteLength(json) : 0
  if (bytes > Limits.recordBytesMax) {
    return `an entry of the stream ${name} has ${bytes} bytes, and the limit is ${Limits.recordBytesMax}: divide it, or store the data elsewhere`
  }
  return names.size < Limits.streamsMax || names.has(name)
    ? undefined
    : `an actor or a run may have ${Limits.streamsMax} streams, and ${name} would be one more: tell entries apart by a field`
}

/** Returns the new index, which the caller writes in the same commit. */
export const append = (
  sender: Sender,
  changes: Changes,
  owner: Entity,
  before: Format.Index | undefined,
  entries: ReadonlyArray<Appended>,
  source?: Source
): Format.Index => {
  const id = before?.id ?? BigInt.asUintN(64, BigInt(sender.nextId())).toString(36)
  const date = needsDates(sender) ? `,"isDated":true` : ""
  const spans = new Map(before?.streams.map((span) => [span.name, span]))
  for (const [name, all] of Map.groupBy(entries, ({ name }) => name)) {
    const keyOf = (last: number): string => Format.chunkKeyOf(sender.store.layout, owner, id, name, last)
    const old = Format.spanOf(before, name)
    if (source?.firsts.has(name) === false) source.firsts.set(name, old.last + 1)
    const origin = source === undefined
      ? ""
      : `,"step":${JSON.stringify(source.step)},"attempt":${source.firsts.get(name)}${
        source.isMarker ? `,"isMarker":true` : ""
      }`
    let { last } = old
    for (const values of chunksOf(all)) {
      last += values.length
      changes.writes.set(keyOf(last), Buffer.from(`{"values":[${values.join(",")}]${origin}${date}}`))
    }
    const first = Math.max(old.first, last - all.at(-1)!.keep + 1)
    if (first > old.first) discard(sender, changes, { from: keyOf(old.first), to: keyOf(first) }, first - old.first)
    if (first > old.first && (old.retriedAt ?? 0) >= old.first) {
      const [from, to] = [old.first, first].map((at) => Format.retryKeyOf(sender.store.layout, owner, id, name, at))
      discard(sender, changes, { from: from!, to: to! }, first - old.first)
    }
    spans.set(name, { ...old, first, last })
  }
  return { id, streams: [...spans.values()] }
}

/** Lets later readers skip all that a step has appended so far. Returns the new index, which the caller writes in the same commit. */
export const retry = (
  { store: { layout } }: Sender,
  changes: Changes,
  owner: Entity,
  { id, streams }: Format.Index,
  step: string
): Format.Index => {
  for (const { last, name } of streams) {
    const key = Format.retryKeyOf(layout, owner, id, name, last) + part(step)
    changes.writes.set(key, Records.encode({ step, last } satisfies Format.Retry))
  }
  return { id, streams: streams.map((span) => ({ ...span, retriedAt: span.last })) }
}

/** Writes what a handler has appended. If it has cleared its actor, the earlier entries go. */
export const ofHandler = Effect.fnUntraced(
  function*(sender: Sender, changes: Changes, owner: Entity, isCleared: boolean) {
    const { client, layout } = sender.store
    const key = Format.indexKeyOf(layout, owner)
    const value = Option.getOrUndefined(yield* changes.read(client, key))
    let index = Format.indexIn(value && { value })
    if (isCleared && index !== undefined) {
      discard(sender, changes, Format.rangeOf(layout, owner, index.id), Format.sizeOf(index))
      changes.writes.set(key, index = undefined)
    }
    const entries = changes.appended?.splice(0) ?? []
    if (entries.length === 0) return
    const names = new Set(index?.streams.map(({ name }) => name))
    for (const entry of entries) {
      const refusal = refusalOf(names, entry)
      if (refusal !== undefined) return yield* Effect.die(new Error(refusal))
      names.add(entry.name)
    }
    changes.writes.set(key, Records.encode({ output: append(sender, changes, owner, index, entries) }))
  }
)

/** A restore ends the leases of all runners, so a tenure is newer than it. */
const needsDates = ({ session }: Sender): boolean => session.revision() >= Format.restoredRevisionMin

/** A large delete would hold up the store, so retention does that in batches. */
const discard = (
  { nextId, store: { layout } }: Sender,
  changes: Changes,
  range: Records.Range,
  keysMax: number
): void => {
  if (keysMax <= Limits.rangeKeysMax) return changes.removeRange(range, keysMax)
  DeferredDeletes.add(layout, changes, nextId(), range)
}

const chunksOf = (all: ReadonlyArray<Appended>): Array<Array<string>> => {
  const chunks: Array<Array<string>> = []
  let length = Infinity
  for (const { json } of all) {
    if (length + json.length > Limits.chunkLengthMax) {
      chunks.push([])
      length = 0
    }
    chunks.at(-1)!.push(json)
    length += json.length + 1
  }
  return chunks
}
