/** A retry of a handler or a step repeats no call and no send that has taken effect. */
import { MessageRepairs } from "@dkv/runtime/internal/admin"
import { Effect, Schema } from "effect"
import { Workflow } from "effect/workflow"
import { describe, expect, it } from "vitest"
import { Workflows } from "../../src/index.ts"
import { actor, type ActorSelf, Failure } from "../../src/promise.ts"
import { flowOf, open, operatorOf } from "./Programs.ts"

const Wallet = actor("Wallet", {
  initial: 0,
  calls: {
    add: (self, cents: number) => self.state += cents,
    balance: (self) => self.state,
    take(self) {
      if (self.state < 100) return false
      self.state -= 100
      return true
    },
    forward: (self, cents: number): Promise<number> => self.call(Wallet, "ann").add(cents)
  }
})

type Caller = Pick<ActorSelf<unknown>, "call" | "send">

/** Runs the work until an attempt returns. The first two attempts throw after it. */
const start = async (place: string, work: (caller: Caller, attempt: number) => Promise<unknown>) => {
  let attempts = 0
  const attempt = async (own: Caller): Promise<void> => {
    await work(place.endsWith("app") ? app : own, ++attempts)
    if (attempts < 3) throw new Error("503")
  }
  const Cart = actor("Cart", { initial: 0, calls: { run: (self) => attempt(self) } })
  const Flow = flowOf((run) => run.step("work", () => attempt(run)))
  const operator = operatorOf()
  const app = await open({ actors: [Cart, Wallet], workflows: [Flow], layer: operator.layer })
  const begin = async (id = "a"): Promise<void> => {
    await (place.includes("step") ? app.start(Flow, { id }) : app.send(Cart, "a").run())
    await app.skip("1 minute")
  }
  return { ...operator, app, begin, Cart, Flow, attempts: () => attempts, balance: () => app.state(Wallet, "ann") }
}

describe.each(["a handler", "a step", "a handler with app", "a step with app"])("in %s", (place) => {
  it("equal calls and sends each take effect once, and again for other work", async () => {
    const { attempts, balance, begin } = await start(place, async ({ call, send }) => {
      for (const _ of [1, 2]) {
        await call(Wallet, "ann").add(1)
        await send(Wallet, "ann").add(10)
        await call(Wallet, "bank").forward(100)
      }
    })
    await begin()
    expect([attempts(), await balance()]).toEqual([3, 222])
    await begin("b")
    expect(await balance()).toBe(444)
  })

  it("calls may come in another order", async () => {
    const { attempts, balance, begin } = await start(place, async ({ call }, attempt) => {
      for (const cents of attempt === 2 ? [1, 10] : [10, 1]) await call(Wallet, "ann").add(cents)
    })
    await begin()
    expect([attempts(), await balance()]).toEqual([3, 11])
  })

  it.each(
    [
      [undefined, undefined, 1, 0],
      ["repeat", undefined, 2, 100],
      ["repeat", "repeat", 3, 0]
    ] as const
  )("a call that is taken back is not skipped, with %s and %s", async (first, second, entries, left) => {
    const held: Array<number> = []
    const { balance, begin } = await start(place, async ({ call }) => {
      const ann = call(Wallet, "ann")
      await ann.add(100, { onRetry: first })
      held.push(await ann.balance())
      await ann.take(undefined, { onRetry: second })
    })
    await begin()
    expect([held, await balance()]).toEqual([Array(entries).fill(100), left])
  })

  it("a call that has committed nothing runs again, and one that has polled takes once", async () => {
    const seen: Array<number> = []
    const { balance, begin } = await start(place, async ({ call }) => {
      const ann = call(Wallet, "ann")
      seen.push(await ann.balance())
      while (!(await ann.take(undefined, { onRetry: "skip" }))) await ann.add(300, { onRetry: "skip" })
    })
    await begin()
    expect([seen, await balance()]).toEqual([[0, 200, 200], 200])
  })

  it("another payload stops the attempts, unless the call has its own key", async () => {
    const { attempts, balance, begin } = await start(place, async ({ call }, attempt) => {
      await call(Wallet, "ann").add(10 * attempt, { idempotencyKey: `own ${attempt}` })
      await call(Wallet, "ann").add(attempt)
    })
    await begin()
    expect([attempts(), await balance()]).toEqual([2, 31])
  })
})

it.each(["call", "send"] as const)("the pause at a %s with another payload names its line", async (way) => {
  const { app, begin, Flow } = await start("a step", (caller, attempt) => caller[way](Wallet, "ann").add(attempt))
  await begin()
  expect(await app.workflows.show(Flow, "a")).toMatchObject({
    status: "paused",
    error: expect.stringMatching(/DerivedKeys.test.ts:\d+: add of Wallet "ann" .* another payload.* idempotencyKey/)
  })
})

it("a call with a key that its caller repeats does not repeat the calls of its handler", async () => {
  const { app, balance, Cart } = await start("a handler", ({ call }) => call(Wallet, "ann").add(1))
  for (const _ of [1, 2, 3]) await app.call(Cart, "a").run(undefined, { idempotencyKey: "k" }).catch(() => {})
  expect(await balance()).toBe(1)
})

it("the results stay while their message may be retried, and go after it", async () => {
  let isClosed = true
  const { app, balance, begin, repair } = await start("a handler", async ({ call }) => {
    await call(Wallet, "ann").add(1)
    if (isClosed) throw new Failure("closed")
  })
  await begin()
  await app.skip("30 days")
  isClosed = false
  await repair((store) => MessageRepairs.retryAll(store, {}))
  await app.skip("8 days")
  expect(await balance()).toBe(1)
  expect(await repair(({ client, layout }) => client.count({ prefix: layout.allResults }))).toBe(0)
})

it("the results of a call without a key go soon after its timeout", async () => {
  const { app, Cart, repair } = await start("a handler", ({ call }) => call(Wallet, "bank").forward(1))
  const results = () => repair(({ client, layout }) => client.count({ prefix: layout.allResults }))
  await app.call(Cart, "a").run(undefined, { timeout: "1 hour" }).catch(() => {})
  await app.skip("1 hour")
  expect(await results()).toBe(4)
  await app.skip("1 hour")
  expect(await results()).toBe(0)
})

it("a step in Effect has derived keys too", async () => {
  const Flow = Workflow.make("Flow", { payload: { id: Schema.String }, idempotencyKey: ({ id }) => id })
  const layer = Flow.toLayer(() =>
    Workflows.step(
      "pay",
      ({ attempt }) =>
        Effect.andThen(Effect.orDie(Wallet.effect.call("ann").add(1)), attempt < 3 ? Effect.die("503") : Effect.void)
    )
  )
  const app = await open({ actors: [Wallet], workflows: [{ effect: Flow, layer, events: [] }] })
  await app.execute(Flow, { id: "a" })
  expect(await app.state(Wallet, "ann")).toBe(1)
})
