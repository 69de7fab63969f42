/** One call on keys on its way through `KeyGroups`, and the rule that gives it a group and a cost. */
import { BatchReply, BatchRequest, Operation } from "@dkv/protocol"
import type { Tracer } from "effect"
import type { BackendError } from "../../BackendError.ts"
import * as Limits from "../../Limits.ts"
import * as Demand from "../memory/Demand.ts"
import type { Counter, GroupKind } from "../status/Monitor.ts"

export type Success = Exclude<Operation.Result, Operation.Invalid | Operation.Failed>

/** A call that waits for its result. It gets exactly one of the two, unless it is over. */
export interface Waiter<A = Success> {
  /** Its operation is left out unless it was proposed already. */
  readonly isOver: boolean
  succeed(result: A): void
  fail(error: BackendError): void
}

export interface KeyCall {
  readonly operation: Operation.Operation
  readonly consistency: Operation.Consistency
  readonly user: string | undefined
  readonly needsLogin: boolean
  readonly connection: Demand.Connection | undefined
  readonly waiter: Waiter
  /** Undefined once the call is counted. */
  counter: Counter | undefined
  readonly span: Tracer.Span | undefined
  /**
   * Most answers are far smaller than they could be. So a call gets little room at first, and comes again with full room if that was
   * too little. With `only little`, it fails with `AnswerTooLarge` instead.
   */
  readonly room: "little" | "only little" | "full"
  /** Called with the group of each attempt. */
  readonly joined: ((group: { left(): void }) => void) | undefined
}

export interface Route {
  readonly kind: GroupKind
  /** The same for calls that may share a group. */
  readonly key: string
  readonly class: Demand.Class
  /** Undefined for a change. */
  readonly effort: BatchRequest.Effort | undefined
  /** The most that the result of a transaction can have. */
  readonly answerBytes: number
  /** Its group has calls of one connection only. */
  readonly isApart: boolean
}

/** `sent` is the operation with the limit of this attempt. */
export const routeOf = (call: KeyCall, sent: Operation.Operation): Route => {
  const { connection, consistency, room, user } = call
  const answerBytes = sent._tag === "Transaction" ? BatchReply.answerBound(sent) : 0
  const effort = effortOf(sent, room)
  const kind = effort !== undefined ? "read" : sent._tag === "Transaction" ? "transaction" : "write"
  const of = effort === undefined ? Demand.changes(answerBytes) : Demand.reads[effort][Demand.readKindOf(consistency)]
  // The ranges of a group are read one after the other, and a group waits as a whole. A slow client must delay only itself.
  const isApart = effort === "scan" || (effort === "short" && sent._tag === "Range") ||
    (kind !== "write" && (connection?.unsentBytes ?? 0) >= Limits.answerBytesMax)
  let key: string = kind === "write" ? kind : `${numberOf(of)}`
  // Transactions with a limit pass those that wait for full room.
  if (sent._tag === "Transaction") key += sent.answerBytesMax === undefined ? "t" : "l"
  if (typeof consistency !== "string") key += `s${consistency.maxStalenessMillis}`
  if (call.needsLogin) key += "n"
  if (isApart) key += `c${numberOf(isPiece(sent) ? call : connection ?? call)}${room === "full" ? "f" : ""}`
  return { kind, key: user === undefined ? key : `${key} ${user}`, class: of, effort, answerBytes, isApart }
}

/** A piece of a list in the order of the keys may have any size. */
export const isPiece = (sent: Operation.Operation): boolean =>
  sent._tag === "Range" && "isHeld" in sent && sent.end.length > 0 && (sent.details?.sortBy ?? "key") === "key"

const effortOf = (sent: Operation.Operation, room: KeyCall["room"]): BatchRequest.Effort | undefined => {
  if (sent._tag === "Transaction") return Operation.onlyReads(sent) ? BatchRequest.effortOfTransaction(sent) : undefined
  if (sent._tag !== "Range") return undefined
  const effort = BatchRequest.effortOf(sent)
  return effort === "key" && (room === "full" || sent.details !== undefined) ? "short" : effort
}

const numbers = new WeakMap<object, number>()
let lastNumber = 0

/** Gives each object a number of its own. */
const numberOf = (object: object): number => numbers.get(object) ?? (numbers.set(object, ++lastNumber), lastNumber)

export const waits = ({ waiter }: KeyCall): boolean => !waiter.isOver

export const count = (call: KeyCall, reason: string | undefined): void => {
  call.counter?.end(reason, call.span)
  call.counter = undefined
}

export const fail = (call: KeyCall, error: BackendError): void => {
  count(call, error.reason)
  call.waiter.fail(error)
}
