/** `Kv` over a state machine, and a raft node that commits at once. The test sets its status. */
import { Configuration, RaftNode } from "@dkv/raft"
import { Context, Effect, Layer, Option, Stream } from "effect"
import * as Command from "../src/command/Command.ts"
import { Kv, KvReader } from "../src/index.ts"
import { open } from "./Harness.ts"
import { MapStorage } from "./MapStorage.ts"

export const options = { timeoutMillis: 5000 }

/** The size of a new store is counted. */
export const openMember = Effect.fnUntraced(function*(storage: MapStorage = new MapStorage()) {
  const status = { role: "Leader", level: 3, levelHeldBackBy: [] as Array<string>, configuration: Configuration.empty }
  const machine = yield* open(storage, { level: () => status.level })
  yield* machine.applyBytes([Command.beginCount, Command.encodeEndOfCount(1, 0)])
  const seen = { commands: [] as Array<Uint8Array>, reads: 0 }
  const node = Layer.mock(RaftNode.RaftNode, {
    id: "0000000000000001",
    leader: Stream.concat(Stream.make(Option.some("0000000000000001")), Stream.never),
    status: Effect.sync(() => ({ ...status }) as unknown as RaftNode.Status),
    proposeEach: (commands) =>
      Effect.suspend(() => {
        seen.commands.push(...commands)
        return Effect.orDie(machine.applyBytes(commands))
      }),
    readBarrier: () => Effect.succeed(1),
    configuration: () => Effect.succeed(Configuration.empty)
  })
  const reader = Layer.succeed(KvReader, {
    ...machine.reader,
    read: (...asked) =>
      Effect.suspend(() => {
        seen.reads++
        return machine.reader.read(...asked)
      })
  })
  const context = yield* Layer.build(Layer.provideMerge(Kv.layer, [node, reader]))
  const kv = Context.get(context, Kv.Kv) as Required<Kv.Kv["Service"]>
  return { kv, machine, raft: Context.get(context, RaftNode.RaftNode), seen, status, storage }
})

/** The reason of a refusal, or the tag of another result. */
export const kindOf = (result: boolean | { readonly _tag: string; readonly reason?: string }): boolean | string =>
  typeof result === "boolean" ? result : result.reason ?? result._tag
