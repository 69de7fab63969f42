/** An idempotency key names one request. */
import { Rpc } from "effect/rpc"
import { Effect, Schema } from "effect"
import { randomUUID } from "node:crypto"
import { expect, it } from "vitest"
import { z } from "zod"
import { Actor } from "../../src/index.ts"
import { actor, IdempotencyError } from "../../src/promise.ts"
import { flowOf, open, operatorOf } from "./Programs.ts"

const Wallet = actor("Wallet", {
  initial: 100,
  payloads: { book: z.object({ cents: z.int(), ref: z.string().default(() => randomUUID()) }) },
  calls: {
    pay: (self, cents: number) => self.state -= cents,
    refund: (self, cents: number) => self.state += cents,
    book: (_, { ref }) => ref,
    echo: (_, value: unknown) => value
  }
})

const once = { idempotencyKey: "order-17" }

it("another call or payload with a used key is refused, for 7 days", async () => {
  const app = await open({ actors: [Wallet] })
  const [call, send] = [app.call(Wallet, "ann"), app.send(Wallet, "ann")]
  await call.pay(30, once)
  await app.skip("6.9 days")
  await expect(call.refund(30, once)).rejects.toThrow(
    /refund .* "order-17" .* the call pay/
  )
  await expect(call.pay(31, once)).rejects.toThrow("another payload")
  await expect(send.pay(31, once)).rejects.toThrow(IdempotencyError)
  await send.pay(30, once)
  expect(await call.pay(30, once)).toBe(70)
  await app.skip("1 day")
  expect(await call.refund(30, once)).toBe(100)
})

it("a message whose key is used while it waits is listed as failed", async () => {
  const { failed, layer } = operatorOf()
  const app = await open({ actors: [Wallet], layer })
  await app.send(Wallet, "ann").refund(30, { ...once, delay: "1 hour" })
  await app.send(Wallet, "ann").pay(30, once)
  await app.skip("2 hours")
  expect(await failed()).toMatchObject([{ name: "refund", defect: { name: "IdempotencyError" } }])
  expect(await app.state(Wallet, "ann")).toBe(70)
})

it("generated defaults and the order of fields do not count, also with Effect", async () => {
  const ref = Schema.String.pipe(Schema.withConstructorDefault(Effect.sync(() => randomUUID())))
  const Book = Rpc.make("Book", { payload: { cents: Schema.Int, ref }, success: Schema.String })
  const Till = Actor.make("Till", { state: Schema.Null, initial: null, calls: [Book] })
  const Desk = Actor.make("Desk", {
    state: Schema.Null,
    initial: null,
    calls: [Rpc.make("Twice", { success: Schema.Int })]
  })
  const book = Till.call("one").Book({ cents: 1 }, once)
  const app = await open({
    actors: [
      Wallet,
      { effect: Till, layer: Till.toLayer(() => ({ Book: ({ ref }) => Effect.succeed(ref) })) },
      {
        effect: Desk,
        layer: Desk.toLayer(() => ({ Twice: () => Effect.map(Effect.all([book, book]), (all) => new Set(all).size) }))
      }
    ]
  })
  const [ann, bob] = [app.call(Wallet, "ann"), app.call(Wallet, "bob")]
  expect(await ann.book({ cents: 1 }, once)).toBe(await ann.book({ cents: 1 }, once))
  await bob.echo({ a: 1, b: 2 }, once)
  expect(await bob.echo({ b: 2, a: 1 }, once)).toEqual({ a: 1, b: 2 })
  expect(await app.call(Desk, "one").Twice()).toBe(1)
})

it.each([
  [new Date(1), new Date(2)],
  [new Map([[1, 1]]), new Map([[1, 2]])],
  [new Set([1]), new Set([2])],
  [Buffer.from("a"), Buffer.from("b")],
  [new Error("a"), new Error("b")],
  [1n, 2n]
])("the payloads %s and %s differ", async (first, second) => {
  const call = (await open({ actors: [Wallet] })).call(Wallet, "ann")
  await call.echo({ value: first }, once)
  await call.echo({ value: first }, once)
  await expect(call.echo({ value: second }, once)).rejects.toThrow(IdempotencyError)
})

it("a key in the place of the payload is refused", async () => {
  const call = (await open({ actors: [Wallet] })).call(Wallet, "ann")
  await expect(call.echo(once)).rejects.toThrow("write echo(undefined, ")
  await expect(call.book({ cents: 1, ...once })).rejects.toThrow("write book(payload, { idempotencyKey })")
  expect(await call.echo({ timeout: 1 })).toEqual({ timeout: 1 })
})

it("a body that uses a key for two requests stops, with its line", async () => {
  const Flow = flowOf(async (run) => {
    await run.call(Wallet, "ann").pay(30, once)
    await run.call(Wallet, "ann").pay(900, once)
  })
  const app = await open({ actors: [Wallet], workflows: [Flow] })
  await expect(app.execute(Flow, { id: "a" })).rejects.toThrow(/IdempotencyKeys.test.ts:\d+: .*another payload/)
  expect(await app.state(Wallet, "ann")).toBe(70)
})
