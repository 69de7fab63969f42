/**
 * Encodes a response of any size. A message of gRPC begins with its length, so its keys are measured first, from the
 * index. Their values are read once, while they are sent.
 */
import { Effect, Stream } from "effect"
import type { WithPieces } from "../../backend/keys/HeldKeys.ts"
import type { Answer, StepAnswer } from "../../backend/keys/LargeTransaction.ts"
import type { BackendError } from "../../BackendError.ts"
import * as Responses from "./Responses.ts"

/** Each part ends with a field, or with the head of a message. */
export interface Parts {
  readonly size: number
  readonly parts: ReadonlyArray<Uint8Array | Stream.Stream<Uint8Array, BackendError>>
}

/** Several results that are in memory are sent together, so that none waits without being counted. */
export const join = (parts: Parts["parts"]): Stream.Stream<Uint8Array, BackendError> =>
  parts.every((part) => part instanceof Uint8Array)
    ? Stream.succeed(Buffer.concat(parts))
    : Stream.flatMap(Stream.fromIterable(parts), (part) => part instanceof Uint8Array ? Stream.succeed(part) : part)

export const step = Effect.fnUntraced(function*(
  sender: Responses.Sender,
  answer: StepAnswer
): Effect.fn.Return<Parts, BackendError> {
  if (answer._tag === "Grant") return yield* Effect.die(new Error("a transaction of etcd cannot grant a lease"))
  if (answer._tag === "Transaction") return yield* transaction(sender, answer)
  const keys = yield* keysOf(Responses.fields[answer._tag].content, answer)
  const bare = answer._tag === "Range"
    ? { ...answer, kvs: [], more: keys.more, count: answer.count ?? keys.count }
    : answer
  return after(Responses.result(sender, bare), keys)
})

const transaction = Effect.fnUntraced(function*(sender: Responses.Sender, answer: Answer) {
  const all: Array<Parts> = []
  for (const result of answer.results) {
    const inner = yield* step(Responses.noSender, result)
    const own = asField(Responses.fields[result._tag as keyof typeof Responses.fields].own, inner)
    all.push(asField(Responses.fields.Transaction.content, own))
  }
  const results = { size: all.reduce((sum, { size }) => sum + size, 0), parts: all.flatMap(({ parts }) => parts) }
  return after(Responses.result(sender, { ...answer, results: [] }), results)
})

const keysOf = Effect.fnUntraced(function*(field: number, { pieces, sizes }: WithPieces) {
  const found = { size: 0, count: 0, more: false }
  yield* Stream.runForEach(sizes ?? pieces, ({ kvs, more }) =>
    Effect.sync(() => {
      for (const kv of kvs) found.size += Responses.sizeOfKey(kv, kv.valueBytes ?? kv.value.length)
      found.count += kvs.length
      found.more = more
    }))
  const encoded = Stream.map(pieces, ({ kvs }) => Responses.keys(field, kvs))
  const parts: Parts["parts"] = sizes === undefined ? yield* Stream.runCollect(encoded) : [encoded]
  return { ...found, parts }
})

const after = (first: Uint8Array, { parts, size }: Parts): Parts => ({
  size: first.length + size,
  parts: [first, ...parts]
})

const asField = (field: number, message: Parts): Parts => after(Responses.head(field, message.size), message)
