/** The hook that gets the runs and messages that have stopped. */
import { Effect, Layer, Schema } from "effect"
import { ClusterSchema, Entity } from "effect/cluster"
import { Rpc } from "effect/rpc"
import { Workflow } from "effect/workflow"
import { beforeEach, expect, it, vi } from "vitest"
import { Actors } from "../../src/index.ts"
import { actor, Failure, type Trouble, workflow } from "../../src/promise.ts"
import { ActorsTest } from "../../src/testing.ts"
import { flowOf, Go, keysOf, open, operatorOf } from "./Programs.ts"

beforeEach(() => {
  const spy = vi.spyOn(console, "log").mockImplementation(() => {})
  return () => spy.mockRestore()
})

const start = async (program: Parameters<typeof open>[0], hook: (trouble: Trouble) => unknown = () => {}) => {
  const troubles: Array<Trouble> = []
  const onTrouble = (trouble: Trouble): unknown => (troubles.push(trouble), hook(trouble))
  return { app: await open({ ...program, onTrouble, strict: false }), onTrouble, troubles }
}

const chargeTheCard = (): never => {
  throw new Error("the bank is down")
}

const Paused = flowOf((run) => run.step("charge", chargeTheCard, { retry: { attempts: 1 } }))

it("it gets a run that pauses, with its error and its stack, and again after a resume", async () => {
  const { app, troubles } = await start({ workflows: [Paused] })
  await app.start(Paused, { id: "a" })
  await app.skip("1 day")
  expect(troubles).toEqual([{
    key: expect.any(String),
    kind: "run",
    status: "paused",
    name: "Flow",
    id: "a",
    title: `the workflow Flow "a" is paused`,
    error: expect.stringContaining("the bank is down"),
    stack: expect.stringContaining("at chargeTheCard"),
    isDeclared: false,
    sinceMillis: expect.any(Number)
  }])
  await app.workflows.repair(Paused, "a", { action: "resume" })
  await app.skip("1 day")
  expect(new Set(troubles.map(({ key }) => key)).size).toBe(2)
})

it("it gets a run that fails, and none that succeeds, is interrupted or is killed", async () => {
  const Flow = flowOf(async (run) => {
    await run.wait(Go)
    if (run.key === "fails") throw new Failure("declined")
  })
  const { app, troubles } = await start({ workflows: [Flow] })
  for (const id of ["fails", "succeeds", "interrupt", "kill"]) await app.start(Flow, { id })
  for (const id of ["fails", "succeeds"]) await app.emit(Flow, id, Go)
  for (const action of ["interrupt", "kill"] as const) await app.workflows.repair(Flow, action, { action })
  await app.skip("1 day")
  expect(troubles).toMatchObject([{ id: "fails", status: "failed", error: "declined", isDeclared: true }])
})

it("it gets a blocked run once, although each replay gives another reason", async () => {
  const withStep = (name: string) => flowOf(async (run) => (await run.step(name, () => 1), await run.wait(Go)))
  const { app, onTrouble, troubles } = await start({ workflows: [withStep("old")] })
  await app.start(withStep("old"), { id: "a" })
  let replays = 0
  const Other = flowOf(async (run) => (await run.step(`new ${replays++}`, () => 1), await run.wait(Go)))
  await app.deploy({ workflows: [Other], onTrouble })
  await app.emit(Other, "a", Go)
  await app.skip("1 hour")
  expect(troubles).toMatchObject([{ id: "a", status: "blocked", error: expect.stringContaining(`"old"`) }])
})

it("it gets a message that fails, and one that pauses its inbox", async () => {
  const Card = actor("Card", {
    initial: 0,
    calls: { charge: chargeTheCard, decline: () => Promise.reject(new Failure("declined")) }
  })
  const { app, troubles } = await start({ actors: [Card] })
  await app.send(Card, "a").decline()
  await app.send(Card, "b").charge()
  await expect(app.call(Card, "c").decline()).rejects.toThrow("declined")
  await app.skip("2 days")
  expect(troubles).toMatchObject([
    { kind: "message", status: "failed", name: "Card", id: "a", error: "declined", isDeclared: true },
    { status: "paused", id: "b", message: expect.any(String), stack: expect.stringContaining("chargeTheCard") }
  ])
})

it("a hook that throws gets the report again with the same key, and then the report is a failed message", async () => {
  const operator = operatorOf()
  const { app, troubles } = await start({ workflows: [Paused], layer: operator.layer }, chargeTheCard)
  await app.start(Paused, { id: "a" })
  await app.skip("3 days")
  expect(troubles.length).toBeGreaterThan(20)
  expect(new Set(troubles.map(({ key }) => key)).size).toBe(1)
  expect(await operator.failed()).toMatchObject([{ type: "dkv/Trouble" }])
})

it("a hook that hangs holds up no run, and no other report", async () => {
  const Other = workflow("Other", { key: ({ id }: { id: string }) => id, run: async (run) => run.step("one", () => 1) })
  const hanging = Promise.withResolvers<void>()
  const { app, troubles } = await start({ workflows: [Paused, Other] }, ({ id }) => id === "a" && hanging.promise)
  await app.start(Paused, { id: "a" })
  await vi.waitFor(() => expect(troubles).toHaveLength(1), 30_000)
  await app.start(Paused, { id: "b" })
  await vi.waitFor(() => expect(troubles).toHaveLength(2), 30_000)
  expect(await app.execute(Other, { id: "a" })).toBe(1)
  expect(await app.workflows.show(Paused, "a")).toMatchObject({ status: "paused" })
  hanging.resolve()
})

it("without a hook, no report is stored", async () => {
  const { keys, layer } = keysOf()
  const app = await open({ workflows: [Paused], layer, strict: false })
  await app.start(Paused, { id: "a" })
  await app.skip("1 day")
  expect(await keys("shard/")).toEqual([])
  await expect(open({ workflows: [Paused], onTrouble: "log" as never })).rejects.toThrow("onTrouble is")
})

it("in Effect, it gets runs and the messages of entities, and may await a workflow", async () => {
  const definition = { payload: { id: Schema.String }, idempotencyKey: ({ id }: { readonly id: string }) => id }
  const Order = Workflow.make("Order", { ...definition, error: Schema.String })
  const Ticket = Workflow.make("Ticket", definition)
  const Door = Entity.make("Door", [Rpc.make("Open").annotate(ClusterSchema.Persisted, true)])
  const tickets: Array<string> = []
  const layer = Layer.mergeAll(
    Order.toLayer(() => Effect.fail("declined")),
    Ticket.toLayer(({ id }) => Effect.sync(() => void tickets.push(id))),
    Door.toLayer({ Open: () => Effect.die(new Error("it is stuck")) }, { disableFatalDefects: true })
  ).pipe(
    Layer.provide(Actors.onTrouble(({ error, title }) => Ticket.execute({ id: `${title}: ${error}` }))),
    Layer.provideMerge(ActorsTest.layer())
  )
  const program = Effect.gen(function*() {
    yield* Order.execute({ id: "a" }, { discard: true })
    yield* (yield* Door.client)("b").Open(undefined, { discard: true })
    yield* ActorsTest.skip("1 minute")
  })
  await Effect.runPromise(Effect.provide(program, layer))
  expect([...new Set(tickets)].sort()).toEqual([
    `the message Open for Door "b" has failed: it is stuck`,
    `the workflow Order "a" has failed: declined`
  ])
})
