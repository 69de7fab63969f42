/**
 * Gossip layout 1: the rows in the storage. The first byte of a row's key is its kind.
 *
 * - `f`: the version of the layout, and the id of the root.
 * - `r` and an id: a rule.
 * - `h` and a key: time, delete mark, signer, the hash of the value unless it is deleted, signature.
 * - `v` and a key: the value. A tombstone has none.
 * - `s`, the id of a signer and a key: a spare version, as it is sent to other members.
 */
import { Storage } from "@dkv/storage"
import { Effect, Option, Result, Stream } from "effect"
import { bufferOf, decode, empty, type Hash, type Reader, sha256, Writer } from "../Bytes.ts"
import { type PublicKey, shortId } from "../grants/Entity.ts"
import * as Rule from "../grants/Rule.ts"
import { type Head, read as readValue, type Value, write as writeValue } from "../grants/Value.ts"
import * as Limits from "../Limits.ts"

type Read<A> = Effect.Effect<A, Storage.StorageError>

const version = 1
const formatKey = Buffer.from("f")
const ruleKey = ({ id }: Rule.Rule): Buffer => Buffer.from(`r${id}`, "latin1")
const headKey = (key: string): Buffer => Buffer.from(`h${key}`)
const valueKey = (key: string): Buffer => Buffer.from(`v${key}`)
const spareKey = (key: string, signer: Hash): Buffer =>
  Buffer.concat([Buffer.from(`s${signer}`, "latin1"), Buffer.from(key)])
const emptyValueHash = sha256(empty)

/** Marks an empty storage as that of this tree, and refuses any other. */
export const claim: (storage: Storage.Storage["Service"], root: PublicKey) => Read<void> = Effect.fnUntraced(
  function*(storage, root) {
    const [first] = yield* storage.scan({ from: empty, to: Storage.reservedKey, limit: 1 })
    const format = new Writer().uint(1, version).hash(root.id).finish()
    if (first === undefined) return yield* storage.write([{ _tag: "Put", key: formatKey, value: format }])
    const message = !formatKey.equals(first.key)
      ? "the storage holds other data than a gossip tree: choose an empty directory"
      : first.value[0] !== version
      ? `the gossip data has layout ${first.value[0]}, and this dkv reads ${version}: use a newer dkv`
      : !format.equals(first.value)
      ? `the gossip data belongs to the root ${shortId(bufferOf(first.value).toString("latin1", 1))}, not to ` +
        `${shortId(root.id)}: give the former root key, or an empty directory`
      : undefined
    if (message !== undefined) return yield* new Storage.StorageError({ reason: "Foreign", message })
  }
)

export const putRule = (rule: Rule.Rule): Storage.Write => ({
  _tag: "Put",
  key: ruleKey(rule),
  value: Rule.write(new Writer(), rule).finish()
})

export const deleteRule = (rule: Rule.Rule): Storage.Write => ({ _tag: "Delete", key: ruleKey(rule) })

export const putValue = (value: Value): ReadonlyArray<Storage.Write> => {
  const { isDeleted, key, signature, signer, time, valueHash } = value
  const head = new Writer(71 + signature.length).uint(6, time).boolean(isDeleted).hash(signer)
    .hash(isDeleted ? "" : valueHash).raw(signature).finish()
  return [
    { _tag: "Put", key: headKey(key), value: head },
    isDeleted ? { _tag: "Delete", key: valueKey(key) } : { _tag: "Put", key: valueKey(key), value: value.value }
  ]
}

export const deleteValue = (key: string): ReadonlyArray<Storage.Write> => [
  { _tag: "Delete", key: headKey(key) },
  { _tag: "Delete", key: valueKey(key) }
]

export const putSpare = (value: Value): Storage.Write => ({
  _tag: "Put",
  key: spareKey(value.key, value.signer),
  value: writeValue(new Writer(), value).finish()
})

export const deleteSpare = (key: string, signer: Hash): Storage.Write => ({
  _tag: "Delete",
  key: spareKey(key, signer)
})

export const getSpares = (storage: Storage.Reader, key: string, signers: ReadonlyArray<Hash>): Read<Array<Value>> =>
  Effect.flatMap(
    storage.getMany(signers.map((signer) => spareKey(key, signer))),
    (rows) => all(rows.map((row) => decode(row ?? empty, readValue)))
  )

export const spares = (storage: Storage.Reader): Stream.Stream<Head, Storage.StorageError> =>
  scan(storage, Buffer.from("s"), Buffer.from("t"), ({ value }) => decode(value, readValue), Limits.readValuesMax)

export const rules = (storage: Storage.Reader): Stream.Stream<Rule.Rule, Storage.StorageError> =>
  scan(storage, Buffer.from("r"), Buffer.from("s"), ({ value }) => decode(value, Rule.read))

/** In the order of the keys' bytes. */
export const heads = (storage: Storage.Reader, prefix = ""): Stream.Stream<Head, Storage.StorageError> =>
  scan(
    storage,
    headKey(prefix),
    Buffer.concat([headKey(prefix), Buffer.of(0xff)]),
    ({ key, value }) => decode(value, readHead(bufferOf(key).toString("utf8", 1)))
  )

export const getHeads = (storage: Storage.Reader, keys: ReadonlyArray<string>): Read<Array<Head | undefined>> =>
  Effect.flatMap(storage.getMany(keys.map(headKey)), (rows) => all(keys.map((key, at) => headOf(key, rows[at]))))

export const getValues = (storage: Storage.Reader, keys: ReadonlyArray<string>): Read<Array<Value | undefined>> =>
  Effect.flatMap(
    storage.getMany(keys.flatMap((key) => [headKey(key), valueKey(key)])),
    (rows) =>
      all(
        keys.map((key, at) =>
          Result.map(headOf(key, rows[2 * at]), (head) => head && { ...head, value: rows[2 * at + 1] ?? empty })
        )
      )
  )

const headOf = (key: string, row: Uint8Array | undefined): Result.Result<Head | undefined, string> =>
  row === undefined ? Result.succeed(undefined) : decode(row, readHead(key))

const readHead = (key: string) => (reader: Reader): Head => {
  const [time, isDeleted, signer] = [reader.uint(6), reader.boolean(), reader.hash()]
  const valueHash = isDeleted ? emptyValueHash : reader.hash()
  return { key, time, isDeleted, signer, valueHash, signature: reader.raw(reader.remaining) }
}

const all = <A>(results: Array<Result.Result<A, string>>): Read<Array<A>> =>
  Effect.mapError(
    Effect.fromResult(Result.all(results)),
    (fault) => new Storage.StorageError({ reason: "Corrupt", message: `a row of the gossip data is damaged: ${fault}` })
  )

const scan = <A>(
  storage: Storage.Reader,
  first: Uint8Array,
  to: Uint8Array,
  read: (row: Storage.Row) => Result.Result<A, string>,
  limit: number = Limits.pageRows
): Stream.Stream<A, Storage.StorageError> =>
  Stream.paginate(
    first,
    Effect.fnUntraced(function*(from) {
      const rows = yield* storage.scan({ from, to, limit, rowBytesMax: 4096 })
      const next = Option.map(Option.fromUndefinedOr(rows.at(-1)), ({ key }) => Buffer.concat([key, Buffer.of(0)]))
      return [yield* all(rows.map(read)), next] as const
    })
  )
