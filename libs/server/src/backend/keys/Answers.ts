/**
 * The rule for an answer of any size. The first attempt asks for all of it. If that is too large, no value was read and nothing was
 * changed. The operation is then carried out without its keys, and these are read in pieces (`HeldKeys`).
 */
import { BatchRequest, Operation } from "@dkv/protocol"
import { Effect } from "effect"
import type { Scope } from "effect"
import type { BackendError } from "../../BackendError.ts"
import { isCut } from "../memory/Demand.ts"
import * as HeldKeys from "./HeldKeys.ts"
import type { Waiter } from "../groups/KeyCall.ts"
import * as LargeTransaction from "./LargeTransaction.ts"

export type Asked = Operation.Range | Operation.Change | Operation.Transaction

/** It gets exactly one of its three calls. A small answer mostly comes without a fiber. */
export interface Reply extends Waiter<Operation.StepResult> {
  /** The gateway has to run this effect, and to read the pieces within its scope. */
  inPieces(answer: Effect.Effect<LargeTransaction.StepAnswer, BackendError, Scope.Scope>): void
}

/** The attempt to submit. Undefined if the call needs a fiber from the start: then `reply` has got the effect. */
export const firstAttempt = (asked: Asked, reply: Reply, member: () => HeldKeys.Member): Attempt | undefined =>
  mayBeCut(asked) || isLongRead(asked)
    ? void reply.inPieces(inPieces(asked, member(), false))
    : new Attempt(asked, reply, member)

class Attempt implements Waiter<Operation.StepResult> {
  readonly operation: Asked
  private readonly asked: Asked
  private readonly reply: Reply
  private readonly member: () => HeldKeys.Member

  constructor(asked: Asked, reply: Reply, member: () => HeldKeys.Member) {
    const isOperation = asked._tag === "Range" || asked._tag === "Transaction" || Operation.isPlain(asked)
    this.operation = isOperation ? asked : around(asked)
    this.asked = asked
    this.reply = reply
    this.member = member
  }

  get isOver(): boolean {
    return this.reply.isOver
  }

  succeed(result: Operation.StepResult): void {
    this.reply.succeed(result._tag === "Transaction" && this.operation !== this.asked ? result.results[0]! : result)
  }

  fail(error: BackendError): void {
    if (error.reason === "AnswerTooLarge") this.reply.inPieces(inPieces(this.asked, this.member(), true))
    else this.reply.fail(error)
  }
}

const inPieces = Effect.fnUntraced(
  function*(
    asked: Asked,
    member: HeldKeys.Member,
    wasTooLarge: boolean
  ): Effect.fn.Return<LargeTransaction.StepAnswer, BackendError, Scope.Scope> {
    yield* member.hold(asked)
    if (asked._tag === "Transaction") return yield* LargeTransaction.run(asked, member, wasTooLarge)
    if (asked._tag !== "Range") return (yield* LargeTransaction.run(around(asked), member, wasTooLarge)).results[0]!
    const { kvs, more, ...head } = yield* member.range({ ...asked, isWhole: true })
    return isCut(asked, { kvs, more })
      ? { ...head, ...HeldKeys.at(asked.details?.revision || head.revision, asked, member.held) }
      : { ...head, ...HeldKeys.inMemory(kvs, more) }
  }
)

const around = (step: Operation.Step): Operation.Transaction => ({
  _tag: "Transaction",
  conditions: [],
  success: [step],
  failure: []
})

/** Whether the store might cut its result. It refuses other results that are too large, and then changes nothing. */
const mayBeCut = (step: Operation.Step): boolean =>
  step._tag === "Transaction"
    ? step.success.some(mayBeCut) || step.failure.some(mayBeCut)
    : step._tag === "Range" && Operation.returnsKeys(step) &&
      ((step.end.length > 0 && step.limit !== 1) || (step.details?.revision ?? 0) > 0)

/** It has to stop when its caller leaves. */
const isLongRead = (asked: Asked): boolean =>
  asked._tag === "Range"
    ? asked.end.length > 0
    : asked._tag === "Transaction" && Operation.onlyReads(asked) && BatchRequest.effortOfTransaction(asked) === "scan"
