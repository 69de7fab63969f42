/** Reads one stream from a position. It pulls, so a slow reader takes no memory, and needs no history of the store. */
import { Client, type ClientError } from "@dkv/client"
import { Effect } from "effect"
import * as Limits from "../base/Limits.ts"
import type { Entity } from "../storage/Layout.ts"
import * as Records from "../storage/Records.ts"
import type { Store } from "../storage/Store.ts"
import * as Format from "./Format.ts"

export interface Entry<A = unknown> {
  /** Give it as `after` to go on from here. */
  readonly position: string
  readonly value: A
  /** The step that has appended it: its name and an id. That is the same in all its attempts, and for no other step. */
  readonly step?: string
  /** An id of the attempt. When it changes for a `step`, the earlier attempt has failed. */
  readonly attempt?: string
  /** So many entries before this one were removed by `keep` before the reader came to them. */
  readonly missed?: number
}

export interface ReadOptions {
  /** The position of the last entry that the reader has. Default: it reads from the beginning. */
  readonly after?: string | undefined
  /** Without `after`, it begins with so many of the newest entries. With 0, it gets only new ones. */
  readonly last?: number | undefined
  /** With false, it ends after the entries that are there. Default true: it waits for more, until the run has finished. */
  readonly follow?: boolean | undefined
}

export const mistakeOf = ({ after = start, follow = true, last = 0 }: ReadOptions): string | undefined =>
  typeof after !== "string" || !/^[\da-z]{1,13}-\d{1,15}$/.test(after)
    ? `${JSON.stringify(after)} is no position in a stream: give that of an entry, or none to read from the beginning`
    : !Number.isInteger(last) || last < 0
    ? "last must be an integer from 0"
    : typeof follow !== "boolean"
    ? "follow must be true or false"
    : undefined

/** The position before all entries. */
const start = "0-0"

/** Mutable. */
export class Reader {
  private readonly store: Store
  private readonly owner: Entity
  private readonly name: string
  private id: string
  /** That of the last entry that it has returned. */
  private number: number
  private span: Format.Span
  /** That of the index. */
  private revision = 0

  constructor(
    store: Store,
    owner: Entity,
    name: string,
    index: Client.KeyValue | undefined,
    { after, last = Infinity }: ReadOptions
  ) {
    const [id, number] = (after ?? start).split("-")
    this.store = store
    this.owner = owner
    this.name = name
    this.id = id!
    this.number = Number(number)
    this.span = Format.spanOf(undefined, name)
    this.see(index)
    // After a restore from a backup, a reader may be ahead of its stream.
    this.number = after === undefined
      ? Math.max(this.span.first - 1, this.span.last - last)
      : Math.min(this.number, this.span.last)
  }

  get position(): string {
    return `${this.id}-${this.number}`
  }

  get isBehind(): boolean {
    return this.number < this.span.last
  }

  /** Takes note of the index of the owner, unless it has a newer one. */
  see(stored: Client.KeyValue | undefined): void {
    if (stored === undefined || stored.modRevision <= this.revision) return
    const index = Format.indexIn(stored)!
    if (index.id !== this.id) this.number = 0
    this.id = index.id
    this.revision = stored.modRevision
    this.span = Format.spanOf(index, this.name)
  }

  /** The next entries. There are none if they were removed meanwhile. An interrupt loses nothing. */
  read(): Effect.Effect<Array<Entry>, ClientError> {
    const { id, name, owner, revision, span, store: { client, layout } } = this
    const first = Math.max(this.number + 1, span.first)
    const keyOf = (last: number): string => Format.chunkKeyOf(layout, owner, id, name, last)
    // It reads beyond its index. A cap may remove all entries that an index names before the reader comes to them.
    const range = { from: keyOf(first), to: keyOf(Infinity), limit: Limits.readChunksMax }
    return client.page({ ...range, consistency: "stale" }).pipe(
      Effect.flatMap((page) => page.revision >= revision ? Effect.succeed(page) : client.page(range)),
      Effect.map(({ kvs }) => {
        if (kvs.length === 0) this.span = { ...span, last: this.number }
        return kvs.flatMap((chunk) => this.entriesOf(chunk, first))
      })
    )
  }

  private entriesOf(stored: Client.KeyValue, first: number): Array<Entry> {
    const { attempt, step, values } = Records.decode<Format.Chunk>(stored)
    const key = Client.keyText(stored.key)
    const last = Number(key.slice(key.lastIndexOf("/") + 1))
    const origin = step === undefined ? undefined : { step, attempt: `${this.id}-${attempt}` }
    return values.slice(-(last - first + 1)).map((value, at, all) => {
      const missed = last - all.length + at - this.number
      this.number += missed + 1
      return { position: this.position, value, ...origin, ...missed > 0 && { missed } }
    })
  }
}
