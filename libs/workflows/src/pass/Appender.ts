/** Collects what one attempt appends to streams. All that comes while a commit is under way goes into the next one. */
import { hash } from "node:crypto"
import * as Limits from "@dkv/shards/base/Limits"
import type { Appended } from "@dkv/shards/storage/Changes"
import type { Source } from "@dkv/shards/streams/Writing"
import { Mistake } from "../body/Task.ts"
import type { Marker } from "../journal/Format.ts"

/** Commits what `take` returns then, before any later result of the run. */
export type Write = (take: () => ReadonlyArray<Appended>, source: Source, done: () => void) => void

/** In a stream of strings, the marker is an empty one. So a reader that joins the strings of an attempt needs no code for it. */
export const markerOf = ({ json, keep, name }: Appended): Marker => ({
  name,
  json: json.startsWith(`"`) ? `""` : "null",
  keep: keep < Infinity ? keep : undefined
})

export class Appender {
  private readonly source: Source
  private readonly write: Write
  private open: { readonly entries: Array<Appended>; length: number } | undefined
  private unstoredLength = 0
  /** The streams that have an entry of this attempt. */
  private readonly names = new Set<string>()
  private readonly waiting: Array<() => void> = []

  /** Readers may be browsers, so they get only a hash of the idempotency key. */
  constructor(name: string, key: string, write: Write) {
    const step = `${name.slice(0, Limits.namePartLengthMax)}@${hash("sha256", key, "base64url").slice(0, 10)}`
    this.source = { step, firsts: new Map() }
    this.write = write
  }

  /** Lets readers skip the earlier attempts of the step, even if this one appends nothing. */
  replaceEarlier(): void {
    this.write(() => [], { ...this.source, isRetry: true }, () => {})
  }

  /** A reader notices a new attempt by its entries. So each stream that has only those of failed attempts gets a marker. */
  mark(streams: ReadonlyArray<Marker>): void {
    const markers = streams.filter(({ name }) => !this.names.has(name))
      .map(({ json, keep = Infinity, name }) => ({ name, json, keep }))
    if (markers.length > 0) this.write(() => markers, { ...this.source, isMarker: true }, () => {})
  }

  /** Calls `next` when there is space for more. */
  add(entry: Appended, next: () => void): void {
    if (this.unstoredLength > Limits.unstoredLengthMax) {
      throw new Mistake(
        `it has appended ${Limits.unstoredLengthMax} bytes that are not stored yet, which is the limit: await each append`
      )
    }
    this.names.add(entry.name)
    const length = entry.json.length + Limits.keyOverheadBytes
    const isNew = this.open === undefined || this.open.length >= Limits.chunkLengthMax
    const batch = this.open = isNew ? { entries: [] as Array<Appended>, length: 0 } : this.open!
    batch.entries.push(entry)
    batch.length += length
    this.unstoredLength += length
    const take = (): ReadonlyArray<Appended> => {
      if (this.open === batch) this.open = undefined
      return batch.entries
    }
    if (isNew) this.write(take, this.source, () => this.onStored(batch.length))
    if (this.unstoredLength < Limits.appendAheadLength) next()
    else this.waiting.push(next)
  }

  /** Lets the code go on that waits for space. */
  release(): void {
    for (const next of this.waiting.splice(0)) next()
  }

  private onStored(length: number): void {
    this.unstoredLength -= length
    if (this.unstoredLength < Limits.appendAheadLength) this.release()
  }
}
