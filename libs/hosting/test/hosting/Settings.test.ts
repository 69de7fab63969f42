import { assert, expect, it } from "@effect/vitest"
import { ConfigProvider, Effect, Layer } from "effect"
import { Actors } from "../../src/index.ts"
import * as MemberDefaults from "../../src/member/MemberDefaults.ts"

type Variables = Record<string, string>

const withVariables = (env: Variables) =>
  Effect.provideService(ConfigProvider.ConfigProvider, ConfigProvider.fromEnv({ env }))

const dataDirectory = "/dev/null/data"

it.effect.each<[unknown, Variables, RegExp]>([
  [{}, {}, /^actors need a store: give dataDirectory/],
  [{ endpoints: [] }, { DKV_DATA_DIR: " " }, /^actors need a store/],
  ["data", {}, /^options is a string, but must be an object/],
  [{ dataDir: "data" }, {}, /unknown field "dataDir". These are known: dataDirectory/],
  [{ dataDirectory, retention: { workflow: "1 day" } }, {}, /^retention has the unknown field "workflow"/],
  [{ dataDirectory: "" }, {}, /^dataDirectory must be a path/],
  [{ dataDirectory, port: 0 }, {}, /^port "0" is no port/],
  [{ dataDirectory, onBackup: "s3://bucket" }, {}, /^onBackup must be a function/],
  [{ dataDirectory }, { DKV_ACTORS_TLS: "true" }, /^DKV_ACTORS_TLS "true" is not known: write require/],
  [{ dataDirectory }, { DKV_ACTORS_TLS: "require" }, /^DKV_ACTORS_TLS needs .* set DKV_CERTS_DIR/],
  [{ endpoints: "localhost:1" }, { DKV_ACTORS_TLS: "require" }, /this runner has none: set DKV_ACTORS_CA_FILE/],
  [{ endpoints: "localhost:1", onBackup: () => {} }, {}, /^onBackup has no effect here/],
  [{ endpoints: "localhost:1" }, { DKV_BACKUP_INTERVAL: "1h" }, /^DKV_BACKUP_INTERVAL has no effect here/],
  [{ endpoints: 3000 }, {}, /^endpoints must be a list/],
  [{ dataDirectory, endpoints: "localhost:1" }, {}, /both dataDirectory and endpoints/],
  [{ dataDirectory }, { DKV_INITIAL_CLUSTER: "a=localhost:1" }, /^DKV_NAME is missing: .* for example DKV_NAME=dkv-0$/],
  [{ dataDirectory }, { DKV_ACTORS_LEASE_TTL: "soon" }, /^leaseTtl "soon" is no time/]
])("layerDurable refuses the mistake %#", ([options, variables, message]) =>
  Effect.gen(function*() {
    const error = yield* Effect.flip(Layer.build(Actors.layerDurable(options as Actors.DurableOptions)))
    assert.match(error.message, message)
  }).pipe(withVariables(variables)))

it.effect.each<[string, Variables]>([
  ["localhost:2380", {}],
  ["localhost:7000", { DKV_LISTEN_PEER_ADDRESS: "7000" }],
  ["localhost:2382", { DKV_NAME: "b", DKV_INITIAL_CLUSTER: "a=localhost:2381,b=localhost:2382" }],
  ["localhost:2380", { DKV_NAME: "b", DKV_JOIN: "localhost:2381" }],
  [":2390", { DKV_NAME: "b", DKV_INITIAL_CLUSTER: "a=one,b=two:2390" }]
])(
  "the member has one port, on loopback unless its peers are elsewhere: case %#",
  ([address, variables]) =>
    Effect.gen(function*() {
      const settings = yield* MemberDefaults.read({ dataDirectory, port: undefined })
      expect(settings).toMatchObject({ listenPeerAddress: address, listenClientAddress: address })
    }).pipe(withVariables(variables))
)

it("a message names variables, except in a command", () => {
  assert.strictEqual(MemberDefaults.withoutFlags("/var/lib/dkv needs --name"), "/var/lib/dkv needs DKV_NAME")
  assert.strictEqual(
    MemberDefaults.withoutFlags("set --name, or run dkv recover --name a"),
    "set DKV_NAME, or run dkv recover --name a"
  )
  assert.strictEqual(
    MemberDefaults.withoutFlags("run `dkvctl cert create --dir a`, and give them with --certs-dir"),
    "run `dkvctl cert create --dir a`, and give them with DKV_CERTS_DIR"
  )
})

it.effect.each<[number, number]>([[256, 256], [512, 256], [2048, 1792]])(
  "the member leaves a part of the memory to the program: case %#",
  ([whole, own]) =>
    Effect.gen(function*() {
      const { memoryBytes } = yield* MemberDefaults.read({ dataDirectory, port: undefined })
      assert.strictEqual(memoryBytes, own * 2 ** 20)
    }).pipe(withVariables({ DKV_MEMORY: `${whole}MiB` }))
)
