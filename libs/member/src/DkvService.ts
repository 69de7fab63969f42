/** The service of a running member. A program whose member runs beside it needs this, and not the code of the member. */
import type { MemberStopped, RaftNode } from "@dkv/raft"
import { Context, type Effect, type Option } from "effect"

export class Dkv extends Context.Service<Dkv, {
  readonly name: string
  /** 16 hex digits. Changes when the member is rebuilt. */
  readonly memberId: string
  readonly clusterId: string
  /** Whether this start has founded the cluster, whose store was empty then. */
  readonly hasFounded: boolean
  readonly status: Effect.Effect<RaftNode.Status>
  /**
   * The reason why the member is fenced: its data is damaged, and it is being rebuilt or waits for that. A fenced
   * member runs, but does not take part in the cluster.
   */
  readonly fenced: Effect.Effect<Option.Option<string>>
  /**
   * Never succeeds. Fails when the member has to stop: its disk failed, an invariant broke, or it was removed from the
   * cluster.
   */
  readonly stopped: Effect.Effect<never, MemberStopped>
}>()("@dkv/member/Dkv") {}
