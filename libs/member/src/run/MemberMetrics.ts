/** The series that a member has also without raft: while it waits for its cluster, or is fenced. */
import { Metrics } from "@dkv/telemetry"
import { Effect, Option } from "effect"
import type { Scope } from "effect"
import type { MemberIdentity } from "../identity/MemberIdentity.ts"

export const publish = (self: MemberIdentity, version: string): Effect.Effect<void, never, Scope.Scope> =>
  Effect.map(Metrics.publisher, ({ gauge }) => {
    const hasLeader = (): boolean => {
      const node = self.node()
      return node !== undefined && Option.isSome(Effect.runSync(node.status).leader)
    }
    const isFenced = (): boolean => self.fenced() !== undefined
    gauge("etcd_server_version", "The version of dkv, as a label.", () => 1, { server_version: version })
    gauge("etcd_server_has_leader", "1 if this member has a leader.", () => Number(hasLeader()))
    gauge("dkv_member_fenced", "1 while this member is damaged, or waits after its removal.", () => Number(isFenced()))
  })
