/**
 * Encodes a response of any size. A message of gRPC begins with its length, so all its keys are read before its first byte is sent.
 * Those that have room in memory are kept. The others are only measured, and are read again while they are sent.
 */
import type { Operation } from "@dkv/protocol"
import { Effect, Stream } from "effect"
import type { Answer, Piece, StepAnswer } from "../../backend/LargeTransaction.ts"
import type { BackendError } from "../../BackendError.ts"
import * as Responses from "./Responses.ts"

type Pieces = Stream.Stream<Piece, BackendError>

/** Each part ends with a field, or with the head of a message. */
export interface Parts {
  readonly size: number
  readonly parts: ReadonlyArray<Uint8Array | Stream.Stream<Uint8Array, BackendError>>
}

/** Whether so many more bytes may be kept. */
export type Keep = (bytes: number) => boolean

/** `again` reads the same keys at the revision that the first piece has. */
export const range = Effect.fnUntraced(function*(
  sender: () => Responses.Sender,
  pieces: Stream.Stream<Operation.RangeResult, BackendError>,
  again: (revision: number) => Pieces,
  keep: Keep
): Effect.fn.Return<Parts, BackendError> {
  let head: Operation.RangeResult | undefined
  const first = Stream.map(pieces, (piece) => {
    head ??= { ...piece, kvs: [] }
    return piece
  })
  const keys = yield* keysOf(Responses.fields.Range.content, first, Stream.suspend(() => again(head!.revision)), keep)
  return after(Responses.result(sender(), { ...head!, more: keys.more }), keys)
})

export const step = Effect.fnUntraced(function*(
  sender: Responses.Sender,
  answer: StepAnswer,
  keep: Keep
): Effect.fn.Return<Parts, BackendError> {
  if (answer._tag === "Grant") return yield* Effect.die(new Error("a transaction of etcd cannot grant a lease"))
  if (answer._tag === "Transaction") return yield* transaction(sender, answer, keep)
  const keys = yield* keysOf(Responses.fields[answer._tag].content, answer.pieces, answer.pieces, keep)
  const bare = answer._tag === "Range"
    ? { ...answer, kvs: [], more: keys.more, count: answer.count ?? keys.count }
    : answer
  return after(Responses.result(sender, bare), keys)
})

const transaction = Effect.fnUntraced(function*(sender: Responses.Sender, answer: Answer, keep: Keep) {
  const all: Array<Parts> = []
  for (const result of answer.results) {
    const inner = yield* step(Responses.noSender, result, keep)
    const own = asField(Responses.fields[result._tag as keyof typeof Responses.fields].own, inner)
    all.push(asField(Responses.fields.Transaction.content, own))
  }
  const results = { size: all.reduce((sum, { size }) => sum + size, 0), parts: all.flatMap(({ parts }) => parts) }
  return after(Responses.result(sender, { ...answer, results: [] }), results)
})

const keysOf = Effect.fnUntraced(function*(field: number, pieces: Pieces, again: Pieces, keep: Keep) {
  let kept: Array<Uint8Array> | undefined = []
  const found = { size: 0, count: 0, more: false }
  yield* Stream.runForEach(pieces, ({ kvs, more }) =>
    Effect.sync(() => {
      const bytes = Responses.keys(field, kvs)
      found.size += bytes.length
      found.count += kvs.length
      found.more = more
      if (kept !== undefined && keep(bytes.length)) kept.push(bytes)
      else kept = undefined
    }))
  const parts: Parts["parts"] = kept ?? [Stream.map(again, ({ kvs }) => Responses.keys(field, kvs))]
  return { ...found, parts }
})

const after = (first: Uint8Array, { parts, size }: Parts): Parts => ({
  size: first.length + size,
  parts: [first, ...parts]
})

const asField = (field: number, message: Parts): Parts => after(Responses.head(field, message.size), message)
