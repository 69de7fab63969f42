/** Notifies the other founders of a cluster that it exists. */
import { Configuration } from "@dkv/raft"
import type { Control } from "@dkv/transport"
import { Effect, Option } from "effect"
import * as ControlMessage from "../control/ControlMessage.ts"
import * as Limits from "../Limits.ts"
import * as Peers from "../control/Peers.ts"
import * as Retry from "../control/Retry.ts"
import type { MemberIdentity } from "../identity/MemberIdentity.ts"

/**
 * Notifies each founder until it has confirmed. Every founder does this after every start, because the one that founded
 * the cluster may have crashed before it notified all. A founder that knows already just confirms. Founders that were
 * replaced or removed since are left out.
 */
export const send = Effect.fnUntraced(function*(self: MemberIdentity): Effect.fn.Return<void, never, Control.Control> {
  const { clusterId, founding, memberId } = self.record()
  if (Option.isNone(clusterId) || Option.isNone(founding)) return
  const request = { version: ControlMessage.version, clusterId: clusterId.value, configuration: founding.value }
  yield* Effect.forEach(
    founding.value.members.filter((member) => member.id !== memberId),
    (member) =>
      Retry.until(Effect.gen(function*() {
        if (yield* hasGone(self, member.id)) return true
        const answer = yield* Effect.option(
          Peers.ask(self.addresses.addressOf(member.id) ?? member.peerAddress, {
            _tag: "Found",
            memberId: member.id,
            ...request
          }, Limits.probeTimeoutMillis)
        )
        if (Option.isNone(answer)) return false
        if (answer.value._tag === "Refused" && answer.value.reason !== "NotReady") {
          yield* Effect.logWarning(`${member.name} does not take part in the founding: ${answer.value.message}`)
          return true
        }
        return answer.value._tag === "Accepted"
      })),
    { concurrency: "unbounded", discard: true }
  )
})

const hasGone = Effect.fnUntraced(function*(self: MemberIdentity, id: string) {
  const node = self.node()
  if (node === undefined) return false
  const { configuration } = yield* node.status
  return configuration.members.length > 0 && Configuration.find(configuration, id) === undefined
})
