/** Converts between the JSON of `/v1` and the operations of the store. */
import type { Status } from "@dkv/http2"
import { Bytes, KeyBounds, LeaseId, Limits as WireLimits, Operation } from "@dkv/protocol"
import { Increment } from "@dkv/protocol/internal"
import { Effect, Option } from "effect"
import { isUtf8 } from "node:buffer"
import { invalid } from "../http/Failures.ts"
import * as Limits from "../Limits.ts"
import * as KeyApi from "./KeyApi.ts"
import * as ValidationErrors from "./ValidationErrors.ts"
import { millisOf } from "./Schemas.ts"

type Read<A> = Effect.Effect<A, Status.Status>
type Fields<Name extends string> = { readonly [Field in Name | `${Name}Base64`]?: string }
type Bounds = KeyBounds.Bounds
type Bound = "key" | "prefix" | "from" | "to"

const { isZero, zero } = KeyBounds

const refuse = (message: string): Read<never> => Effect.fail(invalid(message))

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

export const required = <Name extends string>(json: Fields<NoInfer<Name>>, name: Name): Read<Uint8Array> =>
  Effect.flatMap(
    bytesOf(json, name),
    (bytes) => bytes === undefined ? refuse(`the field ${name} is missing`) : Effect.succeed(bytes)
  )

/** Undefined if no bound is given. */
export const boundsFrom = Effect.fnUntraced(function*<R>(
  read: (name: Bound) => Effect.Effect<Uint8Array | undefined, Status.Status, R>
): Effect.fn.Return<Bounds | undefined, Status.Status, R> {
  const [key, prefix, from, to] = yield* Effect.forEach(["key", "prefix", "from", "to"] as const, read)
  const kinds = [key, prefix, from ?? to].filter((each) => each !== undefined).length
  if (kinds === 0) return undefined
  if (kinds > 1) return yield* refuse("give only one of these: a key, a prefix, or from and to")
  if (key !== undefined) return key.length === 0 ? yield* refuse("the key is empty") : { key, end: Bytes.empty }
  if (prefix !== undefined) return KeyBounds.ofPrefix(prefix)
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

const boundsOfDelete = (json: Fields<Bound> & { readonly all?: boolean }): Read<Bounds> =>
  json.all === true
    ? Effect.map(boundsFrom((name) => bytesOf(json, name)), (bounds) => bounds ?? KeyBounds.ofPrefix(Bytes.empty))
    : boundsOf(json)

/** An empty prefix is usually an unset variable. */
export const toDelete = (bounds: Bounds, all: boolean | undefined): Read<Bounds> =>
  KeyBounds.isEverything(bounds) && all !== true
    ? refuse("this would delete every key: give a prefix, from and to, or all=true")
    : Effect.succeed(bounds)

export const fromBounds = ({ end, key }: Bounds): Fields<Bound> => {
  if (end.length === 0) return field("key", key)
  const prefix = isZero(key) && isZero(end) ? Bytes.empty : key
  if (Buffer.compare(KeyBounds.ofPrefix(prefix).end, end) === 0) return field("prefix", prefix)
  return { ...field("from", key), ...!isZero(end) && field("to", end) }
}

export const fromKeyValue = (
  { createRevision, key, lease, modRevision, value, version, wideLease }: Operation.KeyValue
): typeof KeyApi.KeyValue.Type => ({
  ...field("key", key),
  ...field("value", value),
  createRevision,
  modRevision,
  version,
  lease,
  ...wideLease !== undefined && { wideLease: String(wideLease) }
})

/** The schemas have checked the text. */
export const leaseOf = (json: number | string): Operation.LeaseId =>
  typeof json === "number" ? json : LeaseId.parse(json)!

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

export const putOf: (key: Uint8Array, value: Uint8Array, json: typeof KeyApi.Content.Type) => Read<Put> = Effect
  .fnUntraced(
    function*(key, value, json): Effect.fn.Return<Put, Status.Status> {
      // The store checks these too, but cannot name the step.
      if (key.length === 0) return yield* refuse("the key is empty")
      yield* checkSize("key", key, WireLimits.keyBytesMax)
      yield* checkSize("value", value, WireLimits.valueBytesMax)
      yield* checkNoCondition(json)
      const { keepLease, keepValue } = json
      const { lease, ttl } = yield* lifetimeOf(json)
      if (keepLease === true && (lease ?? ttl) !== undefined) {
        return yield* refuse("give only one of lease, ttl and keepLease")
      }
      return { _tag: "Put", key, value, lease, ttl, ...keepLease && { keepLease }, ...keepValue && { keepValue } }
    }
  )

/** The value of a put, which is empty if the key keeps its own. */
export const valueOf = (json: typeof KeyApi.Content.Type): Read<Uint8Array> =>
  json.keepValue !== true
    ? required(json, "value")
    : (json.value ?? json.valueBase64) === undefined
    ? Effect.succeed(Bytes.empty)
    : refuse("give value or keepValue, not both")

export const incrementOf = Effect.fnUntraced(function*(
  { by = 1, keepLease, ...json }: typeof KeyApi.Increment.Type
): Effect.fn.Return<Operation.Step, Status.Status> {
  const { key, lease, ttl } = yield* putOf(yield* required(json, "key"), Bytes.empty, json)
  return Increment.stepOf(key, by, { keepLease, lease, ttl })
})

const checkSize = (name: string, { length }: Uint8Array, max: number): Read<void> =>
  length > max ? refuse(`the ${name} has ${length} bytes, at most ${max} are allowed`) : Effect.void

/** A key as it was read has all three numbers. Fewer of them were meant as a condition. */
const checkNoCondition = (json: typeof KeyApi.Content.Type): Read<void> => {
  const given = (["modRevision", "createRevision", "version", "revision"] as const).find((name) => name in json)
  return given === undefined || ("modRevision" in json && "createRevision" in json && "version" in json)
    ? Effect.void
    : refuse(`the field ${given} is no condition: use If-Match, ?ifRevision or the "if" of a transaction`)
}

const lifetimeOf = (json: typeof KeyApi.Content.Type): Read<Pick<Put, "lease" | "ttl">> => {
  const given = json.lease === undefined ? undefined : leaseOf(json.lease)
  const wide = json.wideLease === undefined ? undefined : leaseOf(json.wideLease)
  // A key with a wide id is read with both fields.
  if (wide !== undefined && given !== undefined && given !== LeaseId.numberOf(wide)) {
    return refuse("lease and wideLease name different leases: leave wideLease out")
  }
  const lease = (wide ?? given) || undefined
  // A key with a time to live is read with a lease of the store's own.
  const isOfTtl = typeof lease === "number" && lease > WireLimits.leaseIdMax
  if (json.ttl === undefined) {
    return isOfTtl
      ? refuse(
        "this lease stands for the ttl of a key, and cannot be given: add a ttl, or set lease to 0 to keep the key. An id of 64 bits must be a string"
      )
      : Effect.succeed({ lease })
  }
  const ttl = Math.ceil(millisOf(json.ttl) / 1000)
  if (ttl === 0) return refuse("ttl is 0: leave it out to keep the key")
  return lease === undefined || isOfTtl
    ? Effect.succeed({ ttl })
    : refuse("a key has a lease or a ttl, but not both: leave one out")
}

export const leaseMillisOf = ({ ttl, ttlMillis }: typeof KeyApi.Grant.Type): Read<number> => {
  if (ttl !== undefined && ttlMillis !== undefined) return refuse("give ttl or ttlMillis, not both")
  const millis = ttl === undefined ? ttlMillis : millisOf(ttl)
  return millis === undefined
    ? refuse("the field ttl is missing")
    : millis === 0
    ? refuse("the time of a lease must be above 0")
    : Effect.succeed(millis)
}

const conditionOf = Effect.fnUntraced(
  function*(json: typeof KeyApi.Condition.Type): Effect.fn.Return<Operation.Condition, Status.Status> {
    const given = {
      ...json,
      lease: json.lease === undefined ? undefined : leaseOf(json.lease),
      value: yield* bytesOf(json, "value")
    }
    const [target, ...others] = Operation.conditionTargets.filter((each) => given[each] !== undefined)
    if (target === undefined || others.length > 0) {
      return yield* refuse(`a condition has exactly one of these: ${Operation.conditionTargets.join(", ")}`)
    }
    return { ...yield* boundsOf(json), target, relation: json.relation ?? "=", expected: given[target]! }
  }
)

const simpleStepOf = Effect.fnUntraced(function*(json: KeyApi.Step): Effect.fn.Return<Operation.Step, Status.Status> {
  if (Object.keys(json).length !== 1) {
    return yield* refuse("a step has exactly one of these: put, increment, delete, get, grant, revoke, txn")
  }
  const { delete: remove, get, grant, increment, put, revoke } = json
  if (put !== undefined) {
    const [key, value] = [yield* required(put, "key"), yield* valueOf(put)]
    return { ...yield* putOf(key, value, put), previous: put.withPrevious }
  }
  if (increment !== undefined) return yield* incrementOf(increment)
  if (remove !== undefined) {
    return {
      _tag: "Delete",
      ...yield* toDelete(yield* boundsOfDelete(remove), remove.all),
      previous: remove.withPrevious
    }
  }
  if (get !== undefined) return rangeOf(yield* boundsOf(get), get)
  if (grant !== undefined) return { _tag: "Grant", id: leaseOf(grant.id), ttlMillis: yield* leaseMillisOf(grant) }
  return { _tag: "Revoke", id: leaseOf(revoke!.id) }
})

const stepOf = (json: KeyApi.Step, path: ValidationErrors.Path): Read<Operation.Step> => {
  const [kind = "put", ...others] = Object.keys(json) as Array<keyof KeyApi.Step>
  return json.txn !== undefined && others.length === 0
    ? transactionOf(json.txn, [...path, "txn"])
    : simpleStepOf(json).pipe(ValidationErrors.at(path, KeyApi.examples.steps[kind]))
}

/** `path` leads to a transaction within another. */
export const transactionOf = Effect.fnUntraced(
  function*(
    json: KeyApi.Transaction,
    path: ValidationErrors.Path = []
  ): Effect.fn.Return<Operation.Transaction, Status.Status> {
    if (path.filter((part) => part === "txn").length >= WireLimits.transactionLevelsMax) {
      return yield* refuse(`the transaction has more than ${WireLimits.transactionLevelsMax} levels: make it flatter`)
    }
    const stepsOf = (list: "then" | "else") =>
      Effect.forEach(json[list] ?? [], (step, at) => stepOf(step, [...path, list, at]))
    return {
      _tag: "Transaction",
      conditions: yield* Effect.forEach(
        json.if ?? [],
        (each, at) => conditionOf(each).pipe(ValidationErrors.at([...path, "if", at], KeyApi.examples.condition))
      ),
      success: yield* stepsOf("then"),
      failure: yield* stepsOf("else")
    }
  }
)

/** `json` is the transaction that has this result. */
export const fromOutcome = (
  json: KeyApi.Transaction,
  { results, revision, succeeded }: Operation.TransactionResult
): KeyApi.Outcome => ({
  revision,
  succeeded,
  results: results.map((result, at) => {
    const step = (succeeded ? json.then : json.else)![at]!
    if (step.increment !== undefined) return { increment: { sum: Increment.sumOf(result)! } }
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
        return { txn: fromOutcome(step.txn!, result) }
    }
  })
})
