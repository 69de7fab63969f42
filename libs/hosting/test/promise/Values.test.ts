/** A value comes back as it was, or is refused. */
import { runInNewContext } from "node:vm"
import { expect, it } from "vitest"
import { actor, event, PayloadError } from "../../src/promise.ts"
import { Box, flowOf, open } from "./Programs.ts"

const nested = (levels: number): unknown => levels === 0 ? 1 : { inner: nested(levels - 1) }

it("the values of another realm are stored", async () => {
  const box = (await open({ actors: [Box] })).call(Box, "a")
  const foreign = runInNewContext("({ all: [new Date(5), new Map([[1, new Set([2])]]), new Uint8Array([3])] })")
  expect(await box.put(foreign)).toStrictEqual({ all: [new Date(5), new Map([[1, new Set([2])]]), Buffer.from([3])] })
})

it("a subclass that adds nothing is stored, such as the Date of fake timers", async () => {
  class ClockDate extends Date {}
  const date = Object.defineProperty(new ClockDate(5), "constructor", { value: Date })
  expect(await (await open({ actors: [Box] })).call(Box, "a").put(date)).toStrictEqual(new Date(5))
})

it("a field __proto__ is stored like any other", async () => {
  const text = `{"a":1,"__proto__":{"isAdmin":true},"b":2}`
  const stored = await (await open({ actors: [Box] })).call(Box, "a").put(JSON.parse(text))
  expect(JSON.stringify(stored)).toBe(text)
  expect(Object.getPrototypeOf(stored)).toBe(Object.prototype)
})

it.each([
  [{ a: 1, b: 2 }, { b: 2, a: 1 }],
  [{ a: 1 }, { a: 1, b: 2 }],
  [[1], [1, 2]],
  [[], {}],
  [{ a: null }, { a: {} }]
])("a state that changes from %j to %j is stored", async (first, second) => {
  const Cell = actor("Cell", {
    initial: {} as unknown,
    calls: { set: (self, next: unknown) => void (self.state = next) }
  })
  const app = await open({ actors: [Cell] })
  for (const state of [first, second, first]) {
    await app.call(Cell, "a").set(state)
    expect(JSON.stringify(await app.state(Cell, "a"))).toBe(JSON.stringify(state))
  }
})

class Rows extends Array {}

class Zoned extends Date {
  override getDate(): number {
    return 1
  }
}

class Bits extends Uint8Array {
  get first(): unknown {
    return this[0]
  }
}

it.each([
  ["an instance of Rows cannot be stored: use [...list]", Object.defineProperty(new Rows(), "count", { value: 0 })],
  ["an instance of Zoned cannot", new Zoned(5)],
  ["an instance of Bits cannot", new Bits(1)],
  ["the field total of this Array cannot", Object.assign([1], { total: 5 })],
  ["the field zone of this Date cannot", Object.assign(new Date(5), { zone: "UTC" })],
  ["the field limit of this Map cannot", Object.assign(new Map(), { limit: 5 })],
  ["a value with more than 1000 levels cannot", nested(3500)]
])("%s …", async (message, value) => {
  await expect((await open({ actors: [Box] })).call(Box, "a").put(value)).rejects.toThrow(message)
})

it("a value with the most levels passes a step, a replay, a call and a state", async () => {
  // The state of the box adds two levels.
  const Flow = flowOf(async (run) => run.call(Box, "a").put(await run.step("make", () => nested(998))))
  const app = await open({ actors: [Box], workflows: [Flow] })
  expect(JSON.stringify(await app.execute(Flow, { id: "a" }))).toBe(JSON.stringify(nested(998)))
  expect((await app.state(Box, "a")).items).toHaveLength(1)
})

it("the pause at a query result says what the step must return", async () => {
  class Result {
    readonly rows = []
  }
  const Flow = flowOf(async (run) => (await run.step("save", () => new Result())).rows)
  await expect((await open({ workflows: [Flow] })).execute(Flow, { id: "a" }))
    .rejects.toThrow(/an instance of Result cannot be stored.*return only the plain fields/s)
})

it("a payload that is too large is a PayloadError", async () => {
  const Flow = flowOf(async () => {})
  const app = await open({ actors: [Box], workflows: [Flow] })
  const id = "x".repeat(17_000_000)
  for (const send of [() => app.send(Box, "a").put(id), () => app.start(Flow, { id })]) {
    await expect(send()).rejects.toBeInstanceOf(PayloadError)
  }
})

const halves = ["🦁", "🐘"].map((emoji) => emoji.slice(0, 1))

it("the key of a run is refused if it has half a character", async () => {
  const Flow = flowOf(async () => {})
  await expect((await open({ workflows: [Flow] })).start(Flow, { id: halves[0]! })).rejects.toThrow("half a character")
})

it("ids and idempotency keys with different halves of characters stay apart", async () => {
  const Note = event<number>("Note", { repeats: true })
  const Flow = flowOf(async (run) => [await run.wait(Note), await run.wait(Note)])
  const app = await open({ actors: [Box], workflows: [Flow] })
  await app.start(Flow, { id: "a" })
  for (const [at, half] of halves.entries()) {
    await app.call(Box, half).put(at)
    await app.call(Box, "called").put(at, { idempotencyKey: half })
    await app.send(Box, "sent").put(at, { idempotencyKey: half })
    await app.emit(Flow, "a", Note, at, { idempotencyKey: half })
  }
  expect(await app.execute(Flow, { id: "a" })).toEqual([0, 1])
  const states = await Promise.all([...halves, "called", "sent"].map((id) => app.state(Box, id)))
  expect(states.map(({ items }) => items)).toEqual([[0], [1], [0, 1], [0, 1]])
})
