/** Converts between the JSON of `/v1` and the operations of the store. */
import type { Status } from "@dkv/http2"
import { Bytes, Operation } from "@dkv/protocol"
import { Effect, Option } from "effect"
import { isUtf8 } from "node:buffer"
import { invalid } from "../api/Failures.ts"
import * as Limits from "../Limits.ts"
import type * as KeyApi from "./KeyApi.ts"
import { millisOf } from "./Schemas.ts"

type Read<A> = Effect.Effect<A, Status.Status>
type Fields<Name extends string> = { readonly [Field in Name | `${Name}Base64`]?: string }
type Bound = "key" | "prefix" | "from" | "to"

export interface Bounds {
  readonly key: Uint8Array
  readonly end: Uint8Array
}

const refuse = (message: string): Read<never> => Effect.fail(invalid(message))

/** The lowest key, and as an end no bound. */
const zero = Uint8Array.of(0)

export const isZero = (bytes: Uint8Array): boolean => bytes.length === 1 && bytes[0] === 0

export const field = <Name extends string>(name: Name, bytes: Uint8Array): Fields<Name> => {
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
  return (isUtf8(bytes) ? { [name]: buffer.toString() } : { [`${name}Base64`]: buffer.toString("base64") }) as Fields<
    Name
  >
}

export const bytesOf = <Name extends string>(json: Fields<NoInfer<Name>>, name: Name): Read<Uint8Array | undefined> => {
  const [text, base64] = [json[name], json[`${name}Base64`]]
  if (base64 === undefined) return Effect.succeed(text === undefined ? undefined : Buffer.from(text))
  return text === undefined
    ? Effect.succeed(Buffer.from(base64, "base64"))
    : refuse(`give ${name} or ${name}Base64, not both`)
}

const required = <Name extends string>(json: Fields<NoInfer<Name>>, name: Name): Read<Uint8Array> =>
  Effect.flatMap(
    bytesOf(json, name),
    (bytes) => bytes === undefined ? refuse(`the field ${name} is missing`) : Effect.succeed(bytes)
  )

export const everything: Bounds = { key: zero, end: zero }

export const below = (prefix: Uint8Array): Bounds => {
  const end = Bytes.prefixEnd(Uint8Array.from(prefix))
  return { key: prefix.length === 0 ? zero : prefix, end: end.length === 0 ? zero : end }
}

/** Undefined if no bound is given. */
export const boundsFrom = Effect.fnUntraced(function*<R>(
  read: (name: Bound) => Effect.Effect<Uint8Array | undefined, Status.Status, R>
): Effect.fn.Return<Bounds | undefined, Status.Status, R> {
  const [key, prefix, from, to] = yield* Effect.forEach(["key", "prefix", "from", "to"] as const, read)
  const kinds = [key, prefix, from ?? to].filter((each) => each !== undefined).length
  if (kinds === 0) return undefined
  if (kinds > 1) return yield* refuse("give only one of these: a key, a prefix, or from and to")
  if (key !== undefined) return key.length === 0 ? yield* refuse("the key is empty") : { key, end: Bytes.empty }
  if (prefix !== undefined) return below(prefix)
  if (to !== undefined && (to.length === 0 || isZero(to))) {
    return yield* refuse("no key comes before this end: leave \"to\" out")
  }
  return { key: from?.length ? from : zero, end: to ?? zero }
})

export const boundsOf = (json: Fields<Bound>): Read<Bounds> =>
  Effect.flatMap(
    boundsFrom((name) => bytesOf(json, name)),
    (bounds) => bounds === undefined ? refuse("give a key, a prefix, or from and to") : Effect.succeed(bounds)
  )

export const fromBounds = ({ end, key }: Bounds): Fields<Bound> => {
  if (end.length === 0) return field("key", key)
  const prefix = isZero(key) && isZero(end) ? Bytes.empty : key
  if (Buffer.compare(below(prefix).end, end) === 0) return field("prefix", prefix)
  return { ...field("from", key), ...!isZero(end) && field("to", end) }
}

export const fromKeyValue = (
  { createRevision, key, lease, modRevision, value, version }: Operation.KeyValue
): typeof KeyApi.KeyValue.Type => ({
  ...field("key", key),
  ...field("value", value),
  createRevision,
  modRevision,
  version,
  lease
})

export const rangeOf = (
  bounds: Bounds,
  { limit = Limits.restPageKeys, reverse = false, ...details }: typeof KeyApi.Listing.Type & {
    readonly revision?: number
  }
): Operation.Range => ({ _tag: "Range", ...bounds, limit, reverse, details })

export const fromPage = ({ count, kvs, more, revision }: Operation.RangeResult) => ({
  revision,
  kvs: kvs.map(fromKeyValue),
  more,
  ...count !== undefined && { count }
})

type Put = Extract<Operation.Step, { readonly _tag: "Put" }>

export const putOf = Effect.fnUntraced(
  function*(key: Uint8Array, json: typeof KeyApi.Content.Type): Effect.fn.Return<Put, Status.Status> {
    const ttl = json.ttl === undefined ? undefined : Math.ceil(millisOf(json.ttl) / 1000)
    if (ttl === 0) return yield* refuse("ttl is 0: leave it out to keep the key")
    return { _tag: "Put", key, value: yield* required(json, "value"), lease: json.lease, ttl }
  }
)

const conditionOf = Effect.fnUntraced(
  function*(json: typeof KeyApi.Condition.Type): Effect.fn.Return<Operation.Condition, Status.Status> {
    const given = { ...json, value: yield* bytesOf(json, "value") }
    const [target, ...others] = Operation.conditionTargets.filter((each) => given[each] !== undefined)
    if (target === undefined || others.length > 0) {
      return yield* refuse(`a condition has exactly one of these: ${Operation.conditionTargets.join(", ")}`)
    }
    return { ...yield* boundsOf(json), target, relation: json.relation ?? "=", expected: given[target]! }
  }
)

const stepOf = Effect.fnUntraced(function*(json: KeyApi.Step): Effect.fn.Return<Operation.Step, Status.Status> {
  if (Object.keys(json).length !== 1) {
    return yield* refuse("a step has exactly one of these: put, delete, get, grant, revoke, txn")
  }
  const { delete: remove, get, grant, put, revoke, txn } = json
  if (put !== undefined) return { ...yield* putOf(yield* required(put, "key"), put), previous: put.withPrevious }
  if (remove !== undefined) return { _tag: "Delete", ...yield* boundsOf(remove), previous: remove.withPrevious }
  if (get !== undefined) return rangeOf(yield* boundsOf(get), get)
  if (grant !== undefined) return { _tag: "Grant", id: grant.id, ttlMillis: millisOf(grant.ttl) }
  return revoke !== undefined ? { _tag: "Revoke", id: revoke.id } : yield* transactionOf(txn!)
})

export const transactionOf = Effect.fnUntraced(
  function*(json: KeyApi.Transaction): Effect.fn.Return<Operation.Transaction, Status.Status> {
    return {
      _tag: "Transaction",
      conditions: yield* Effect.forEach(json.if ?? [], conditionOf),
      success: yield* Effect.forEach(json.then ?? [], stepOf),
      failure: yield* Effect.forEach(json.else ?? [], stepOf)
    }
  }
)

export const fromOutcome = ({ results, revision, succeeded }: Operation.TransactionResult): KeyApi.Outcome => ({
  revision,
  succeeded,
  results: results.map((result) => {
    switch (result._tag) {
      case "Put":
        return { put: { ...result.previous && { previous: Option.toArray(result.previous).map(fromKeyValue) } } }
      case "Delete":
        return {
          delete: { deleted: result.deleted, ...result.previous && { previous: result.previous.map(fromKeyValue) } }
        }
      case "Range":
        return { get: fromPage(result) }
      case "Grant":
        return { grant: result }
      case "Transaction":
        return { txn: fromOutcome(result) }
    }
  })
})
