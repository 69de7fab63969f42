/** A durable member in a user's program. */
import { Client } from "@dkv/client"
import { Dkv } from "@dkv/member"
import { DkvNode } from "@dkv/member/node"
import { assert, it } from "@effect/vitest"
import { Config, ConfigProvider, Effect, Layer, Option } from "effect"
import * as Fs from "node:fs"
import * as Os from "node:os"
import * as Path from "node:path"
import * as FreePorts from "@dkv/testing/FreePorts"

const temporary = Effect.acquireRelease(
  Effect.sync(() => Fs.mkdtempSync(Path.join(Os.tmpdir(), "dkv-node-"))),
  (path) => Effect.sync(() => Fs.rmSync(path, { recursive: true, force: true }))
)

/** Uses free ports. */
const anywhere = { listenPeerAddress: "127.0.0.1:0", listenClientAddress: "127.0.0.1:0" }

it.live("needs only a name and a directory, and has its data again after a restart", () =>
  Effect.gen(function*() {
    const dataDirectory = Path.join(yield* temporary, "data")
    const member = DkvNode.layer({ name: "a", dataDirectory, ...anywhere })
    const put = Effect.flatMap(Client.Client, (client) => client.put("k", "v"))
    const get = Effect.flatMap(Client.Client, (client) => client.getString("k"))
    yield* Effect.provide(put, Layer.fresh(member))
    assert.deepStrictEqual(yield* Effect.provide(get, Layer.fresh(member)), Option.some("v"))
  }).pipe(Effect.scoped), 60_000)

it.live("layerConfig reads the variables of dkv, or those that a program chooses", () =>
  Effect.gen(function*() {
    const directory = yield* temporary
    const named = <E>(layer: Layer.Layer<Dkv.Services, E>, env: Record<string, string>) =>
      Effect.map(Dkv.Dkv, ({ name }) => name).pipe(
        Effect.provide(layer),
        Effect.provideService(ConfigProvider.ConfigProvider, ConfigProvider.fromEnv({ env }))
      )
    const [peer, client] = yield* FreePorts.take(2)
    const ofDkv = named(DkvNode.layerConfig(), {
      DKV_NAME: "first",
      DKV_DATA_DIR: Path.join(directory, "first"),
      DKV_LISTEN_PEER_ADDRESS: `127.0.0.1:${peer}`,
      DKV_LISTEN_CLIENT_ADDRESS: `127.0.0.1:${client}`
    })
    assert.strictEqual(yield* ofDkv, "first")
    const ofProgram = DkvNode.layerConfig({
      name: Config.String("POD"),
      dataDirectory: Config.String("STATE"),
      listenPeerAddress: Config.succeed(anywhere.listenPeerAddress),
      listenClientAddress: Config.succeed(anywhere.listenClientAddress)
    })
    assert.strictEqual(yield* named(ofProgram, { POD: "second", STATE: Path.join(directory, "second") }), "second")
    const missing = yield* Effect.flip(named(ofProgram, { POD: "third" }))
    assert.strictEqual(missing._tag, "ConfigError")
  }).pipe(Effect.scoped), 60_000)
