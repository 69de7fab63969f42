/** Chooses the room of a group of reads, for all protocols. */
import { type BatchRequest, Limits as WireLimits, type Operation } from "@dkv/protocol"
import type { AnswerQueue } from "./AnswerQueue.ts"
import * as Demand from "./Demand.ts"

export interface Reads {
  readonly ranges: ReadonlyArray<Operation.Range>
  /** The most that its transactions return. */
  readonly answerBytes: number
  readonly effort: BatchRequest.Effort
  readonly kind: Demand.ReadKind
  readonly connection: Demand.Connection | undefined
  /** They have had too little room before. */
  readonly isRepeat: boolean
}

export interface Plan {
  readonly demand: Demand.Demand
  /** With it, the read gets only this room, and a range that does not fit has to come again. */
  readonly littleBytes?: number
}

export const planOf = (
  answers: AnswerQueue,
  { answerBytes, connection, effort, isRepeat, kind, ranges }: Reads
): Plan => {
  const bytes = effort === "key" ? answers.allowance(connection) : Demand.ofReads(ranges, answerBytes)
  const demand = { class: Demand.reads[effort][kind], bytes, connection }
  if (effort === "key") return { demand, littleBytes: bytes }
  return effort === "short" || isRepeat || ranges.length === 0 || answers.mayStart(demand) ? { demand } : {
    demand: { class: Demand.trials[kind], bytes: Demand.trialBytes + WireLimits.valueBytesMax, connection },
    littleBytes: Demand.trialBytes
  }
}

/** Whether a range has to come again. The first one of a read with full room never has to. */
export const cameShort = (
  { littleBytes }: Plan,
  range: Operation.Range,
  result: Operation.Result,
  isFirst: boolean
): boolean =>
  result._tag === "Range"
    ? littleBytes !== undefined && Demand.isCut(range, result)
    : result._tag === "Invalid" && result.reason === "AnswerTooLarge" && (littleBytes !== undefined || !isFirst)
