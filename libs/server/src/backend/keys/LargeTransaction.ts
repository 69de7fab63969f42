/**
 * Carries out a transaction whose answer may have any size. The store returns at most 4 MiB. What does not fit is read afterwards,
 * from the revision before the transaction or from its own.
 *
 * That is exact for a step unless the transaction changes its keys both before and after it. For previous keys, the step itself
 * is the change after. If a transaction has such a step and its keys do not fit, it is refused before anything is changed.
 */
import { Bytes, KeyBounds, Limits as WireLimits, Operation } from "@dkv/protocol"
import { Effect, Option } from "effect"
import { type BackendError, refuse } from "../../BackendError.ts"
import { isCut } from "../memory/Demand.ts"
import { at as heldAt, inMemory, type Member, type Piece, type WithPieces } from "./HeldKeys.ts"
import type { KeyCall } from "../groups/KeyCall.ts"

export type StepAnswer =
  | Operation.GrantResult
  | (Operation.PutResult & WithPieces & { readonly sum?: number | undefined })
  | (Operation.DeleteResult & WithPieces)
  | (Omit<Operation.RangeResult, "kvs" | "more"> & WithPieces)
  | Answer

export interface Answer extends Omit<Operation.TransactionResult, "results"> {
  readonly results: ReadonlyArray<StepAnswer>
}

/** A read may come again with more room, because it takes no entry of the log. A change takes at most two. */
export const firstRoomOf = (step: Operation.Step): KeyCall["room"] =>
  Operation.onlyReads(step) ? "little" : "only little"

/** With `wasTooLarge`, the caller has made the first attempt. */
export const run = Effect.fnUntraced(function*(
  transaction: Operation.Transaction,
  member: Member,
  wasTooLarge: boolean
): Effect.fn.Return<Answer, BackendError> {
  const hasData = yield* member.hasData
  const plan = planOf(transaction, [], [], hasData)
  const attempt = (isBare: boolean) => {
    const limit = mayLoseKeys(plan) ? { answerBytesMax: WireLimits.transactionAnswerBytesMax } : {}
    const request = { ...requestOf(plan, isBare), ...limit }
    return Effect.map(member.transact(request, isBare ? "full" : firstRoomOf(request)), (result) => {
      const isChange = hasChanged(result)
      const revisions = { before: result.revision - (isChange ? 1 : 0), after: result.revision }
      const read: Member["held"] = isChange ? (range) => Effect.mapError(member.held(range), afterChange) : member.held
      return answerOf(plan, result, { isBare, revisions, read })
    })
  }
  const bare = () => Effect.catchIf(attempt(true), isTooLarge, () => Effect.fail(hasData ? tooLarge : withoutData))
  return yield* wasTooLarge ? bare() : Effect.catchIf(attempt(false), isTooLarge, bare)
})

/** Any other reason would say that nothing was changed. */
const afterChange = ({ message }: BackendError): BackendError =>
  refuse("Unknown", `the transaction has taken effect, but the keys of its answer could not be read (${message})`)

const isTooLarge = ({ reason }: BackendError): boolean => reason === "AnswerTooLarge"

const tooLarge = refuse(
  "AnswerTooLarge",
  "the transaction returns too many keys that it also changes before and after it reads them; nothing was changed: " +
    "read them first or last, or ask for fewer"
)

const withoutData = refuse(
  "Witness",
  "this member has no data, and the answer is too large to pass on; nothing was changed: use another member"
)

type Single = Exclude<Operation.Step, Operation.Transaction>

interface Planned {
  readonly _tag: "Single"
  readonly step: Single
  /** The state that has the keys of its result: before or after the transaction, or the old one that it names. */
  readonly source: "before" | "after" | "old" | undefined
}

interface Plan {
  readonly _tag: "Plan"
  readonly transaction: Operation.Transaction
  readonly success: ReadonlyArray<Plan | Planned>
  readonly failure: ReadonlyArray<Plan | Planned>
}

type Changes = ReadonlyArray<KeyBounds.Bounds>

/** `earlier` and `later` are the keys that the transactions around this one may change. */
const planOf = (transaction: Operation.Transaction, earlier: Changes, later: Changes, canRead: boolean): Plan => {
  const branch = (steps: ReadonlyArray<Operation.Step>) => {
    const changes = steps.map(changesOf)
    return steps.map((step, at): Plan | Planned => {
      const isLookedAt = canRead && Operation.returnsKeys(step)
      const before = isLookedAt ? earlier.concat(...changes.slice(0, at)) : []
      const after = isLookedAt ? later.concat(...changes.slice(at + 1)) : []
      if (step._tag === "Transaction") return planOf(step, before, after, canRead)
      return { _tag: "Single", step, source: isLookedAt ? sourceOf(step, before, after) : undefined }
    })
  }
  return { _tag: "Plan", transaction, success: branch(transaction.success), failure: branch(transaction.failure) }
}

const sourceOf = (step: Single, earlier: Changes, later: Changes): Planned["source"] => {
  if (step._tag === "Range" && (step.details?.revision ?? 0) > 0) return "old"
  const own = boundsOf(step)
  const isChanged = (changes: Changes): boolean => changes.some((other) => KeyBounds.overlap(own, other))
  return !isChanged(earlier) ? "before" : step._tag === "Range" && !isChanged(later) ? "after" : undefined
}

const changesOf = (step: Operation.Step): Changes =>
  step._tag === "Transaction"
    ? [...step.success, ...step.failure].flatMap(changesOf)
    : step._tag === "Range" || step._tag === "Grant"
    ? []
    : [boundsOf(step)]

/** A lease may have any keys. */
const boundsOf = (step: Single): KeyBounds.Bounds =>
  "key" in step ? { key: step.key, end: "end" in step ? step.end : Bytes.empty } : KeyBounds.ofPrefix(Bytes.empty)

/** Whether the store may cut a range that cannot be read again. It refuses instead of cutting any other result. */
const mayLoseKeys = (part: Plan | Planned): boolean =>
  part._tag === "Plan"
    ? part.success.some(mayLoseKeys) || part.failure.some(mayLoseKeys)
    : part.source === undefined && part.step._tag === "Range" && Operation.returnsKeys(part.step) &&
      (part.step.end.length > 0 || (part.step.details?.revision ?? 0) > 0)

/** Whether the request leaves out the keys of a step. The store cannot tell before its change how large old keys are. */
const isLeftOut = ({ source }: Planned, isBare: boolean): boolean =>
  source === "old" || (isBare && source !== undefined)

/** With `isBare`, it asks for no keys that can be read afterwards. */
const requestOf = ({ failure, success, transaction }: Plan, isBare: boolean): Operation.Transaction => {
  const stepOf = (part: Plan | Planned): Operation.Step => {
    if (part._tag === "Plan") return requestOf(part, isBare)
    const { step } = part
    if (!isLeftOut(part, isBare) || !("key" in step)) return step
    return step._tag === "Range"
      ? { ...step, details: { ...step.details, countOnly: true } }
      : { ...step, previous: false }
  }
  const { conditions } = transaction
  return { _tag: "Transaction", conditions, success: success.map(stepOf), failure: failure.map(stepOf) }
}

const hasChanged = (result: Operation.StepResult): boolean =>
  result._tag === "Transaction"
    ? result.results.some(hasChanged)
    : result._tag === "Put" || (result._tag === "Delete" && result.deleted > 0)

interface Reading {
  readonly isBare: boolean
  readonly revisions: { readonly before: number; readonly after: number }
  readonly read: Member["held"]
}

const answerOf = (plan: Plan, result: Operation.TransactionResult, reading: Reading): Answer => ({
  ...result,
  results: result.results.map((one, at) => {
    const part = (result.succeeded ? plan.success : plan.failure)[at]!
    return one._tag === "Transaction"
      ? answerOf(part as Plan, one, reading)
      : stepAnswerOf(part as Planned, one, reading)
  })
})

const stepAnswerOf = (
  part: Planned,
  result: Exclude<Operation.StepResult, Operation.TransactionResult>,
  reading: Reading
): StepAnswer => {
  const piecesOf = (kvs: Piece["kvs"], more = false, lacksKeys = false) =>
    lacksKeys || isLeftOut(part, reading.isBare) ? readAgain(part, reading) : inMemory(kvs, more)
  switch (result._tag) {
    case "Grant":
      return result
    case "Put": {
      const { previous = Option.none(), ...rest } = result
      return { ...rest, ...piecesOf(Option.toArray(previous)) }
    }
    case "Delete": {
      const { previous = [], ...rest } = result
      return { ...rest, ...piecesOf(previous) }
    }
    case "Range": {
      const range = part.step as Operation.Range
      const { details } = range
      const { count, kvs, more, ...rest } = result
      const isCounted = details?.count === true || details?.countOnly === true
      return {
        ...rest,
        ...isCounted && { count },
        ...piecesOf(kvs, more, part.source !== undefined && isCut(range, result))
      }
    }
  }
}

const readAgain = ({ source, step }: Planned, { read, revisions }: Reading): WithPieces => {
  const range: Operation.Range = step._tag === "Range"
    ? step
    : { _tag: "Range", ...boundsOf(step), limit: 0, reverse: false }
  const revision = source === "before" || source === "after" ? revisions[source] : range.details?.revision
  return heldAt(revision!, range, read)
}
