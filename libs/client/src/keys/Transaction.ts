/**
 * Transactions: several reads and writes in one revision, depending on conditions. Each operation knows the type of its
 * result, and the results have the names that the operations were given.
 *
 * **Example** (Move a value, unless the target exists)
 *
 * ```ts
 * import { Client, Transaction } from "dkv/client"
 * import { Effect } from "effect"
 *
 * const move = Effect.gen(function*() {
 *   const client = yield* Client.Client
 *   const outcome = yield* client.transact({
 *     if: [Transaction.exists("old"), Transaction.isMissing("new")],
 *     then: { moved: Transaction.put("new", "value"), gone: Transaction.remove("old") },
 *     else: { present: Transaction.get("new") }
 *   })
 *   return outcome.succeeded ? outcome.results.gone.deleted : outcome.results.present // a number, or an Option
 * })
 * ```
 */
import { Bytes as WireBytes, LeaseId, Operation } from "@dkv/protocol"
import { Increment } from "@dkv/protocol/internal"
import { Effect, Exit, Option } from "effect"
import type { Duration } from "effect"
import * as Is from "../arguments/Arguments.ts"
import type { CallOptions } from "../arguments/CallOptions.ts"
import { millisOf } from "../arguments/CallOptions.ts"
import { ClientError } from "../ClientError.ts"
import * as KeyText from "../arguments/KeyText.ts"
import * as Put from "./Put.ts"
import type { Bytes, KeyRange, PageOptions, RangeToDelete } from "./Range.ts"
import { boundsOf, boundsToDelete, bytesOf, checkDetails, checkLimit, isCount, operationOf } from "./Range.ts"
import * as SingleKey from "./SingleKey.ts"
import * as TransactionArguments from "./TransactionArguments.ts"

/** A condition on a key, or on every key of a range. */
export interface Condition {
  readonly condition: Effect.Effect<Operation.Condition, ClientError>
}

/** An operation with a result of type `A`. */
export interface Step<out A> {
  readonly operation: Effect.Effect<Operation.Step, ClientError>
  /** None if the result is of another kind. */
  readonly read: (result: Operation.StepResult) => Option.Option<A>
}

/**
 * Operations with names. They are carried out in the order in which they are written. A name must not be a whole
 * number, because JavaScript puts those first, unless the names are 0, 1, 2 and so on.
 */
export type Steps = { readonly [name: string]: Step<unknown> }

export type Results<Of extends Steps> = {
  readonly [Name in keyof Of]: Of[Name] extends Step<infer A> ? A : never
}

export interface Transaction<Then extends Steps, Else extends Steps> {
  /** All have to be met. They are checked before the first change. */
  readonly if?: ReadonlyArray<Condition> | undefined
  /** What is done if they are. Each key may be written once. */
  readonly then?: Then | undefined
  /** What is done if they are not. */
  readonly else?: Else | undefined
}

export type Outcome<Then extends Steps, Else extends Steps> =
  & { readonly revision: number }
  & (
    | { readonly succeeded: true; readonly results: Results<Then> }
    | { readonly succeeded: false; readonly results: Results<Else> }
  )

const invalid = (message: string): Effect.Effect<never, ClientError> =>
  Effect.fail(new ClientError({ reason: "Invalid", message }))

/** With a wrong argument, the transaction that has this condition or operation fails. */
const asCondition = <F extends (...given: never) => Condition>(name: string, parameters: Is.Checks, f: F): F =>
  Is.guard(`Transaction.${name}`, parameters, (error): Condition => ({ condition: Effect.fail(error) }), f)

const asStep = <F extends (...given: never) => Step<unknown>>(name: string, parameters: Is.Checks, f: F): F =>
  Is.guard(
    `Transaction.${name}`,
    parameters,
    (error): Step<never> => ({ operation: Effect.fail(error), read: Option.none }),
    f
  )

const ofKey = { key: Is.key }
const ofComparison = { key: Is.key, relation: Is.oneOf(Operation.relations) }
const ofPut = { key: Is.key, value: Is.value, options: Put.checkOptions }

type Target = Exclude<Operation.ConditionTarget, "value">

const onKey = (
  key: Bytes,
  target: Operation.ConditionTarget,
  relation: Operation.Relation,
  expected: Operation.Condition["expected"]
): Condition => ({
  condition: Effect.succeed({ key: KeyText.briefBytesOf(key), end: WireBytes.empty, target, relation, expected })
})

/** Compares the key's revision, version or lease. A key that does not exist has 0 for each. */
const onNumber = (target: Target) =>
  asCondition(
    target,
    { ...ofComparison, expected: Is.number },
    (key: Bytes, relation: Operation.Relation, expected: number): Condition =>
      isCount(expected)
        ? onKey(key, target, relation, expected)
        : { condition: invalid(`${expected} cannot be compared with: it must be an integer from 0`) }
  )

export const modRevision = onNumber("modRevision")
export const createRevision = onNumber("createRevision")
export const version = onNumber("version")

const onLeaseNumber = onNumber("lease")

/** Compares the id of the key's lease, as a signed integer. A key without a lease has 0. */
export const lease = asCondition(
  "lease",
  { ...ofComparison, expected: Is.leaseId },
  (key: Bytes, relation: Operation.Relation, expected: Operation.LeaseId): Condition =>
    typeof expected === "number"
      ? onLeaseNumber(key, relation, expected)
      : LeaseId.isInt64(expected)
      ? onKey(key, "lease", relation, expected)
      : { condition: Put.invalidLease(expected) }
)

/** Compares the value byte by byte. A key that does not exist meets no such condition. */
export const value = asCondition(
  "value",
  { ...ofComparison, expected: Is.value },
  (key: Bytes, relation: Operation.Relation, expected: Bytes): Condition =>
    onKey(key, "value", relation, bytesOf(expected))
)

export const exists = asCondition("exists", ofKey, (key: Bytes): Condition => onKey(key, "version", ">", 0))

export const isMissing = asCondition("isMissing", ofKey, (key: Bytes): Condition => onKey(key, "version", "=", 0))

/** The same condition on every key of a range. A range without keys is like a key that does not exist. */
export const every = asCondition(
  "every",
  { range: Is.range, condition: TransactionArguments.condition },
  (range: KeyRange, { condition }: Condition): Condition => ({
    condition: Effect.flatMapEager(
      condition,
      (one) => Effect.mapEager(boundsOf(range), (bounds) => ({ ...one, ...bounds }))
    )
  })
)

const step = <Tag extends Operation.StepResult["_tag"], A>(
  tag: Tag,
  operation: Step<A>["operation"],
  read: (result: Extract<Operation.StepResult, { readonly _tag: Tag }>) => A
): Step<A> => ({
  operation,
  read: (result) => isOf(result, tag) ? Option.some(read(result)) : Option.none()
})

const isOf = <Tag extends Operation.StepResult["_tag"]>(
  result: Operation.StepResult,
  tag: Tag
): result is Extract<Operation.StepResult, { readonly _tag: Tag }> => result._tag === tag

export type Lasting = Put.Lasting

/** Creates or overwrites a key. */
export const put = asStep(
  "put",
  ofPut,
  (key: Bytes, value: Bytes, options: Put.Options = {}): Step<void> =>
    step("Put", Put.make(key, value, options), () => {})
)

/** Creates or overwrites a key, and returns what was there before. */
export const replace = asStep(
  "replace",
  ofPut,
  (key: Bytes, value: Bytes, options: Put.Options = {}): Step<Option.Option<Operation.KeyValue>> =>
    step(
      "Put",
      Effect.map(Put.make(key, value, options), (put) => ({ ...put, previous: true })),
      ({ previous = Option.none() }) => previous
    )
)

/** Adds to a counter, as `increment` of the client does, and returns the sum. */
export const increment = asStep(
  "increment",
  { key: Is.key, by: Is.optional(Is.number), options: Put.checkOptions },
  (key: Bytes, by: number = 1, options: Put.Counting = {}): Step<number> => ({
    operation: Put.increment(key, by, options),
    read: (result) => Option.fromUndefinedOr(Increment.sumOf(result))
  })
)

/** Begins a lease. Returns its time in milliseconds, which is at least 2 seconds. */
export const grant = asStep(
  "grant",
  { id: Is.leaseId, ttl: Is.time },
  (id: Operation.LeaseId, ttl: Duration.Input): Step<number> => {
    const ttlMillis = Math.ceil(millisOf(ttl))
    return step(
      "Grant",
      !LeaseId.isValid(id)
        ? Put.invalidLease(id)
        : isCount(ttlMillis) && ttlMillis > 0
        ? Effect.succeed({ _tag: "Grant", id, ttlMillis })
        : invalid("the time of a lease must be above 0, and at most 9 000 000 000 s: write for example \"30 seconds\""),
      ({ ttlMillis }) => ttlMillis
    )
  }
)

/** Ends a lease, and deletes its keys. */
export const revoke = asStep("revoke", { id: Is.leaseId }, (id: Operation.LeaseId): Step<Removed> =>
  step(
    "Delete",
    LeaseId.isValid(id) ? Effect.succeed({ _tag: "Revoke", id }) : Put.invalidLease(id),
    ({ deleted }) => ({ deleted })
  ))

export interface Removed {
  readonly deleted: number
}

/** Deletes a key. */
export const remove = asStep("remove", ofKey, (key: Bytes): Step<Removed> =>
  step(
    "Delete",
    Effect.succeed({ _tag: "Delete", key: KeyText.briefBytesOf(key), end: WireBytes.empty }),
    ({ deleted }) => ({ deleted })
  ))

/** Deletes a range of keys. */
export const removeRange = asStep(
  "removeRange",
  { range: Is.rangeToDelete },
  (range: RangeToDelete): Step<Removed> =>
    step(
      "Delete",
      Effect.mapEager(boundsToDelete(range), (bounds) => ({ _tag: "Delete", ...bounds })),
      ({ deleted }) => ({ deleted })
    )
)

/** Deletes a range of keys, and returns them. */
export const take = asStep(
  "take",
  { range: Is.rangeToDelete },
  (range: RangeToDelete): Step<ReadonlyArray<Operation.KeyValue>> =>
    step(
      "Delete",
      Effect.mapEager(boundsToDelete(range), (bounds) => ({ _tag: "Delete", ...bounds, previous: true })),
      ({ previous = [] }) => previous
    )
)

/** Reads a key, with the writes before it in the transaction. */
export const get = asStep(
  "get",
  ofKey,
  (key: Bytes): Step<Option.Option<Operation.KeyValue>> => ({
    operation: Effect.succeed(SingleKey.read(key)),
    read: readKey
  })
)

/** Reads a key as it was at a revision. If that is gone, the transaction fails with the detail `Compacted`. */
export const getAt = asStep(
  "getAt",
  { key: Is.key, revision: Is.number },
  (key: Bytes, revision: number): Step<Option.Option<Operation.KeyValue>> => ({
    operation: Effect.as(checkDetails({ revision }), SingleKey.read(key, revision)),
    read: readKey
  })
)

const readKey: Step<Option.Option<Operation.KeyValue>>["read"] = (result) =>
  result._tag === "Range" && !SingleKey.isCut(result) ? Option.some(Option.fromNullishOr(result.kvs[0])) : Option.none()

/** Reads the first keys of a range, as `page` of the client does. */
export const page = asStep(
  "page",
  { range: Is.range },
  (range: Omit<PageOptions, keyof CallOptions>): Step<Operation.RangeResult> =>
    step(
      "Range",
      Effect.andThen(
        checkLimit(range.limit ?? 0),
        Effect.mapEager(boundsOf(range), (bounds) => operationOf(range, bounds, range.limit ?? 0))
      ).pipe(Effect.tap(({ details = {} }) => checkDetails(details))),
      (result) => result
    )
)

export const count = asStep(
  "count",
  { range: Is.optional(Is.range) },
  (range: KeyRange & Pick<PageOptions, "revision"> = {}): Step<number> =>
    step(
      "Range",
      Effect.flatMapEager(
        checkDetails({ revision: range.revision }),
        () =>
          Effect.mapEager(
            boundsOf(range),
            (bounds) => operationOf({ countOnly: true, revision: range.revision }, bounds, 0)
          )
      ),
      ({ count = 0 }) => count
    )
)

/** A transaction within the transaction. Its conditions are checked together with those of the outer one. */
export const nested = asStep(
  "nested",
  { transaction: TransactionArguments.transaction },
  <Then extends Steps, Else extends Steps>(
    transaction: Transaction<Then, Else>
  ): Step<Outcome<Then, Else>> => ({
    operation: encode(transaction),
    read: (result) => result._tag === "Transaction" ? decode(transaction, result) : Option.none()
  })
)

const operationsOf = (steps: Steps): Effect.Effect<ReadonlyArray<Operation.Step>, ClientError> => {
  const names = Object.keys(steps)
  const misplaced = names.find((name) => /^\d+$/.test(name) && String(Number(name)) === name)
  return misplaced === undefined || names.every((name, position) => name === String(position))
    ? allEager(Object.values(steps).map(({ operation }) => operation))
    : invalid(`an operation is called ${misplaced}, and JavaScript puts whole numbers first: give it another name`)
}

/** The transaction in the form of the client protocol. */
export const encode = (
  { else: otherwise = {}, if: conditions = [], then = {} }: Transaction<Steps, Steps>
): Effect.Effect<Operation.Transaction, ClientError> => {
  const steps = allEager([operationsOf(then), operationsOf(otherwise)])
  const checked = allEager(conditions.map(({ condition }) => condition))
  return Effect.flatMapEager(
    checked,
    (conditions) =>
      Effect.mapEager(steps, ([success, failure]) => ({
        _tag: "Transaction",
        conditions,
        success: success!,
        failure: failure!
      }))
  )
}

/** The results with their names. None if one is of another kind than its operation. */
export const decode = <Then extends Steps, Else extends Steps>(
  transaction: Transaction<Then, Else>,
  { results, revision, succeeded }: Operation.TransactionResult
): Option.Option<Outcome<Then, Else>> => {
  const steps: Steps = (succeeded ? transaction.then : transaction.else) ?? {}
  const names = Object.keys(steps)
  if (names.length !== results.length) return Option.none()
  // A copy has all names already, even `__proto__`, and is quicker to fill than a new object.
  const named: Record<string, unknown> = { ...steps }
  for (let position = 0; position < names.length; position++) {
    const name = names[position]!
    const result = steps[name]!.read(results[position]!)
    if (Option.isNone(result)) return Option.none()
    named[name] = result.value
  }
  // The names and results are those of the steps.
  return Option.some({ revision, succeeded, results: named } as Outcome<Then, Else>)
}

/** `Effect.all` without a fiber if all values are known. A fiber would take more time than the rest of a call. */
const allEager = <A, E>(effects: ReadonlyArray<Effect.Effect<A, E>>): Effect.Effect<ReadonlyArray<A>, E> => {
  const values: Array<A> = []
  for (const effect of effects) {
    if (!Exit.isExit(effect) || !Exit.isSuccess(effect)) return Effect.all(effects)
    values.push(effect.value as A)
  }
  return Effect.succeed(values)
}
