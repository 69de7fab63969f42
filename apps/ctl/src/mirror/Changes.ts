/** A watch on all keys of etcd, as whole revisions without a gap. */
import { KeyBounds } from "@dkv/protocol"
import { Event_EventType, type KeyValue, Watch, type WatchResponse } from "@dkv/protocol/internal/etcd"
import { Effect, Stream } from "effect"
import * as Limits from "../Limits.ts"
import type { Endpoints } from "./Endpoints.ts"
import { type Change, type Entry, sizeOf } from "./Entry.ts"
import { Gap, Setback } from "./Errors.ts"

export interface Revision {
  readonly _tag: "Revision"
  readonly revision: number
  readonly changes: ReadonlyArray<Change>
  readonly bytes: number
}

export const entryOf = ({ createRevision, key, lease, modRevision, value }: KeyValue): Entry => ({
  key,
  value,
  lease,
  createRevision: Number(createRevision),
  modRevision: Number(modRevision)
})

/** The revisions after this one, from the member in use. The stream does not end without an error. */
export const after = (endpoints: Endpoints, position: number): Stream.Stream<Revision, Setback | Gap> =>
  Stream.suspend(() => {
    const { client, endpoint } = endpoints.inUse()
    const ended = (reason: string) => new Setback({ message: `the watch at ${endpoint} has ended: ${reason}` })
    // It begins one revision early. Older versions of etcd leave out the deletes of the very revision that was compacted.
    const value = { key: KeyBounds.zero, rangeEnd: KeyBounds.zero, startRevision: BigInt(position), fragment: true }
    const requests = Stream.concat(
      Stream.succeed({ requestUnion: { case: "createRequest" as const, value } }),
      Stream.never
    )
    // Without `hasleader`, a watch at a member that is cut off would stay open and silent.
    const metadata = { ...endpoints.metadata(), hasleader: "true" }
    const assembler = new Assembler(position)
    return client.streaming(Watch.method.watch, requests, { metadata }).pipe(
      Stream.mapError(({ code, message }) =>
        code === "ResourceExhausted" && message.includes(`${Limits.mirrorMessageBytesMax}`)
          ? new Gap({ message: "a change of etcd is too large to be read" })
          : ended(message)
      ),
      Stream.mapEffect((response): Effect.Effect<ReadonlyArray<Revision>, Setback | Gap> =>
        response.compactRevision > 0n
          ? Effect.fail(new Gap({ message: "etcd has compacted changes that dkv does not have yet" }))
          : response.canceled
          ? Effect.fail(ended(response.cancelReason))
          : assembler.add(response)
      ),
      Stream.flattenIterable,
      Stream.concat(Stream.fail(ended("etcd has closed it")))
    )
  })

/** Mutable. A fragment of a response may end within a revision. */
class Assembler {
  private readonly position: number
  private revision: number
  private changes: Array<Change> = []
  private bytes = 0

  constructor(position: number) {
    this.position = this.revision = position
  }

  /** Returns the revisions that are whole now. */
  add({ events, fragment }: WatchResponse): Effect.Effect<ReadonlyArray<Revision>, Gap> {
    const whole: Array<Revision> = []
    for (const { kv, type } of events) {
      const entry = entryOf(kv!)
      if (entry.modRevision <= this.position) continue
      if (entry.modRevision === this.revision + 1) {
        this.end(whole)
        this.revision++
      } else if (entry.modRevision !== this.revision) {
        return Effect.fail(new Gap({ message: `etcd has sent revision ${entry.modRevision} after ${this.revision}` }))
      }
      const change = { key: entry.key, entry: type === Event_EventType.PUT ? entry : undefined }
      this.changes.push(change)
      this.bytes += sizeOf(change)
    }
    if (this.bytes > Limits.mirrorRevisionBytesMax) {
      return Effect.fail(new Gap({ message: `revision ${this.revision} of etcd is too large to be kept in memory` }))
    }
    if (!fragment) this.end(whole)
    return Effect.succeed(whole)
  }

  private end(whole: Array<Revision>): void {
    const { bytes, changes, revision } = this
    if (changes.length > 0) whole.push({ _tag: "Revision", revision, changes, bytes })
    this.changes = []
    this.bytes = 0
  }
}
