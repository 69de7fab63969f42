/** The fields of a state across deploys and rollbacks. */
import { Effect, Layer } from "effect"
import { expect, it } from "vitest"
import { z } from "zod"
import { Actors } from "../../src/index.ts"
import { actor } from "../../src/promise.ts"
import { open } from "./Programs.ts"

type State = Record<string, any>

const releaseOf = (initial: State, options: object = {}) =>
  actor("Card", {
    initial,
    ...options,
    calls: {
      get: (self) => self.state,
      replace: (self, next: State) => void (self.state = next),
      merge: (self, some: State) => void Object.assign(self.state, some),
      remove: (self, name: string) => void delete self.state[name]
    }
  })

/** Returns a function that deploys a release, and gives the calls of one actor. */
const deployer = async (...older: Array<State>) => {
  const write = Actors.Actors.use(({ store: { client, layout } }) =>
    Effect.forEach(
      older,
      (state, at) =>
        client.put(layout.state({ entityType: "Card", entityId: String(at) }), JSON.stringify({ version: 1, state }))
    )
  )
  const app = await open({ layer: Layer.effectDiscard(write) })
  return async (initial: State, options?: object, id = "0") => {
    const Card = releaseOf(initial, options)
    await app.deploy({ actors: [Card] })
    return { ...app.call(Card, id), read: () => app.state(Card, id) }
  }
}

it("a new field gets its initial value, in handlers and for readers, also in a nested object", async () => {
  const deploy = await deployer()
  await (await deploy({ score: { visits: 0 } })).replace({ score: { visits: 7 } })
  const card = await deploy({ score: { visits: 0, points: 0 }, seen: new Set([1]) })
  const expected = { score: { visits: 7, points: 0 }, seen: new Set([1]) }
  expect([await card.get(), await card.read()]).toEqual([expected, expected])
})

it("a field that a handler has removed never comes back", async () => {
  const deploy = await deployer()
  await (await deploy({ coupon: "WELCOME", stock: { tea: 3 } })).replace({ stock: {} })
  await (await deploy({ stock: {} })).merge({ count: 1 })
  const card = await deploy({ coupon: "WELCOME", stock: { tea: 3 }, limit: 5 })
  expect(await card.get()).toEqual({ stock: {}, count: 1, limit: 5 })
})

it("a state of 0.3.0 gets only the fields that come after the upgrade", async () => {
  const deploy = await deployer({ spent: 1 }, { spent: 2 })
  const first = await deploy({ spent: 0, coupon: "WELCOME" })
  expect([await first.get(), await first.read()]).toEqual([{ spent: 1 }, { spent: 1 }])
  await first.merge({ spent: 3 })
  const dormant = await deploy({ spent: 0, coupon: "WELCOME", limit: 5 }, {}, "1")
  expect([await dormant.get(), await dormant.read()]).toEqual([{ spent: 2, limit: 5 }, { spent: 2, limit: 5 }])
})

it("a default of the schema comes before initial", async () => {
  const deploy = await deployer()
  await (await deploy({ spent: 0 })).merge({ spent: 1 })
  const state = z.object({ spent: z.number(), plan: z.string().default("old"), limit: z.number() })
  const card = await deploy({ spent: 0, plan: "trial", limit: 5 }, { state })
  expect(await card.get()).toEqual({ spent: 1, plan: "old", limit: 5 })
})

it("a field that may have been renamed does not start from its initial value", async () => {
  const deploy = await deployer()
  await (await deploy({ euros: 0 })).merge({ euros: 7 })
  await expect((await deploy({ cents: 0 })).read()).rejects.toThrow(/has the field euros.*cents.*migrate/)
  const card = await deploy({ cents: 0 }, { version: 2, migrate: ({ euros }: State) => ({ cents: 100 * euros }) })
  expect(await card.get()).toEqual({ cents: 700 })
})

it("a rollback keeps the fields of the newer release, and does not show those that it has dropped", async () => {
  const deploy = await deployer()
  const newer = { count: 0, note: "", address: { city: "", floor: 0 } }
  const full = { count: 0, note: "no nuts", address: { city: "Bern", floor: 3 } }
  await (await deploy(newer)).replace(full)
  const older = await deploy({ count: 0, address: { city: "" } })
  for (const count of [1, 2]) await older.replace({ count, address: { city: "Bern" } })
  expect(await older.read()).toEqual({ count: 2, address: { city: "Bern" } })
  expect(await (await deploy(newer)).get()).toEqual({ ...full, count: 2 })
})

it("a rollback keeps no field that it has deleted, and none of an object with another id", async () => {
  const deploy = await deployer()
  const newer = { note: "", user: { id: "", isAdmin: false } }
  await (await deploy(newer)).replace({ note: "secret", user: { id: "ann", isAdmin: true } })
  const older = await deploy({ user: { id: "" } })
  await older.remove("note")
  await older.merge({ user: { id: "bob" } })
  expect(await (await deploy(newer)).get()).toEqual({ user: { id: "bob", isAdmin: false } })
})

it("a renamed actor is refused, unless a program has had both names", async () => {
  const named = (name: string) => actor(name, { initial: 0, calls: { add: (self) => ++self.state } })
  const [Cart, Basket] = [named("Cart"), named("Basket")]
  const app = await open({ actors: [Cart] })
  await app.call(Cart, "ann").add()
  await expect(app.deploy({ actors: [Basket] })).rejects.toThrow("the actor Basket is new, and has the calls of Cart")
  for (const actors of [[releaseOf({})], [Cart, Basket], [Basket], [Cart]]) await app.deploy({ actors })
  expect(await app.call(Cart, "ann").add()).toBe(2)
})
