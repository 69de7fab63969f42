/** A backend over a store that the test controls. */
import { Kv } from "@dkv/kv"
import { RaftNode } from "@dkv/raft"
import { Context, Effect, Layer } from "effect"
import * as Backend from "../src/backend/Backend.ts"
import type * as Demand from "../src/backend/memory/Demand.ts"
import type { MemoryBudget } from "../src/backend/memory/MemoryBudget.ts"
import { Gateways } from "../src/Gateways.ts"

/** Reads and writes that the test does not give get no answer. */
export const backendOver = Effect.fnUntraced(
  function*(kv: Partial<Kv.Kv["Service"]>, node?: RaftNode.RaftNode["Service"]) {
    const raft = node === undefined ? Layer.empty : Layer.succeed(RaftNode.RaftNode, node)
    const store = Layer.succeed(Kv.Kv, { write: () => Effect.never, read: () => Effect.never, ...kv })
    return Context.get(
      yield* Layer.build(Layer.provide(Backend.layerOfGateway, [store, raft, Gateways.layer])),
      Backend.Backend
    )
  }
)

/** Lets a class take all its room, until the returned fiber is interrupted. */
export const occupy = ({ answers }: MemoryBudget, of: Demand.Class) =>
  Effect.forkChild(
    answers.admit({ class: of, bytes: of.ownBytesMax ?? of.bytesMax, connection: undefined }, 0, () => Effect.never),
    { startImmediately: true }
  )
