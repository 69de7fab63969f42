/** The `steps` of a workflow reach the steps of its body, and nothing else. */
// @effect-diagnostics asyncFunction:off
import { Effect, Random, Schema } from "effect"
import { Activity, Workflow, type WorkflowEngine } from "effect/workflow"
import { expect, it, vi } from "vitest"
import { Workflows } from "../../src/index.ts"
import { actor, Failure, workflow, type WorkflowRun } from "../../src/promise.ts"
import { flowOf, Go, open } from "./Programs.ts"

const key = ({ id }: { id: string }): string => id
const steps = { timeout: "5 seconds", retry: { attempts: 2, then: "fail" } } as const

const withDefaults = <A>(run: (run: WorkflowRun) => Promise<A>) => workflow("Strict", { key, steps, run })

/** Work that throws so many times, and then succeeds. */
const failing = (times: number) => {
  let calls = 0
  return vi.fn((): string => {
    if (++calls <= times) throw new Error("down")
    return "done"
  })
}

/** Starts a run, and returns it after the time. */
const after = async <A>(time: string, Flow: ReturnType<typeof withDefaults<A>>) => {
  const app = await open({ workflows: [Flow] })
  await app.start(Flow, { id: "a" })
  await app.skip(time)
  return { app, shown: await app.workflows.show(Flow, "a") }
}

it("a step without options gets the retry of its workflow", async () => {
  const work = failing(Infinity)
  const { shown } = await after("1 minute", withDefaults((run) => run.step("work", work)))
  expect(shown.status).toBe("failed")
  expect(work).toHaveBeenCalledTimes(2)
})

it("the retry of a step replaces the default as a whole", async () => {
  const work = failing(Infinity)
  const { shown } = await after("1 minute", withDefaults((run) => run.step("work", work, { retry: { attempts: 3 } })))
  expect(shown.status).toBe("paused")
  expect(work).toHaveBeenCalledTimes(3)
})

it("an empty retry switches the default off, and an undefined one does not", async () => {
  const outcome = async (retry: object | undefined): Promise<string> => {
    const work = failing(4)
    return (await after("1 minute", withDefaults((run) => run.step("work", work, { retry })))).shown.status
  }
  expect([await outcome({}), await outcome(undefined)]).toEqual(["completed", "failed"])
})

it("a step with an undo pauses after the default attempts, unless it says fail itself", async () => {
  const outcome = async (options: object): Promise<[string, number]> => {
    const work = failing(Infinity)
    const { shown } = await after(
      "1 minute",
      withDefaults((run) => run.step("charge", work, { ...options, undo() {} }))
    )
    return [shown.status, work.mock.calls.length]
  }
  expect(await outcome({})).toEqual(["paused", 2])
  expect(await outcome({ retry: steps.retry })).toEqual(["failed", 2])
})

it("undos and the steps of compensations outlast the default retry", async () => {
  const refund = failing(4)
  const release = failing(4)
  const { shown } = await after(
    "1 minute",
    withDefaults(async (run) => {
      await run.step("charge", () => {}, { undo: refund })
      run.undo(() => run.step("release", release))
      throw new Failure("no")
    })
  )
  expect(shown.status).toBe("failed")
  expect([refund.mock.calls.length, release.mock.calls.length]).toEqual([5, 5])
})

it("a step in a finally after an interrupt outlasts the default retry", async () => {
  const release = failing(4)
  const Flow = workflow("Strict", {
    key,
    steps,
    onInterrupt: "throw",
    async run(run) {
      try {
        await run.wait(Go)
      } finally {
        await run.step("release", release)
      }
    }
  })
  const { app } = await after("1 second", Flow)
  await app.workflows.repair(Flow, "a", { action: "interrupt" })
  await app.skip("1 minute")
  expect(release).toHaveBeenCalledTimes(5)
})

it("calls of actors and the steps of a child outlast the default retry", async () => {
  const Bank = actor("Bank", { initial: {}, calls: { pay: failing(4) } })
  const work = failing(4)
  const Child = flowOf((run) => run.step("work", work))
  const Flow = withDefaults(async (run) => [await run.call(Bank, "b").pay(), await run.execute(Child, { id: "c" })])
  const app = await open({ actors: [Bank], workflows: [Flow, Child] })
  expect(await app.execute(Flow, { id: "a" })).toEqual(["done", "done"])
})

it("a deploy changes the defaults of a run that has begun", async () => {
  const work = failing(Infinity)
  const run = async (run: WorkflowRun): Promise<string> => (await run.sleep("rest", "1 day"), run.step("work", work))
  const { app } = await after("1 second", workflow("Strict", { key, run }))
  await app.deploy({ workflows: [withDefaults(run)] })
  await app.skip("25 hours")
  expect(work).toHaveBeenCalledTimes(2)
})

const Slow = Workflows.configure(
  Workflow.make("Slow", { payload: { id: Schema.String }, error: Schema.String, idempotencyKey: key }),
  { steps }
)

/** Runs a body of Effect with work that takes a minute, and counts how often that begins and ends. */
const withSlowWork = async (body: (work: Effect.Effect<void>) => ReturnType<Parameters<typeof Slow.toLayer>[0]>) => {
  const counts = { begun: 0, ended: 0 }
  const work = Effect.gen(function*() {
    counts.begun++
    yield* Effect.sleep("1 minute")
    counts.ended++
  })
  const app = await open({ layer: Slow.toLayer(() => body(work)) as never })
  await app.start(Slow, { id: "a" })
  await app.skip("5 minutes")
  return counts
}

it("a step of Effect gets the timeout and the retry, and its own timeout wins", async () => {
  expect(await withSlowWork((work) => Workflows.step("work", work))).toEqual({ begun: 2, ended: 0 })
  expect(await withSlowWork((work) => Workflows.step("work", work, { timeout: "2 minutes" })))
    .toEqual({ begun: 1, ended: 1 })
})

it("an undo, a step of a compensation and an activity outlast the default timeout", async () => {
  const once = { begun: 1, ended: 1 }
  const failed = <R>(first: Effect.Effect<void, never, R>) => Effect.andThen(first, Effect.fail("no"))
  expect(await withSlowWork((work) => failed(Workflows.step("charge", Effect.void, { undo: () => work })))).toEqual(
    once
  )
  expect(
    await withSlowWork((work) => failed(Workflow.withCompensation(Effect.void, () => Workflows.step("refund", work))))
  ).toEqual(once)
  expect(await withSlowWork((work) => Activity.make({ name: "work", execute: work }))).toEqual(once)
})

it.each([["random", Workflows.random], ["uuid", Workflows.uuid]] as const)(
  "%s outlasts the default retry",
  async (_, value: Effect.Effect<unknown, never, WorkflowEngine.WorkflowInstance>) => {
    const draw = failing(4)
    const random = { nextIntUnsafe: () => 1, nextDoubleUnsafe: () => (draw(), 0.5) }
    const body = (work: Effect.Effect<void>) =>
      Effect.andThen(
        Effect.provideService(value, Random.Random, random),
        Workflows.step("work", work, { timeout: "1 hour" })
      )
    expect(await withSlowWork(body)).toEqual({ begun: 1, ended: 1 })
  }
)

it.each<[object, RegExp]>([
  [{ steps: 3 }, /steps of Wrong is 3: write/],
  [{ steps: null }, /steps of Wrong is null: write/],
  [{ steps: { timeout: "1 month" } }, /in steps of Wrong, timeout "1 month" is no time/],
  [{ steps: { timeout: 0 } }, /in steps of Wrong, timeout .* at least 1 ms/],
  [{ steps: { retries: 3 } }, /unknown field "retries": write retry/],
  [{ steps: { limit: { key: "a" } } }, /unknown field "limit"/],
  [{ steps: { retry: 3 } }, /in steps of Wrong, retry is 3/],
  [{ steps: { retry: null } }, /in steps of Wrong, retry is null/],
  [{ steps: { retry: false } }, /write retry: . attempts: 1/],
  [{ steps: { retry: { maxAttempts: 3 } } }, /write attempts/],
  [{ steps: { retry: { attempts: 0 } } }, /attempts must be at least 1/],
  [{ steps: { retry: { then: "skip" } } }, /then must be "pause" or "fail"/],
  [{ steps: { retry: { delay: "soon" } } }, /retry.delay "soon" is no time/],
  [{ timeout: "1 hour" }, /Wrong has timeout, which is an option of steps: write steps: . timeout/],
  [{ retry: { attempts: 1 } }, /write steps: . retry/]
])("%j is refused where the workflow is defined", (settings, message) => {
  expect(() => workflow("Wrong", { key, run: async () => {}, ...settings })).toThrow(message)
  const plain = Workflow.make("Wrong", { payload: { id: Schema.String }, idempotencyKey: key })
  expect(() => Workflows.configure(plain, settings)).toThrow(message)
})

it("a hold uses up no time for retries, and the rest of that time still ends", async () => {
  let attempts = 0
  const Flow = flowOf((run) =>
    run.step("ship", () => Promise.reject(new Error(String(++attempts))), {
      retry: { for: "10 minutes", delay: "1 minute", maxDelay: "1 minute", then: "fail" }
    })
  )
  const app = await open({ workflows: [Flow] })
  const statusAfter = async (time: string) => (await app.skip(time), (await app.workflows.show(Flow, "a")).status)
  await app.start(Flow, { id: "a" })
  await app.skip("4 minutes")
  await app.workflows.hold(Flow)
  await app.skip("1 hour")
  await app.workflows.release(Flow)
  expect([await statusAfter("3 minutes"), await statusAfter("5 minutes")]).toEqual(["suspended", "failed"])
})

it("the error after the last attempt has the text of the program's error only in its cause", async () => {
  const Flow = flowOf((run) =>
    run.step("save", () => Promise.reject(new Error("a secret row")), { retry: { attempts: 1, then: "fail" } })
      .catch((error: Error) => [error.message, (error.cause as Error).message])
  )
  const result = await (await open({ workflows: [Flow] })).execute(Flow, { id: "a" })
  expect(result).toEqual([`the step "save" has failed in attempt 1`, "a secret row"])
})
