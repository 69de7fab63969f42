/** Actions on many runs, a resume in a backoff, and what an operator sees of a run that has stopped. */
import { expect } from "@effect/vitest"
import { Clock, Effect } from "effect"
import { RunRepairs } from "../../src/admin.ts"
import { Workflows } from "../../src/index.ts"
import { until } from "../Runners.ts"
import { atOnce, Child, Flow, go, inOrder, interrupt, note, program, Seen, step, test } from "./Flows.ts"

const ids = (length: number): Array<string> => Array.from({ length }, (_, at) => `r${at}`)

test("the pages of an action reach each run once, while the runs change their status", function*(flows) {
  const { deploy, run, start, store } = flows
  yield* deploy(program(Effect.forever(inOrder(Workflows.sleep("tick", 700), step("work", 700)))))
  for (const id of ids(12)) yield* Effect.delay(start(id), 130)
  const filter = {
    name: "Flow",
    statuses: ["running", "suspended"],
    untilMillis: (yield* Clock.currentTimeMillis) + 1
  } as const
  const action = { action: "signal", event: "Ping", repeats: true } as const
  const counts: Array<number> = []
  let after: string | undefined
  do {
    const page: RunRepairs.Repaired = yield* Effect.delay(
      RunRepairs.many(store, filter, action, { limit: 5, after }),
      600
    )
    counts.push(page.runs)
    after = page.next
  } while (after !== undefined)
  expect(counts).toEqual([5, 5, 2])
  for (const id of ids(12)) expect((yield* run(Workflows.show(Flow, id))).unread?.count).toBe(1)
  expect(yield* run(Workflows.count({ statuses: ["paused", "failed"] }))).toEqual([])
})

const family = program(
  inOrder(step("parent"), atOnce(...ids(20).map((id) => Child.execute({ id })))),
  ({ id }) => inOrder(step(id), go)
)

for (const limit of [undefined, 3]) {
  test(
    `a kill of a parent and its children runs no undo (page: ${limit})`,
    function*({ deploy, run, seen, store, suspend }) {
      yield* Effect.andThen(deploy(family), Effect.andThen(suspend(), Effect.sleep(5000)))
      const filter = { status: "suspended", untilMillis: yield* Clock.currentTimeMillis } as const
      // With a slow operator, the runner acts on each kill before the next one is stored.
      const transact = ((given) => Effect.delay(store.client.transact(given), 500)) as typeof store.client.transact
      const slow = { ...store, client: { ...store.client, transact } }
      expect(yield* RunRepairs.many(slow, filter, { action: "kill" }, { limit })).toMatchObject({
        runs: 21,
        refused: 0
      })
      yield* Effect.sleep(5000)
      const { items } = yield* run(Workflows.list({ status: "failed" }))
      expect(items.filter(({ error }) => JSON.stringify(error).includes("killed"))).toHaveLength(21)
      expect(seen.filter((text) => text.startsWith("undo"))).toEqual([])
    }
  )
}

test("a child that is not killed with its parent is interrupted", function*({ deploy, run, seen, suspend }) {
  yield* Effect.andThen(deploy(family), Effect.andThen(suspend(), Effect.sleep(5000)))
  const ids = (yield* run(Workflows.list())).items.filter(({ key }) => key !== "r7").map(({ id }) => id)
  expect(yield* run(Workflows.repairAll({ ids }, { action: "kill" }))).toEqual({ runs: 20, refused: 0 })
  yield* Effect.sleep(5000)
  expect(seen.filter((text) => text.startsWith("undo"))).toEqual(["undo r7"])
})

const charge = (attempts: number) =>
  Effect.flatMap(
    Effect.service(Seen),
    (seen) =>
      Workflows.step("charge", ({ attempt }) => (seen.push(`attempt ${attempt}`), Effect.fail("no bank")), {
        retry: { attempts, delay: "10 minutes", maxDelay: "10 minutes" }
      })
  )

for (const place of ["in the cache", "only in the store", "beside a step that works"]) {
  test(`a resume ends one backoff of a run that is ${place}`, function*({ deploy, repair, run, seen, start }) {
    const code = atOnce(charge(9), place.startsWith("beside") ? step("slow", 40_000) : Workflows.sleep("nap", "1 hour"))
    yield* deploy(program(inOrder(code, note("over"))), place.startsWith("only") ? { workflowCacheBytes: 0 } : {})
    yield* Effect.andThen(start(), Effect.sleep(5000))
    expect((yield* run(Workflows.show(Flow, "one"))).isResumable).toBe(true)
    yield* Effect.andThen(repair({ action: "resume" }), Effect.sleep(10_000))
    expect(seen).toEqual(["attempt 1", "attempt 2"])
  })
}

test("the remedy of a pause names the step that has used its attempts", function*({ deploy, reaches, start }) {
  yield* Effect.andThen(deploy(program(charge(1))), start())
  expect((yield* reaches("paused")).remedy).toContain(`the step "charge" gets new attempts`)
})

test(
  "an interrupt shows while it waits, and ends the time of a wait",
  function*({ deploy, reaches, repair, run, start }) {
    yield* deploy(program(atOnce(step("slow", 20_000), go)))
    yield* Effect.andThen(start(), Effect.delay(repair(interrupt), 5000))
    yield* until(run(Workflows.show(Flow, "one")), ({ isStopping }) => isStopping)
    const { isResumable, isStopping, steps } = yield* reaches("failed")
    expect([isResumable, isStopping]).toEqual([false, false])
    const wait = steps.find(({ kind }) => kind === "event")!
    expect(wait.stoppedMillis! - wait.startedMillis).toBeGreaterThan(4000)
  }
)
