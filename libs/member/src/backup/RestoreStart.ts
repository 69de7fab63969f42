/** Makes one cluster of members that were each restored. It asks the listed members, and acts on `RestoreDecision`. */
import { Monotonic } from "@dkv/protocol"
import { MemberStopped } from "@dkv/raft"
import type { RaftNode } from "@dkv/raft"
import type { Control } from "@dkv/transport"
import { Deferred, Effect, Option } from "effect"
import * as Retry from "../control/Retry.ts"
import type { MemberIdentity } from "../identity/MemberIdentity.ts"
import { fresh } from "../identity/MemberRecord.ts"
import type { MemberRecordError, Record, Restored } from "../identity/MemberRecord.ts"
import * as Bootstrap from "../membership/Bootstrap.ts"
import type { Parts } from "../Parts.ts"
import { decide } from "./RestoreDecision.ts"

/**
 * Waits until a restored member may run on its data, or has dropped it and belongs to no cluster. Call this before the
 * data is opened. `ControlHandlers.serve` must be running.
 */
export const settle = Effect.fnUntraced(function*<E, R>(
  self: MemberIdentity,
  parts: Pick<Parts<E, R>, "setAside">
): Effect.fn.Return<void, E | MemberRecordError, R | Control.Control> {
  if (stageOf(self) === "unused" || stageOf(self) === "alone") yield* choose(self)
  if (stageOf(self) !== "dropping") return
  yield* parts.setAside(self.record().memberId)
  // The id can stay, because it has never voted.
  yield* self.update((record) => inStage("joined")({ ...record, ...fresh(record.memberId, record.name, false) }))
})

/** Runs until others have joined a restored member. Fails if it finds the cluster that continues in its place. */
export const watch = Effect.fnUntraced(function*(
  self: MemberIdentity,
  node: RaftNode.RaftNode["Service"]
): Effect.fn.Return<void, MemberRecordError | MemberStopped, Control.Control> {
  if (stageOf(self) !== "alone") return
  yield* Retry.until(Effect.gen(function*() {
    const decision = decide(self.record(), yield* Bootstrap.probeListed(self))
    if ((yield* node.status).configuration.members.length > 1) return true
    return decision._tag === "Conflict" ? yield* new MemberStopped({ message: decision.reason }) : false
  }))
  yield* self.update(inStage("joined"))
})

const stageOf = (self: MemberIdentity) => self.record().restored?.stage

const inStage = (stage: Restored["stage"]) => (record: Record): Record =>
  record.restored === undefined ? record : { ...record, restored: { ...record.restored, stage } }

/**
 * At its first start, a restored member waits this long for listed members that are down. Then it runs without them, and they
 * join it later.
 */
const restoreWaitMillis = 2000

const choose = Effect.fnUntraced(function*(self: MemberIdentity) {
  const reporters = { Wait: yield* Bootstrap.makeReporter, Conflict: Bootstrap.reporter(Effect.logError) }
  const patientUntil = (yield* Monotonic.now) + (stageOf(self) === "unused" ? restoreWaitMillis : 0)
  const names = self.options.initialCluster.map(({ name }) => name)
  const earlier = names.slice(0, Math.max(0, names.indexOf(self.options.name)))
  const conflicting = new Set<string>()
  yield* Retry.until(Effect.gen(function*() {
    const replies = yield* Bootstrap.probeListed(self)
    const decision = decide(self.record(), replies, earlier)
    switch (decision._tag) {
      case "Wait":
      case "Conflict":
        if (decision._tag === "Conflict") conflicting.add(decision.other)
        self.setWaiting(decision.reason)
        return yield* Effect.as(reporters[decision._tag](decision.reason), false)
      case "Join":
        yield* Effect.logInfo(
          `${decision.other} was restored from the same backup, so ${self.options.name} joins it and gets the data ` +
            "from it. The unused copy moves to damaged/, which you can remove"
        )
        return yield* Effect.as(self.update(inStage("dropping")), true)
      case "Run": {
        const silent = replies.filter(({ answer }) => Option.isNone(answer))
        // A conflict does not end because the other member is down for a moment.
        if (silent.some(({ listed }) => conflicting.has(listed.name))) return false
        if (silent.length > 0 && (yield* Monotonic.now) < patientUntil) return false
        yield* Deferred.succeed(self.initialised, yield* self.update(inStage("alone")))
        return true
      }
    }
  }))
})
