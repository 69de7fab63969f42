/** The two stores of Effect's cluster, on dkv and on SQLite. */
import { entityOf } from "@dkv/workflows/journal/Format"
import { Client } from "@dkv/client"
import { Context, Effect, Layer } from "effect"
import type { Scope } from "effect"
import {
  MessageStorage,
  Runner,
  RunnerAddress,
  RunnerStorage,
  ShardId,
  ShardingConfig,
  Snowflake,
  SqlMessageStorage,
  SqlRunnerStorage
} from "effect/cluster"
import { Digest } from "effect/crypto"
import { Options, Runtime } from "../../src/internal.ts"
import { member, sqlite, type World } from "./Backends.ts"

export interface Process {
  readonly runner: Runner.Runner
  readonly messages: MessageStorage.MessageStorage["Service"]
  readonly runners: RunnerStorage.RunnerStorage["Service"]
}

/** Makes an empty store, and returns a function that starts a process on it. */
export type Backend = Effect.Effect<
  (port: number) => Effect.Effect<Process, unknown, Scope.Scope>,
  unknown,
  Scope.Scope | World
>

const runnerAt = (port: number): Runner.Runner =>
  Runner.make({ address: RunnerAddress.make("localhost", port), groups: ["default"], weight: 1 })

export const shard = (id: number): ShardId.ShardId => ShardId.make("default", id)

/** dkv learns of a write a moment later, through a watch. */
export const moment: Effect.Effect<void> = Effect.sleep(50)

export const backends: Record<"dkv" | "SQLite", Backend> = {
  dkv: Effect.map(Layer.build(member), (context) =>
    Effect.fnUntraced(function*(port) {
      const options = yield* Effect.fromResult(Options.check({ address: `localhost:${port}` }, true))
      const { messages, runners } = yield* Runtime.makeStores(options, (run) => ({
        ...entityOf(run),
        shardId: shard(1)
      })).pipe(
        Effect.provideService(Client.Client, Context.get(context, Client.Client)),
        Effect.provideServiceEffect(Snowflake.Generator, Snowflake.makeGenerator)
      )
      return { runner: runnerAt(port), messages, runners }
    })),
  SQLite: Effect.map(
    Layer.build(Layer.mergeAll(sqlite, ShardingConfig.layerDefaults, Digest.layerWebCrypto)),
    (context) =>
      Effect.fnUntraced(function*(port) {
        const layer = Layer.fresh(Layer.merge(SqlMessageStorage.layer, SqlRunnerStorage.layer))
        const built = yield* Effect.provide(Layer.build(layer), context)
        return {
          runner: runnerAt(port),
          messages: Context.get(built, MessageStorage.MessageStorage),
          runners: Context.get(built, RunnerStorage.RunnerStorage)
        }
      })
  )
}
