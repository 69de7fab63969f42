/**
 * The workflows of `ActorUpgrade`. Each activity appends a line to a file, which shows a step that is lost, repeated or early. Some runs
 * are at work while the runners change, and others wait through one or several of these stages.
 */
import { readFileSync } from "node:fs"
import { join } from "node:path"
import assert from "node:assert"

const file = "steps.txt"

/** The stages that a run of the kind `tour` goes through, with one step in each. */
export const stageCount = 6
const tourCount = 12

const [shipped, undone] = ["reserve pay ship", "reserve pay refund release"]

/** The steps of each kind of run. */
const expected: Readonly<Record<string, string>> = {
  nap: shipped,
  sleep: shipped,
  event: shipped,
  parent: shipped,
  queue: "reserve pay pack ship",
  refused: undone,
  interrupted: undone,
  interruptedParent: undone,
  tour: `reserve pay ${[...Array(stageCount).keys()].join(" ")} ship`
}

export interface Listed {
  readonly id: string
  readonly status: string
}

/** Whether the tours of both callers have made their step of a stage. */
export const haveToured = (folder: string, stage: number): boolean =>
  new Set(readFileSync(join(folder, file), "utf8").match(new RegExp(`^\\S+ tour ${stage} `, "gm"))).size ===
  2 * tourCount

/** Checks the steps of all runs, and the operator's list. Only the last step of a run on the runner `killed` may take place again. */
export const check = (folder: string, killed: number, listed: ReadonlyArray<Listed>): void => {
  const lines = readFileSync(join(folder, file), "utf8").trimEnd().split("\n").map((line) => {
    const [id, kind, step, version, pid] = line.split(" ") as [string, string, string, string, string]
    return { id, kind, step, version, pid: Number(pid) }
  })
  const runs = Map.groupBy(lines, ({ id }) => id)
  const statuses = new Map(listed.map(({ id, status }) => [id, status]))
  const problems = [...runs].flatMap(([id, all]) => {
    const [{ kind }, inDoubt] = [all[0]!, all.findLastIndex(({ pid }) => pid === killed)]
    const steps = all.map(({ step }) => step).filter((step, at) => at !== inDoubt || step !== all[at + 1]?.step).join(
      " "
    )
    return steps === expected[kind] && statuses.get(id) === (steps === undone ? "failed" : "completed")
      ? []
      : [
        `${kind} ${id} is ${statuses.get(id) ?? "not listed"} after ${
          all.map(({ step, version }) => `${step} (${version})`).join(", ")
        }`
      ]
  })
  assert(
    problems.length === 0,
    `${problems.length} of ${runs.size} runs are wrong:\n${problems.slice(0, 20).join("\n")}`
  )
  assert(listed.length === runs.size, `the list has ${listed.length} runs instead of ${runs.size}`)
  assert(
    runs.values().some((all) => /old.*new.*old.*new/.test(all.map(({ version }) => version).join())),
    "no run has moved back to an old runner"
  )
}

/** A module with the layer `Live` for a runner, and `load` for a caller. `stage(n)` waits until stage n has begun. */
export const source = (scope: string, version: "old" | "new"): string => `
  import { DkvPersistedQueue } from "${scope}/actors/persistence"
  import { Effect, Exit, Fiber, Layer, Schedule, Schema } from "effect"
  import { Activity, DurableClock, DurableDeferred, DurableQueue, Workflow } from "effect/workflow"
  import { appendFileSync } from "node:fs"

  const { String: Text } = Schema
  const stages = [...Array(${stageCount}).keys()]
  const Order = Workflow.make("Order", {
    payload: { id: Text, kind: Text, caller: Text },
    success: Text,
    error: Text,
    idempotencyKey: ({ caller, id, kind }) => [caller, kind, id].join()
  })
  const queueOf = (name) => DurableQueue.make({ name, payload: { id: Text }, success: Text, idempotencyKey: ({ id }) => id })
  const queues = DkvPersistedQueue.layer({ prefix: "jobs/", leaseTtl: "1 minute" })
  const event = (name) => DurableDeferred.make("event " + name, { success: Text })
  const childOf = (order) => {
    const kind = { parent: "event", interruptedParent: "interrupted" }[order.kind]
    return kind && { ...order, kind, id: "child " + order.id }
  }
  const note = (id, kind, step) =>
    Effect.sync(() => (appendFileSync("${file}", [id, kind, step, "${version}", process.pid].join(" ") + "\\n"), step))

  export const Live = Order.toLayer(Effect.fn(function*(order, id) {
    const { caller, kind } = order
    const step = (name) => Activity.make({ name, success: Text, execute: Effect.tap(note(id, kind, name), Effect.sleep(50)) })
    yield* Order.withCompensation(step("reserve"), () => step("release"))
    const receipt = yield* Order.withCompensation(step("pay"), () => step("refund"))
    let answer = "yes"
    if (kind === "nap") yield* DurableClock.sleep({ name: kind, duration: 1500 })
    else if (kind === "sleep") yield* DurableClock.sleep({ name: kind, duration: 1500, inMemoryThreshold: 0 })
    else if (kind === "queue") answer = yield* DurableQueue.process(queueOf(caller), { id })
    else if (kind === "tour") for (const at of stages) yield* Effect.andThen(DurableDeferred.await(event(at)), step(String(at)))
    else answer = yield* childOf(order) ? Order.execute(childOf(order)) : DurableDeferred.await(event("go"))
    if (kind === "refused" || receipt !== "pay") return yield* Effect.fail("no")
    return yield* Effect.as(step("ship"), answer)
  })).pipe(Layer.provide(queues))

  const send = (executionId, name) => {
    const token = DurableDeferred.tokenFromExecutionId(event(name), { workflow: Order, executionId })
    return DurableDeferred.succeed(event(name), { token, value: "yes" })
  }
  const untilResult = (id, tag) =>
    Effect.repeat(Order.poll(id), { until: ({ value }) => value?._tag === tag, schedule: Schedule.spaced(300) })
  const each = (all, use) => Effect.forEach(all, use, { concurrency: "unbounded" })

  export const load = Effect.fn(function*(stage, isOver) {
    /** What each unfinished run waits for. */
    const holds = new Map()
    const run = Effect.fn(function*(kind, name, hold) {
      const order = { id: name, kind, caller: "${version}" }
      const [id, waiter] = yield* Effect.forEach([order, childOf(order) ?? order], (one) => Order.executionId(one))
      const isInterrupted = kind.startsWith("interrupted")
      holds.set(id, hold)
      const fiber = yield* Effect.forkChild(Order.execute(order))
      if (kind === "tour") for (const at of stages) yield* Effect.andThen(stage(at), send(id, at))
      else if (isInterrupted) yield* Effect.all([untilResult(waiter, "Suspended"), hold, Order.interrupt(id)])
      else if (["event", "parent", "refused"].includes(kind)) yield* Effect.andThen(hold, send(waiter, "go"))
      const exit = yield* Fiber.await(fiber)
      const answer = Exit.isSuccess(exit) ? exit.value : exit.cause.reasons[0].error
      if (answer !== (isInterrupted ? undefined : kind === "refused" ? "no" : "yes")) throw new Error([kind, id, exit].join(" "))
      yield* untilResult(waiter, "Complete")
      holds.delete(id)
    })
    const pack = ({ id }) => Effect.as(Effect.andThen(note(id, "queue", "pack"), holds.get(id) ?? Effect.void), "yes")
    yield* Effect.forkChild(DurableQueue.makeWorker(queueOf("${version}"), pack, { concurrency: 2 * stages.length + 1 }))
    const lane = Effect.fn(function*(kind) {
      for (let count = 0; !isOver(); count++) yield* run(kind, "lane " + count, Effect.sleep(count % 3 * 1000))
    })
    const waiting = (kind) =>
      each(stages, (at) => Effect.andThen(stage(at), each([1, 3], (more) => run(kind, at + "+" + more, stage(at + more)))))
    yield* each(${JSON.stringify(Object.keys(expected))}, (kind) =>
      kind === "tour"
        ? each(Array(${tourCount}).keys(), (at) => run(kind, String(at)))
        : Effect.all([lane(kind), waiting(kind)], { concurrency: 2 }))
  }, Effect.provide(queues))
`
