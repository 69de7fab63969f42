/**
 * The snapshot of a volatile state machine, as stored in a `SnapshotStore`: raft's metadata and the chunks of the
 * state, in blocks (`SnapshotCodec`). This code never holds more than one block and one chunk in memory.
 */
import { Effect, Option, Stream } from "effect"
import { Reader, Writer } from "../codec/Bytes.ts"
import * as Codec from "../codec/SnapshotCodec.ts"
import * as Limits from "../Limits.ts"
import type { SnapshotDraft, StoredSnapshot } from "./SnapshotStore.ts"
import type { RecoveredMeta, SnapshotReader } from "../StateMachine.ts"
import { StateMachineError } from "../StateMachine.ts"

export const refused = (message: string): StateMachineError => new StateMachineError({ reason: "Snapshot", message })

/** Writes metadata and state. Does not commit. */
export const write = Effect.fnUntraced(function*(
  draft: SnapshotDraft,
  meta: RecoveredMeta,
  state: Stream.Stream<Uint8Array, StateMachineError>
) {
  const encoder = new Codec.Encoder()
  const writeItems = Effect.fnUntraced(function*(kind: Codec.Kind, contents: ReadonlyArray<Uint8Array>) {
    for (const content of contents) {
      if (content.length > Limits.stateChunkBytesMax) {
        return yield* Effect.die(
          new Error(
            `the state machine returned a chunk of ${content.length} bytes, and the limit is ${Limits.stateChunkBytesMax}: return smaller chunks`
          )
        )
      }
      for (const block of encoder.item(kind, content)) yield* draft.write(block)
    }
  })
  yield* writeItems(Codec.Kind.Head, Option.toArray(meta.head))
  yield* writeItems(Codec.Kind.Record, meta.records.map(([key, value]) => Codec.encodeRecord(key, value)))
  yield* Stream.runForEachArray(state, (chunks) => writeItems(Codec.Kind.State, chunks))
  yield* draft.write(encoder.finish())
})

/**
 * A snapshot with nothing but raft's head, for a witness. It works with any state machine, and is small enough for
 * memory.
 */
export const headOnly = (head: Uint8Array): SnapshotReader => {
  const encoder = new Codec.Encoder()
  const blocks = [...encoder.item(Codec.Kind.Head, head), encoder.finish()]
  return {
    read: (cursor) => {
      const number = cursor.length === 0 ? 0 : new Reader(cursor).uint32()
      const data = blocks[number]
      if (data === undefined) return Effect.fail(refused("the cursor points after the end of the snapshot"))
      const next = number + 1 < blocks.length ? Option.some(new Writer(4).uint32(number + 1).finish()) : Option.none()
      return Effect.succeed({ data, next })
    }
  }
}

/** Checks blocks as they arrive, and keeps their metadata. Mutable. */
export class Check {
  private readonly decoder = new Codec.Decoder()
  private refusal: string | undefined
  private head: Option.Option<Uint8Array> = Option.none()
  private readonly records: Array<readonly [key: Uint8Array, value: Uint8Array]> = []

  /** Returns why the block cannot follow those before, or `undefined` if it can. */
  take(block: Uint8Array): string | undefined {
    if (this.refusal !== undefined) return this.refusal
    const items = this.decoder.take(block)
    return this.refusal = typeof items === "string" ? items : this.keep(items)
  }

  get complete(): boolean {
    return this.decoder.complete
  }

  /** Returns the metadata, or a string that says why the blocks are not a whole snapshot. */
  finish(): RecoveredMeta | string {
    if (this.refusal !== undefined) return this.refusal
    if (!this.complete) return "the snapshot ends before its last block"
    if (Option.isNone(this.head)) return "the snapshot holds no raft state"
    return { head: this.head, records: this.records }
  }

  private keep(items: ReadonlyArray<Codec.Item>): string | undefined {
    for (const { content, kind } of items) {
      if (kind === Codec.Kind.Head) this.head = Option.some(content)
      if (kind !== Codec.Kind.Record) continue
      const record = Codec.decodeRecord(content)
      if (record === undefined) return "a record of the snapshot is incomplete"
      this.records.push(record)
    }
    return undefined
  }
}

/**
 * Reads the whole snapshot once, and returns its metadata. Fails with `Snapshot` if it is not whole, and with the
 * errors of the store.
 */
export const verify = Effect.fnUntraced(function*(snapshot: StoredSnapshot) {
  const check = new Check()
  for (let position = 0; !check.complete;) {
    const chunk = yield* snapshot.read(position)
    if (Option.isNone(chunk)) break
    const refusal = check.take(chunk.value.data)
    if (refusal !== undefined) break
    position = chunk.value.next
  }
  const meta = check.finish()
  return typeof meta === "string" ? yield* refused(meta) : meta
})

/**
 * The chunks of the state, with the same boundaries as when they were captured. The snapshot was verified before, so a
 * block that does not fit now has changed since.
 */
export const stateOf = (snapshot: StoredSnapshot): Stream.Stream<Uint8Array, StateMachineError> =>
  Stream.suspend(() => {
    const decoder = new Codec.Decoder()
    return Stream.paginate(
      0,
      Effect.fnUntraced(function*(position: number) {
        const chunk = yield* snapshot.read(position)
        const items = Option.isSome(chunk) ? decoder.take(chunk.value.data) : "the snapshot ends before its last block"
        if (typeof items === "string") {
          return yield* new StateMachineError({
            reason: "Corrupt",
            message: `${items}, and the snapshot was valid when it was checked before`
          })
        }
        const states = items.filter(({ kind }) => kind === Codec.Kind.State).map(({ content }) => content)
        return [states, decoder.complete ? Option.none() : Option.map(chunk, ({ next }) => next)] as const
      })
    )
  })
