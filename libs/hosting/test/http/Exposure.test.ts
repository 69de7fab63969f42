/** An external caller reaches and sees only what the program has listed. */
import { Effect, Layer, Schema } from "effect"
import { Rpc } from "effect/rpc"
import { expect, it } from "vitest"
import { z } from "zod"
import { Actor, Actors } from "../../src/index.ts"
import { actor, event, Failure, type Program, stream, type Trouble, workflow } from "../../src/promise.ts"
import { open } from "../promise/Programs.ts"
import { Cart, Item, Order, program } from "./Shop.ts"

const start = async (options: Program) => {
  const app = await open(options)
  const respond = (path: string, body?: unknown) => {
    const init = body === undefined ? {} : { method: "POST", body: JSON.stringify(body) }
    return app.fetch(new Request(`http://localhost/${path}`, init), { authorize: "public" })
  }
  return {
    app,
    respond,
    status: async (path: string, body?: unknown) => (await respond(path, body)).status,
    text: async (path: string, body?: unknown) => await (await respond(path, body)).text()
  }
}

it("an entry that does not list its calls or its events stops the start", async () => {
  for (const entry of [Cart, { actor: Cart, state: true }]) {
    await expect(open({ expose: [entry as never] })).rejects.toThrow(/calls of Cart.*\[add, who, echo, refuse\]/)
  }
  for (const entry of [Order, { workflow: Order }, { workflow: Order, events: undefined }]) {
    await expect(open({ expose: [entry as never] })).rejects.toThrow(/events of Order.*\[Item\]/)
  }
})

it("a call, an event and a state are hidden unless the entry lists them", async () => {
  const Go = event("Go")
  const { status } = await start({
    actors: [Cart],
    workflows: [Order],
    expose: [{ actor: Cart, calls: ["who"] }, { workflow: Order, events: [Go] }]
  })
  expect(await status("call/Cart/one/who", null)).toBe(200)
  expect(await status("start/Order", { id: "one", items: 1 })).toBe(202)
  for (const path of ["call/Cart/one/add", "send/Cart/one/add"]) expect(await status(path, 1)).toBe(404)
  for (const path of ["state/Cart/one", "changes/Cart/one"]) expect(await status(path)).toBe(404)
  expect(await status(`emit/Order/one/${Item.effect.name}`, "tea")).toBe(404)
})

it("an exposed workflow without a schema stops the start", async () => {
  const Job = workflow("Job", { key: ({ id }: { id: string }) => id, async run() {} })
  await expect(open({ workflows: [Job], expose: [Job] })).rejects.toThrow(/Job has no schema.*payload: z.object/)
})

it("a call or an event without a schema takes no payload, and onTrouble gets its first refusal", async () => {
  const Wallet = actor("Wallet", {
    initial: 10,
    payloads: { any: Schema.toStandardSchemaV1(Schema.Unknown) },
    calls: { add: (self, amount: number = 1) => self.state += amount, any() {} }
  })
  const Tip = event<number>("Tip", { repeats: true })
  const troubles: Array<Trouble> = []
  const { app, status, text } = await start({
    actors: [Wallet],
    workflows: [Order],
    expose: [{ actor: Wallet, calls: ["add", "any"] }, { workflow: Order, events: [Tip], ifExists: ["rerun"] }],
    onTrouble: (trouble) => troubles.push(trouble)
  })
  const payload = { id: "one", items: 1 }
  expect(await status("start/Order", payload)).toBe(202)
  for (const path of ["call/Wallet/ann/add", "send/Wallet/ann/add", "emit/Order/one/Tip"]) {
    for (const body of ["5", 0, false, "", [], { amount: 5 }]) expect(await status(path, body)).toBe(400)
    for (const body of [null, {}]) expect(await status(path, body)).toBeLessThan(300)
  }
  expect(await text("start/Order?event=Tip", { payload, value: "5" })).toContain("write event(")
  expect(await status("call/Wallet/ann/any", "5")).toBe(200)
  await app.skip("1 second")
  expect(await app.state(Wallet, "ann")).toBe(14)
  expect(troubles.toSorted((one, other) => one.name.localeCompare(other.name))).toMatchObject([
    { name: "Order", id: "one", error: expect.stringContaining(`write event("Tip", z.object(`) },
    { name: "Wallet", id: "ann", error: expect.stringContaining("add payloads: { add: z.object(") }
  ])
  const { paths } = JSON.parse(await text("openapi.json"))
  expect(paths["/call/Wallet/{id}/add"].post).not.toHaveProperty("requestBody")
})

const cause = new Error("secret")

it("no cause of an error and no unexpected error reaches a caller, on any route", async () => {
  const failure = () => new Failure("try again", { left: 1, cause, inner: { cause: "secret" } })
  const value = () => ({ failure: failure(), other: Object.assign(new Error("secret"), { code: "secret" }), cause })
  const Notes = stream<unknown>("Notes")
  const Desk = actor("Desk", {
    initial: {} as object,
    calls: {
      fail: () => Promise.reject(failure()),
      async keep(self) {
        await self.append(Notes, value())
        return self.state = { ...value(), claim: { cause: "fire" } }
      }
    }
  })
  const Job = workflow("Job", {
    payload: z.object({ id: z.string() }),
    key: ({ id }) => id,
    run: async (_, { id }) => id === "fails" ? Promise.reject(failure()) : value()
  })
  const { respond, text } = await start({
    actors: [Desk],
    workflows: [Job],
    expose: [{ actor: Desk, calls: ["fail", "keep"], state: true, streams: [Notes] }, Job]
  })
  const firstEvent = async (path: string): Promise<string> => {
    for await (const chunk of (await respond(path)).body!) return Buffer.from(chunk).toString()
    return ""
  }
  const texts = [
    await text("call/Desk/one/fail", null),
    await text("call/Desk/one/keep", null),
    await text("state/Desk/one"),
    await firstEvent("changes/Desk/one"),
    await text("stream/Desk/one/Notes?follow=false"),
    await text("execute/Job", { id: "fails" }),
    await text("execute/Job", { id: "returns" })
  ]
  for (const one of texts) {
    expect(one).toMatch(/try again.*"left":1/)
    expect(one).not.toContain("secret")
  }
  expect(JSON.parse(texts[2]!).claim).toEqual({ cause: "fire" })
})

it("a declared error of Effect loses its cause, and its schema does not require one", async () => {
  class Refused extends Schema.TaggedError<Refused>()("Refused", { left: Schema.Int, cause: Schema.Defect() }) {}
  const Desk = Actor.make("Desk", { state: Schema.Int, initial: 0, calls: [Rpc.make("Fail", { error: Refused })] })
  const { text } = await start({
    layer: Layer.merge(
      Desk.toLayer(() => ({ Fail: () => Effect.fail(new Refused({ left: 1, cause })) })),
      Actors.expose([{ actor: Desk, calls: ["Fail"] }])
    )
  })
  expect(JSON.parse(await text("call/Desk/one/Fail", null)).error).toEqual({ _tag: "Refused", left: 1 })
  expect(await text("openapi.json")).toContain(`"required":["_tag","left"]`)
})

it("a caller does not learn why an actor does not answer", async () => {
  const Desk = actor("Desk", { initial: 0, calls: { add: (self) => ++self.state } })
  const Next = actor("Desk", {
    initial: 0,
    version: 2,
    migrate(): number {
      throw new Error("secret")
    },
    calls: { add: (self) => ++self.state }
  })
  const { app, respond, text } = await start({ actors: [Desk] })
  await app.call(Desk, "one").add()
  await app.deploy({ actors: [Next], expose: [{ actor: Next, calls: ["add"], state: true }] })
  const answer = respond("call/Desk/one/add?timeout=1s", null)
  await app.skip("2 seconds")
  expect((await answer).status).toBeGreaterThan(500)
  expect(await (await answer).text()).not.toContain("secret")
  expect(await text("state/Desk/one")).not.toContain("secret")
})

it("a request is refused if its run would have no URL, or if its JSON grows beyond the limit", async () => {
  const { status, app } = await start(program)
  expect(await status("start/Order", { id: "x".repeat(2049), items: 0 })).toBe(400)
  expect(await status("start/Order", { id: "x".repeat(2048), items: 0 })).toBe(202)
  expect(await status(`result/Order/${"x".repeat(2048)}`)).toBe(200)
  const init = { method: "POST", body: `[${Array(60_000).fill("1e20")}]` }
  const response = await app.fetch(new Request("http://localhost/send/Cart/one/echo", init), { authorize: "public" })
  expect(response.status).toBe(413)
})
