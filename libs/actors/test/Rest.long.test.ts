/** `/v1/actors` of an embedded member. The tests of the console use the other routes. */
import { Client } from "@dkv/client"
import { DkvNode } from "@dkv/member/node"
import { webOf } from "@dkv/testing/Web"
import * as FreePorts from "@dkv/testing/FreePorts"
import * as NodeFileSystem from "@effect/platform-node/NodeFileSystem"
import { assert, expect, it } from "@effect/vitest"
import { Context, Effect, FileSystem, Layer, Logger } from "effect"
import { Actors } from "../src/index.ts"

it.live.each([{ name: "layer", layer: DkvNode.layer }, { name: "layerWorker", layer: DkvNode.layerWorker }])(
  "DkvNode.$name finds and shows the applications that a user may read",
  ({ layer }) =>
    Effect.gen(function*() {
      const dataDirectory = yield* (yield* FileSystem.FileSystem).makeTempDirectoryScoped()
      const address = `127.0.0.1:${yield* FreePorts.one}`
      const member: Layer.Layer<Client.Client, unknown> = layer({
        name: "dkv-0",
        dataDirectory,
        listenPeerAddress: "127.0.0.1:0",
        listenClientAddress: address
      })
      const client = Context.get(yield* Layer.build(Layer.provide(member, Actors.layerRest)), Client.Client)
      for (const prefix of ["apps/shop/", "other/"]) {
        yield* Layer.build(Layer.provide(Actors.layerCaller({ prefix }), Layer.succeed(Client.Client, client)))
        yield* client.put(`${prefix}state/Account/a%2Fb`, `{"version":1,"state":7}`)
      }
      yield* client.put("apps/settings", "no application")
      const { ask, ok, status } = yield* webOf(address)
      const as = (user: string) => ({ authorization: `Basic ${btoa(`${user}:secret`)}` })
      yield* Effect.promise(async () => {
        assert.deepStrictEqual(await ok("GET /v1/actors"), { prefixes: ["apps/shop/", "other/"] })
        assert.match((await ask("GET /v1/actors/state?type=Account")).json.message, /the parameter id is missing/)
        for (const list of ["blocked", "slow"]) {
          assert.deepStrictEqual(await ok(`GET /v1/actors/${list}?prefix=other/`), { items: [] })
        }
        assert.deepStrictEqual(await ok("POST /v1/actors/retry-failed", { prefix: "other/" }), { messages: 0 })
        assert.strictEqual(
          await status("POST /v1/actors/cancel", { prefix: "other/", type: "Account", id: "a/b", message: "1" }),
          404
        )
        await ok("POST /v1/roles", { name: "ann" })
        await ok("POST /v1/roles/ann/grant", { kind: "read", prefix: "apps/shop/" })
        for (const name of ["root", "ann"]) {
          await ok("POST /v1/users", { name, password: "secret" })
          await ok(`PUT /v1/users/${name}/roles/${name}`)
        }
        await ok("PATCH /v1/access", { enabled: true }, as("root"))

        const state = "GET /v1/actors/state?type=Account&id=a/b&prefix="
        assert.deepStrictEqual(await ok("GET /v1/actors", undefined, as("ann")), { prefixes: ["apps/shop/"] })
        expect(await ok(`${state}apps/shop/`, undefined, as("ann"))).toMatchObject({ id: "a/b", state: 7 })
        assert.strictEqual(await status(`${state}other/`, undefined, as("ann")), 403)
        assert.strictEqual(await status(`${state}other/`), 401)
        assert.strictEqual(
          await status(`${state}other/`, undefined, { authorization: `Basic ${btoa("root:wrong")}` }),
          401
        )
        assert.strictEqual(await status(`${state}none/`, undefined, as("root")), 404)
      })
    }).pipe(Effect.scoped, Effect.provide([NodeFileSystem.layer, Logger.layer([])]))
)
