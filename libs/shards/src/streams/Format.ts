/**
 * How the streams of an actor or a run are stored (`docs/internals/actor-formats.md`). The entries of one commit are a _chunk_, with one key.
 * Each commit also writes the small _index_ of the owner, which readers watch.
 */
import { type Entity, type Layout, part, timePart, workflowTypes } from "../storage/Layout.ts"
import * as Records from "../storage/Records.ts"

export interface Index {
  /** An actor after `clear`, and a new run with an old key, have another one. So no position is used twice. */
  readonly id: string
  readonly streams: ReadonlyArray<Span>
}

/** The numbers of the entries that are kept. They count from 1. */
export interface Span {
  readonly name: string
  readonly first: number
  readonly last: number
  /** The number in the key of its newest retry. */
  readonly retriedAt?: number | undefined
}

/** Its key has the number of its last entry. */
export interface Chunk {
  readonly values: ReadonlyArray<unknown>
  readonly step?: string | undefined
  /** The number of the first entry of its attempt. */
  readonly attempt?: number | undefined
  readonly isMarker?: true
  /** The positions of its entries have its revision. A restore uses their numbers again, but never a revision. */
  readonly isDated?: true
}

/** A step has begun again after it had appended. Its entries up to `last` belong to attempts that do not count. */
export interface Retry {
  readonly step: string
  readonly last: number
}

/** A restore takes the store beyond this revision. Below it, no number was used twice. */
export const restoredRevisionMin = 1_000_000_000

/** That of a run is a row of its journal. Its tag sorts before that of the start, which is removed last. */
export const indexKeyOf = (layout: Layout, owner: Entity): string =>
  owner.entityType.startsWith(workflowTypes) ? layout.keyed(owner, indexTag, "") : layout.output(owner)

export const indexTag = "output"

export const indexIn = (stored: { readonly value: Uint8Array } | undefined): Index | undefined =>
  stored && Records.decode<{ readonly output: Index }>(stored).output

export const spanOf = (index: Index | undefined, name: string): Span =>
  index?.streams.find((span) => span.name === name) ?? { name, first: 1, last: 0 }

/** The keys of all chunks of an owner. */
export const rangeOf = (layout: Layout, { entityType }: Entity, id: string): Records.Range => {
  const folder = `${layout.allStreams}${part(entityType)}/${id}`
  return { from: `${folder}/`, to: `${folder}0` }
}

export const chunkKeyOf = (layout: Layout, owner: Entity, id: string, name: string, last: number): string =>
  `${rangeOf(layout, owner, id).from}${part(name)}/${timePart(last)}`

/** The keys of retries begin with this. They lie beside the chunks, because no part of a key ends with `%`. */
export const retryKeyOf = (layout: Layout, owner: Entity, id: string, name: string, last: number): string =>
  `${rangeOf(layout, owner, id).from}${part(name)}%/${timePart(last)}/`

export interface Kept {
  readonly name: string
  readonly entries: number
}

export const keptIn = ({ streams }: Index): Array<Kept> =>
  streams.map(({ first, last, name }) => ({ name, entries: last - first + 1 }))

export const sizeOf = (index: Index): number => keptIn(index).reduce((sum, { entries }) => sum + entries, 0)
