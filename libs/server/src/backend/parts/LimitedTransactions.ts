/**
 * Refuses transactions with `answerBytesMax` at once while the cluster is below the level that knows it. The store would wait for
 * that level, although the same transactions work without the limit.
 */
import { Kv } from "@dkv/kv"
import type { Operation } from "@dkv/protocol"
import type { RaftError, RaftNode } from "@dkv/raft"
import { Effect } from "effect"

export type Transact = (
  ...given: Parameters<Required<Kv.Kv["Service"]>["transact"]>
) => Effect.Effect<ReadonlyArray<Operation.Result>, RaftError>

const withoutLimit: Operation.Failed = {
  _tag: "Failed",
  reason: "AnswerTooLarge",
  message:
    "the cluster cannot limit the result of a transaction before its upgrade is complete: send it without the limit"
}

const withOthers: Operation.Failed = {
  _tag: "Failed",
  reason: "Busy",
  message: "other transactions of its group were refused; nothing was changed, try again"
}

const isLimited = ({ answerBytesMax }: Operation.Transaction): boolean => answerBytesMax !== undefined

export const guard = (transact: Transact, node: RaftNode.RaftNode["Service"] | undefined): Transact => {
  let areKnown = false
  const level = node === undefined ? Effect.succeed(0) : Effect.map(node.status, ({ level = 0 }) => level)
  return (all, options) =>
    areKnown || !all.some(isLimited) ? transact(all, options) : Effect.flatMap(level, (level): ReturnType<Transact> => {
      areKnown = level >= Kv.answerLimitsLevel
      return areKnown
        ? transact(all, options)
        : Effect.succeed(all.map((one) => isLimited(one) ? withoutLimit : withOthers))
    })
}
