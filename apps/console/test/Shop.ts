/** What the tests and the screenshots show: keys, locks, users, signed values, and an application of actors. */
import { Actor, Actors } from "@dkv/actors"
import { Client } from "@dkv/client"
import { Entity, type GossipClient } from "@dkv/gossip/client"
import * as FreePorts from "@dkv/testing/FreePorts"
import { Effect, Layer, Logger, Schema } from "effect"
import { Rpc } from "effect/rpc"
import { Activity, DurableClock, DurableDeferred, Workflow } from "effect/workflow"

/** `line` is the method and the path. */
export type Rest = (line: string, json?: unknown) => Promise<any>

export const settings = { currency: "EUR", retries: 3, payment: { provider: "sandbox", timeoutMillis: 2500 } }

export const fill = async (rest: Rest): Promise<void> => {
  const put = (key: string, value: string, more = {}) => rest(`PUT /v1/kv/${key}`, { value, ...more })
  for (const retries of [1, 2, 3]) await put("config/checkout", JSON.stringify({ ...settings, retries }))
  for (const name of ["banner", "features/search", "features/wishlist", "limits", "log-level"]) {
    await put(`config/${name}`, "on")
  }
  for (const id of [1, 2, 3]) {
    await rest("POST /v1/leases", { id, ttl: `${id}h` })
    await put(`services/web/web-${id}`, `10.0.0.${id}:8080`, { lease: id })
    await rest("POST /v1/locks/scheduler", { lease: id, value: `web-${id}`, wait: "0s" }).catch((error) => {
      if (!String(error).includes("keeps its place")) throw error
    })
  }
  await rest("POST /v1/locks/jobs/backup", { lease: 2 })
  for (const name of ["root", "reader"]) await rest("POST /v1/users", { name, password: `${name}-secret` })
  await rest("POST /v1/roles", { name: "config" })
  await rest("POST /v1/roles/config/grant", { kind: "read", prefix: "config/" })
  await rest("PUT /v1/users/reader/roles/config")
  await rest("PUT /v1/users/root/roles/root")
}

export const sign = Effect.fnUntraced(function*(tree: GossipClient.GossipClient["Service"], root: Entity.Entity) {
  const [team, service] = [Entity.generate(), Entity.generate()]
  yield* tree.grant(root, { holder: team.publicKey, pattern: "/shop/**", mayPassOn: true })
  yield* tree.grant(team, { holder: service.publicKey, pattern: "/shop/prices/*", lifetime: "30 days" })
  yield* tree.set(service, "/shop/prices/tea", `{"cents":350}`)
  yield* tree.set(team, "/shop/open", "yes")
})

const Stock = Actor.make("Stock", {
  state: Schema.Struct({ count: Schema.Int }),
  initial: { count: 0 },
  calls: [Rpc.make("Add", { payload: { count: Schema.Int } }), Rpc.make("Recount")]
})

const Order = Workflow.make("Order", { payload: { item: Schema.String }, idempotencyKey: ({ item }) => item })

/** Starts two runners. The first `Recount` dies, and the order of coffee waits for ever. */
export const run = Effect.fnUntraced(function*(endpoints: ReadonlyArray<string>) {
  let recounts = 0
  const program = Layer.merge(
    Stock.toLayer((self) => ({
      Add: ({ count }) => self.set({ count: self.state.count + count }),
      Recount: () => recounts++ === 0 ? Effect.die(new Error("the scanner does not answer")) : self.set({ count: 99 })
    }), { attempts: 1 }),
    Order.toLayer(Effect.fnUntraced(function*({ item }) {
      yield* Activity.make({ name: "pay", success: Schema.String, execute: Effect.delay(Effect.succeed("paid"), 200) })
      yield* DurableClock.sleep({ name: "packing", duration: 500, inMemoryThreshold: 0 })
      if (item === "coffee") yield* DurableDeferred.await(DurableDeferred.make("approval"))
      yield* Activity.make({ name: "ship", execute: Effect.sleep(300) })
    }))
  )
  const login = { user: "root", password: "root-secret" }
  const [context] = yield* Effect.forEach(yield* FreePorts.take(2), (port) =>
    program.pipe(
      Layer.provideMerge(Actors.layer({ address: `127.0.0.1:${port}`, prefix: "shop/", leaseTtl: "1 minute" })),
      Layer.provide([Client.layer({ endpoints, login, timeout: "30 seconds" }), Logger.layer([])]),
      Layer.fresh,
      Layer.build
    ), { concurrency: 2 })
  yield* Effect.gen(function*() {
    for (const id of ["tea", "coffee"]) yield* Stock.call(id).Add({ count: 12 })
    yield* Stock.send("tea").Add({ count: 50 }, { delay: "2 days" })
    yield* Stock.send("tea").Recount()
    yield* Order.execute({ item: "coffee" }, { discard: true })
    yield* Order.execute({ item: "tea" })
  }).pipe(Effect.provideContext(context!))
})
