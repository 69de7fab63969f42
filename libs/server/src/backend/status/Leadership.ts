/**
 * Whether this member leads. Clients get it as a notice, and send their writes to the leader. A server without
 * replication always leads.
 */
import { RaftNode } from "@dkv/raft"
import { Context, Effect, Layer, Option, Stream } from "effect"

/** Emits at once, and again each time the leader changes, even if this member leads neither before nor after. */
export const Leadership = Context.Reference<Stream.Stream<boolean>>("@dkv/server/Leadership", {
  defaultValue: () => Stream.make(true)
})

/** Derives it from the state of raft. */
export const layer: Layer.Layer<never, never, RaftNode.RaftNode> = Layer.effect(
  Leadership,
  Effect.map(RaftNode.RaftNode, (node) =>
    node.leader.pipe(Stream.mapAccum(() => false, (led, leader) => {
      // read the id each time: a rebuilt member has a new one
      const leads = Option.contains(leader, node.id)
      return [leads, led || Option.isSome(leader) ? [leads] : []]
    })))
)
