/** Nothing waits for a runtime that has closed. */
import { Client } from "@dkv/client"
import { assert } from "@effect/vitest"
import { Effect, Exit, Fiber, Layer, Logger, Record, Schema, Scope, Stream } from "effect"
import { ClusterSchema, Entity } from "effect/cluster"
import { PersistedQueue } from "effect/persistence"
import { Rpc } from "effect/rpc"
import { DurableQueue } from "effect/workflow"
import { Actors, DurableStream, Workflows } from "../../src/index.ts"
import { DkvPersistedQueue } from "../../src/persistence.ts"
import { Counter, Flow, go, Jobs, note, ok, type open, program, send, step, test } from "./Flows.ts"

const Tokens = DurableStream.make("Tokens", { value: Schema.String })
const Message = Workflows.event("Message", { success: Schema.String, repeats: true })
const Single = Workflows.event("Single", { success: Schema.String })
/** No runner has it, so its calls wait. */
const Absent = Entity.make("Absent", [Rpc.make("Stored").annotate(ClusterSchema.Persisted, true), Rpc.make("Volatile")])

const runId = (id: string) => Flow.executionId({ id })
const queue = PersistedQueue.make({ name: "queue", schema: Schema.String })
const take = Effect.flatMap(queue, ({ take }) => take(note))

type Operation = Effect.Effect<unknown, unknown, Actors.Services | PersistedQueue.PersistedQueueFactory>

const operations = {
  execute: Flow.execute({ id: "two" }),
  start: Flow.execute({ id: "three" }, { discard: true }),
  deferred: send("other"),
  singleEvent: Workflows.emit(Flow, "one", Single, "text"),
  repeatedEvent: Workflows.emit(Flow, "one", Message, "text"),
  poll: Effect.flatMap(runId("one"), (id) => Flow.poll(id)),
  interrupt: Effect.flatMap(runId("other"), (id) => Flow.interrupt(id)),
  resume: Effect.flatMap(runId("one"), (id) => Flow.resume(id)),
  repair: Workflows.repair(Flow, "one", { action: "resume" }),
  changesOfRun: Stream.runDrain(Workflows.changes(Flow, "one")),
  streamOfRun: Stream.runDrain(DurableStream.read(Flow, "one", Tokens)),
  streamOfActor: Stream.runDrain(DurableStream.read(Counter, "one", Tokens)),
  changesOfActor: Stream.runDrain(Counter.changes("one")),
  call: Counter.call("one").Add(),
  callAfterSend: Effect.andThen(Counter.send("two").Add(), Counter.call("two").Add()),
  storedRequest: Effect.flatMap(Absent.client, (make) => make("one").Stored()),
  volatileRequest: Effect.flatMap(Absent.client, (make) => make("one").Volatile()),
  ready: Actors.ready,
  take
}

/** A process that only calls, with queues. Each of its commits takes 100 ms. */
const caller = Effect.fnUntraced(function*({ process }: Effect.Success<typeof open>) {
  const own = yield* process(undefined, { sharding: { shardsPerGroup: 2 } }, { around: Effect.delay(100) })
  const scope = yield* Scope.fork(yield* Effect.scope)
  const layer = Layer.provide(DkvPersistedQueue.layer({ prefix: "jobs/" }), Layer.succeed(Client.Client, own.client))
  const queues = yield* Layer.buildWithScope(layer, scope)
  return {
    ...own,
    closeQueues: Scope.close(scope, Exit.void),
    fork: (operation: Operation) => Effect.forkScoped(own.run(Effect.provideContext(operation, queues)))
  }
})

/** The names of the fibers that still wait after 40 seconds. */
const waiting = (fibers: Record<string, Fiber.Fiber<unknown, unknown>>) =>
  Effect.map(
    Effect.timeoutOption(Fiber.awaitAll(Object.values(fibers)), 40_000),
    () => Object.keys(fibers).filter((name) => fibers[name]!.pollUnsafe() === undefined)
  )

for (const client of ["stays open", "closes after it", "closes before it"]) {
  for (
    const [when, millis] of [
      ["long before", 100],
      ["during a commit before", 950],
      ["with", 1000],
      ["after", 5000]
    ] as const
  ) {
    test(`each operation ends if it begins ${when} the close of its runtime, whose client ${client}`, function*(flows) {
      yield* Effect.all([flows.deploy(program(go)), flows.suspend(), flows.suspend("other")])
      const { closeClient, closeQueues, fork, stop } = yield* caller(flows)
      const fibers = yield* Effect.all(Record.map(operations, (one: Operation) => fork(Effect.delay(one, millis))))
      yield* Effect.sleep(1000)
      if (client === "closes before it") yield* closeClient
      yield* Effect.andThen(closeQueues, stop)
      if (client === "closes after it") yield* closeClient
      assert.deepStrictEqual(yield* waiting(fibers), [])
    })
  }
}

for (const [what, close] of [["layer", "closeQueues"], ["client", "closeClient"]] as const) {
  test(`the workers of a queue end, and do not spin, when its ${what} closes`, function*(flows) {
    const own = yield* caller(flows)
    let lines = 0
    // A worker that spins logs in each round. It is ended here, because it would keep virtual time from passing.
    const logger = Logger.make(({ fiber }) => ++lines > 9 && fiber.interruptUnsafe())
    const worker = Effect.provide(DurableQueue.makeWorker(Jobs, () => Effect.succeed("")), Logger.layer([logger]))
    const fibers = { early: yield* own.fork(worker), late: yield* own.fork(Effect.delay(worker, 20_000)) }
    yield* Effect.delay(own[close], 1000)
    assert.deepStrictEqual(yield* waiting(fibers), [])
    assert.isAtMost(lines, 1)
  })
}

test("a runner that stops in order lets a step finish with all that it calls", function*(flows) {
  const { call, deferred, repeatedEvent, resume, singleEvent, start } = operations
  const reads = [Stream.runHead(Workflows.changes(Flow, "one")), Stream.runHead(Counter.changes("one"))]
  const job = Effect.andThen(Effect.flatMap(queue, ({ offer }) => offer("taken")), take)
  const calls = Effect.all([call, deferred, repeatedEvent, resume, singleEvent, start, ...reads, job], {
    discard: true
  })
  const slow = Workflows.step("slow", Effect.delay(Effect.andThen(Effect.orDie(calls), note("done")), 1000))
  const runner = yield* flows.deploy(program(({ id }) => id === "slow" ? slow : go))
  yield* Effect.all([flows.suspend(), flows.start("slow")])
  yield* Effect.delay(runner.stop, 500)
  assert.deepStrictEqual(flows.seen, ["taken", "done"])
})

test("a runner can stop after its client has closed, and the next one finishes its run", function*(flows) {
  const code = program(ok(step("first", 1000), step("second")))
  const runner = yield* flows.add(code)
  yield* Effect.all([flows.start(), Effect.delay(runner.closeClient, 500), Effect.sleep(2000)])
  assert.deepStrictEqual(yield* waiting({ stop: yield* Effect.forkScoped(runner.stop) }), [])
  yield* flows.add(code)
  assert.strictEqual(yield* flows.outcome(), "ok")
})
