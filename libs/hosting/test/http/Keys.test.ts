/** The idempotency keys of callers over HTTP, beside those of server code and those of 0.3.0. */
import { Actors } from "@dkv/runtime"
import * as SharedSettings from "@dkv/shards/storage/SharedSettings"
import { Effect, Layer, Option } from "effect"
import { EntityId, Snowflake } from "effect/cluster"
import { expect, it } from "vitest"
import type { Authorize } from "../../src/promise.ts"
import { open } from "../promise/Programs.ts"
import { Cart, Item, Notes, Order, program } from "./Shop.ts"

const guards: ReadonlyArray<[string, Authorize | "public"]> = [
  ["public", "public"],
  ["true", () => true],
  ["a name", () => "ann"]
]

const start = async (authorize: Authorize | "public") => {
  let parts: Actors.Actors["Service"]
  const app = await open({
    ...program,
    expose: [program.expose[0]!, { workflow: Order, events: [Item], ifExists: ["rerun"] }],
    layer: Layer.effectDiscard(Actors.Actors.useSync((given) => parts = given))
  })
  const post = async (path: string, body: unknown, key = "k") => {
    const init = { method: "POST", body: JSON.stringify(body), headers: { "idempotency-key": key } }
    const response = await app.fetch(new Request(`http://localhost/${path}`, init), { authorize })
    return response.status === 200 ? await response.json() : response.status
  }
  /** As the takeover from 0.3.0 does, it writes the settings. All earlier keys then count as keys of that release. */
  const upgrade = () => {
    const { client, layout } = parts.store
    return Effect.runPromise(
      Effect.flatMap(
        client.get(layout.settings),
        (found) => client.put(layout.settings, Option.getOrThrow(found).value)
      )
    )
  }
  /** Writes the settings as 0.4.0 has them now, and as the takeover from it does after `meanwhile`. */
  const upgradeFrom5 = async (meanwhile: () => Promise<void>) => {
    const { client, layout } = parts.store
    const settings = () => Effect.runPromise(Effect.map(client.get(layout.settings), Option.getOrThrow))
    const put = (value: object) => Effect.runPromise(client.put(layout.settings, JSON.stringify(value)))
    await put({ ...Option.getOrThrow(SharedSettings.decode(await settings())), layout: 5 })
    await meanwhile()
    await put(SharedSettings.raised(await settings()))
  }
  const notes = async () => {
    await app.skip("1 second")
    return await Array.fromAsync(app.read(Order, "one", Notes, { follow: false }), ({ value }) => value)
  }
  await app.start(Order, { id: "one", items: 9 })
  /** Server code stores its keys as 0.3.0 has done for a request without `authorize`. */
  const useKey = async (idempotencyKey: string) => {
    await app.call(Cart, "one").echo("private", { idempotencyKey })
    await app.emit(Order, "one", Item, "emitted", { idempotencyKey })
    await app.start(Order, { id: "one", items: 9 }, { event: Item, value: "carried", idempotencyKey })
  }
  /** Stores `add(1)` as 0.3.0 has done for a request without `authorize`. */
  const sendOlder = (delayMillis: number) =>
    Effect.runPromise(parts.commits.attempt((changes) => {
      const { group, id } = parts.sharding.getShardId(EntityId.make("one"), "default")
      const address = { shardId: { group, id }, entityType: "Cart", entityId: "one" }
      const message = { name: "add", input: 1, key: "k" }
      parts.sender.write(changes, {
        address,
        message,
        deliverAt: Number(Snowflake.timestamp(Snowflake.Snowflake(parts.sender.nextId()))) + delayMillis
      })
    }))
  return { app, notes, post, sendOlder, upgrade, upgradeFrom5, useKey }
}

const withEvent = { payload: { id: "one", items: 9 }, value: "cup" }

it.each(guards)("a caller does not share its keys with server code: %s", async (_, authorize) => {
  const { notes, post, upgrade, useKey } = await start(authorize)
  await upgrade()
  await useKey("k")
  for (const _ of ["first", "repeat"]) {
    expect(await post("call/Cart/one/add", 1)).toBe(1)
    expect(await post("emit/Order/one/Item", "tea")).toBe(202)
    expect(await post("start/Order?event=Item", withEvent)).toBe(202)
  }
  expect(await notes()).toEqual(["emitted", "carried", "tea", "cup"])
})

it("a key that server code of 0.4.0 has used refuses no caller, during the upgrade or after it", async () => {
  const { post, upgradeFrom5, useKey } = await start("public")
  await upgradeFrom5(async () => {
    await useKey("k")
    expect(await post("call/Cart/one/add", 1)).toBe(1)
  })
  expect(await post("emit/Order/one/Item", "tea")).toBe(202)
})

it.each(["before", "after"])("a message of 0.3.0 that arrives %s its repeat runs once", async (order) => {
  const { app, post, sendOlder, upgrade } = await start("public")
  await sendOlder(60_000)
  await upgrade()
  if (order === "before") await app.skip("2 minutes")
  expect(await post("call/Cart/one/add", 1)).toBe(order === "before" ? 409 : 1)
  await app.skip("2 minutes")
  expect(await post("call/Cart/one/add", 1, "new")).toBe(2)
})

it.each(guards)("a key of 0.3.0 prevents a repeat until it expires, and shows no result: %s", async (_, authorize) => {
  const { app, notes, post, upgrade, useKey } = await start(authorize)
  await useKey("k")
  await upgrade()
  for (const route of ["call", "send"]) expect(await post(`${route}/Cart/one/add`, 1)).toBe(409)
  expect(await post("emit/Order/one/Item", "tea")).toBe(409)
  expect(await post("start/Order?event=Item", withEvent)).toBe(409)
  expect(await notes()).toEqual(["emitted", "carried"])
  expect(await post("call/Cart/one/add", 1, "new")).toBe(1)
  await app.skip("8 days")
  expect(await post("call/Cart/one/add", 1)).toBe(2)
})
