/**
 * Reads one stream from a position. It pulls, so a slow reader takes no memory, and needs no history of the store.
 *
 * A restore takes a stream back, and new entries then get the numbers of the lost ones. So the reader checks that its last entry is
 * still the one that it has returned. If not, it goes on after the last entry that both histories have.
 */
import { Client, type ClientError, Transaction } from "@dkv/client"
import { Effect, Stream } from "effect"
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
  /** The last attempt of the step has appended nothing, so none of its entries count. The value is "" in a stream of strings, and otherwise missing. */
  readonly isMarker?: true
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
  typeof after !== "string" || !/^[\da-z]{1,13}-\d{1,15}(-[\da-z]{1,11})?$/.test(after)
    ? `${JSON.stringify(after)} is no position in a stream: give that of an entry, or none to read from the beginning`
    : !Number.isInteger(last) || last < 0
    ? "last must be an integer from 0"
    : typeof follow !== "boolean"
    ? "follow must be true or false"
    : undefined

/** The position before all entries. */
const start = "0-0"

export class Reader {
  /** The history may have changed. Call `check` before you wait for entries. */
  isInDoubt = true
  private readonly store: Store
  private readonly owner: Entity
  private readonly name: string
  private id: string
  /** That of the last entry that it has returned. */
  private number: number
  /** That entry was written at this revision or before. Undefined if the position has not said so. */
  private writtenAt: number | undefined
  private isDated: boolean
  private span: Format.Span
  /** That of the index. */
  private revision = 0
  /** By step, its last retry before the reader began. */
  private readonly retries = new Map<string, Format.Retry & { readonly revision: number }>()
  /** Those that `keep` has removed since the last entry that it has returned. */
  private missed = 0
  /** Its user may have entries of failed attempts from an earlier reader. */
  private readonly hasResumed: boolean

  constructor(
    store: Store,
    owner: Entity,
    name: string,
    index: Client.KeyValue | undefined,
    { after, last = Infinity }: ReadOptions
  ) {
    const [id, number, date] = (after ?? start).split("-")
    this.store = store
    this.owner = owner
    this.name = name
    this.hasResumed = Number(number) > 0
    this.id = id!
    this.number = Number(number)
    this.isDated = date !== undefined
    this.writtenAt = date === undefined ? undefined : Number.parseInt(date, 36)
    this.span = Format.spanOf(undefined, name)
    this.see(index)
    if (after !== undefined) return
    this.number = Math.max(this.span.first - 1, this.span.last - last)
    this.writtenAt = this.revision
  }

  get position(): string {
    return `${this.id}-${this.number}${this.isDated ? `-${this.writtenAt!.toString(36)}` : ""}`
  }

  get isBehind(): boolean {
    return this.number < this.span.last
  }

  /** From now on, it skips the attempts that a retry has replaced by now. */
  skipFailedAttempts(): Effect.Effect<void, ClientError> {
    const { id, name, number, owner, span: { retriedAt = 0 }, store: { client, layout } } = this
    if (retriedAt <= number) return Effect.void
    const keyOf = (last: number): string => Format.retryKeyOf(layout, owner, id, name, last)
    return Stream.runForEach(client.stream({ from: keyOf(number + 1), to: keyOf(retriedAt + 1) }), (stored) => {
      const retry = Records.decode<Format.Retry>(stored)
      return Effect.sync(() => this.retries.set(retry.step, { ...retry, revision: stored.modRevision }))
    })
  }

  /** Whether it may skip entries that it has not read yet. */
  get maySkip(): boolean {
    return this.retries.size > 0 && this.isBehind
  }

  /** Whether this index is a version of the one that it has. */
  knows(stored: Client.KeyValue): boolean {
    return Format.indexIn(stored)!.id === this.id
  }

  /** Takes note of the index of the owner, unless it has a newer one. */
  see(stored: Client.KeyValue | undefined): void {
    if (stored === undefined || stored.modRevision <= this.revision) return
    const index = Format.indexIn(stored)!
    if (index.id !== this.id) this.moveTo(0)
    this.id = index.id
    this.revision = stored.modRevision
    this.span = Format.spanOf(index, this.name)
    // A reader that is behind checks when it reads.
    if (!this.isBehind && this.revision >= Format.restoredRevisionMin && this.isNewer(stored)) this.isInDoubt = true
  }

  /** The next entries. There are none if it skips them, or if they were removed meanwhile. An interrupt loses nothing. */
  read(): Effect.Effect<Array<Entry>, ClientError> {
    const { number, revision, span, store: { client } } = this
    const first = Math.max(number + 1, span.first)
    // It reads beyond its index. A cap may remove all entries that an index names before the reader comes to them.
    const to = this.keyOf(Infinity)
    const then = {
      known: Transaction.page({ from: this.keyOf(number), to, limit: 1, keysOnly: true }),
      next: Transaction.page({ from: this.keyOf(first), to, limit: Limits.readChunksMax })
    }
    return Effect.gen({ self: this }, function*() {
      const stale = yield* client.transact({ then }, { consistency: "stale" })
      const read = stale.revision >= revision ? stale : yield* client.transact({ then })
      if (!read.succeeded) return []
      const { known, next } = read.results
      if (number > 0 && known.kvs.every((chunk) => this.isNewer(chunk))) yield* this.check()
      if (this.number !== number) return yield* this.read()
      if (next.kvs.length === 0) this.span = { ...span, last: number }
      return next.kvs.flatMap((chunk) => this.entriesOf(chunk, first))
    })
  }

  /** Moves back if its last entry belongs to a lost history. */
  check(): Effect.Effect<void, ClientError> {
    const { number, store: { client } } = this
    return Effect.gen({ self: this }, function*() {
      const [holder] = number === 0
        ? []
        : (yield* client.page({ from: this.keyOf(number), to: this.keyOf(Infinity), limit: 1 })).kvs
      if (holder !== undefined && !this.isOfLaterHistory(holder)) this.moveTo(number, holder)
      // Otherwise a cap has removed the entry, and the reader gets `missed`.
      else if (number > 0 && (holder === undefined || firstIn(holder) <= number)) yield* this.rewind()
      this.isInDoubt = false
    })
  }

  private rewind(): Effect.Effect<void, ClientError> {
    const before = { from: this.keyOf(0), to: this.keyOf(this.number), reverse: true, pageSize: Limits.readChunksMax }
    return this.store.client.stream(before).pipe(
      Stream.filter((chunk) => !this.isOfLaterHistory(chunk)),
      Stream.runHead,
      Effect.map((common) => common._tag === "None" ? this.moveTo(0) : this.moveTo(lastIn(common.value), common.value))
    )
  }

  private isNewer({ modRevision }: Client.KeyValue): boolean {
    return modRevision > (this.writtenAt ?? 0)
  }

  private isOfLaterHistory(chunk: Client.KeyValue): boolean {
    return this.writtenAt === undefined ? Records.decode<Format.Chunk>(chunk).isDated === true : this.isNewer(chunk)
  }

  /** `holder` is the chunk with that entry. */
  private moveTo(number: number, holder?: Client.KeyValue): void {
    this.number = number
    this.writtenAt = holder?.modRevision ?? 0
    this.isDated = holder !== undefined && Records.decode<Format.Chunk>(holder).isDated === true
  }

  private keyOf(last: number): string {
    return Format.chunkKeyOf(this.store.layout, this.owner, this.id, this.name, last)
  }

  private entriesOf(stored: Client.KeyValue, first: number): Array<Entry> {
    const { attempt, isDated, isMarker, step, values } = Records.decode<Format.Chunk>(stored)
    const last = lastIn(stored)
    const origin = step === undefined
      ? undefined
      : { step, attempt: `${this.id}-${attempt}`, ...isMarker && { isMarker } }
    this.writtenAt = stored.modRevision
    this.isDated = isDated === true
    const retry = step === undefined ? undefined : this.retries.get(step)
    // After a restore, a newer chunk may have an older number.
    const isSkipped = retry !== undefined &&
      (isMarker ? !this.hasResumed : last <= retry.last && stored.modRevision <= retry.revision)
    return values.slice(-(last - first + 1)).flatMap((value, at, all) => {
      const gap = last - all.length + at - this.number
      const missed = this.missed + gap
      this.number += gap + 1
      this.missed = isSkipped ? missed : 0
      return isSkipped ? [] : [{ position: this.position, value, ...origin, ...missed > 0 && { missed } }]
    })
  }
}

const lastIn = (chunk: Client.KeyValue): number => {
  const key = Client.keyText(chunk.key)
  return Number(key.slice(key.lastIndexOf("/") + 1))
}

const firstIn = (chunk: Client.KeyValue): number =>
  lastIn(chunk) - Records.decode<Format.Chunk>(chunk).values.length + 1
