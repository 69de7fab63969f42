/** A workflow whose body each test gives, with a child, an actor and a queue. */
import { assert } from "@effect/vitest"
import { Client } from "@dkv/client"
import { Cause, Context, Effect, Exit, Layer, Schema, type Scope } from "effect"
import type { PersistedQueue } from "effect/persistence"
import { Rpc } from "effect/rpc"
import { Activity, DurableDeferred, DurableQueue, Workflow, type WorkflowEngine } from "effect/workflow"
import { Actor, type Actors, Workflows } from "../../src/index.ts"
import { DkvPersistedQueue } from "../../src/persistence.ts"
import * as Observed from "../Observed.ts"
import * as Runners from "../Runners.ts"
import * as Virtual from "../Virtual.ts"

export const options = {
  payload: { id: Schema.String, round: Schema.optional(Schema.Int) },
  success: Schema.String,
  error: Schema.String,
  idempotencyKey: ({ id }: { readonly id: string }) => id
}
export const [Flow, Child] = [Workflow.make("Flow", options), Workflow.make("Child", options)]
export const Jobs = DurableQueue.make({ ...options, name: "Jobs" })
export const Counter = Actor.make("Counter", { state: Schema.Int, initial: 0, calls: [Rpc.make("Add")] })

export type Body = Effect.Effect<unknown, string,
  Actors.Services | WorkflowEngine.WorkflowInstance | Scope.Scope | PersistedQueue.PersistedQueueFactory>
export type Code = Body | ((payload: typeof Flow.payloadSchema.Type) => Body)

/** The effects that have taken place. */
export const Seen = Context.Reference<Array<string>>("test/Seen", { defaultValue: () => [] })
export const note = (text: string): Effect.Effect<void> =>
  Effect.map(Effect.service(Seen), (seen) => void seen.push(text))

const work = (name: string, millis: number) => Effect.as(Effect.delay(note(name), millis), name)
export const act = (name: string, millis = 0) =>
  Activity.make({ name, success: Schema.String, execute: work(name, millis) })
export const compensated = <R>(effect: Effect.Effect<string, string, R>) =>
  Workflow.withCompensation(effect, (name) => Effect.asVoid(act(`undo ${name}`)))
export const step = (name: string, millis = 0) =>
  Workflows.step(name, work(name, millis), { success: Schema.String, undo: (result) => note(`undo ${result}`) })
export const refusal = (millis: number) =>
  Activity.make({ name: "refuse", error: Schema.String, execute: Effect.delay(Effect.fail("no"), millis) })

export const event = (name = "go") => DurableDeferred.make(name, { success: Schema.String })
export const go = DurableDeferred.await(event())
export const send = (name = "go", id = "one", value = name) =>
  Effect.flatMap(
    DurableDeferred.tokenFromPayload(event(name), { workflow: Flow, payload: { id } }),
    (token) => DurableDeferred.succeed(event(name), { token, value })
  )

export const inOrder = (...all: ReadonlyArray<Body>): Body => Effect.all(all)
export const atOnce = (...all: ReadonlyArray<Body>): Body => Effect.all(all, { concurrency: "unbounded" })

export const bodyOf = (code: Code) => (payload: typeof Flow.payloadSchema.Type) =>
  Effect.map(Effect.isEffect(code) ? code as Body : code(payload), String)

export const worker = DurableQueue.worker(Jobs, ({ id }) => work(`job ${id}`, 1000))

export const outcomeOf = (exit: Exit.Exit<string, unknown>): string =>
  Exit.isSuccess(exit)
    ? exit.value
    : Cause.hasInterruptsOnly(exit.cause)
    ? "interrupted"
    : `${Cause.hasDies(exit.cause) ? "died" : "failed"}: ${String(Cause.squash(exit.cause))}`

type Program = Layer.Layer<never, never, Actors.Services | PersistedQueue.PersistedQueueFactory>

export const program = (code: Code, child: Code = act("child", 1000)): Program =>
  Layer.mergeAll(
    Flow.toLayer(bodyOf(code)),
    Child.toLayer(bodyOf(child)),
    Counter.toLayer((self) => ({ Add: () => self.set(self.state + 1) }))
  )

export const open = Effect.gen(function*() {
  const cluster = yield* Observed.make
  const sharding = { shardsPerGroup: 2 }
  const { run } = yield* cluster.process(undefined, { sharding })
  const queues = Layer.provide(
    DkvPersistedQueue.layer({ prefix: "jobs/" }),
    Layer.succeed(Client.Client, cluster.client)
  )
  const add = (layer: Program, given: Partial<Actors.Options> = {}, faulty?: Runners.Faulty) =>
    cluster.process(Layer.provide(layer, queues), { ...given, sharding: { ...sharding, ...given.sharding } }, faulty)
  let stop: Effect.Effect<void> = Effect.void
  /** Replaces the runner. */
  const deploy: typeof add = (...given) =>
    Effect.suspend(() => Effect.map(Effect.andThen(stop, add(...given)), (runner) => (stop = runner.stop, runner)))
  const reaches = (status: Workflows.Status, id = "one") =>
    run(Runners.until(Workflows.show(Flow, id), (shown) => shown.status === status))
  const start = (id = "one") => run(Flow.execute({ id }, { discard: true }))
  return {
    ...cluster,
    seen: yield* Seen,
    run,
    add,
    deploy,
    queues,
    reaches,
    start,
    /** Starts a run, and waits until it has left the memory. */
    suspend: (id?: string) => Effect.andThen(start(id), reaches("suspended", id)),
    signal: (name?: string, id?: string) => run(send(name, id)),
    repair: (action: Workflows.Action, id = "one") => run(Workflows.repair(Flow, id, action)),
    outcome: (id = "one") => Effect.map(Effect.exit(run(Flow.execute({ id }))), outcomeOf),
    revision: Effect.map(cluster.client.getMany(["any"]), ({ revision }) => revision)
  }
})

export const test = (
  name: string,
  body: (flows: Effect.Success<typeof open>) => Effect.fn.Return<void, unknown, Effect.Services<typeof open>>,
  millisMax?: number
): void =>
  Virtual.test(name, () => Effect.provideService(Effect.flatMap(open, Effect.fnUntraced(body)), Seen, []), millisMax)

/** The outcome, or where the run is stuck, and then its effects. */
export const ends = Effect.fnUntraced(function*({ outcome, run, seen }: Effect.Success<typeof open>, expected: string) {
  const stuck = Effect.map(run(Workflows.show(Flow, "one")), ({ error, status }) => `still ${status} ${error ?? ""}`)
  const found = yield* Effect.timeoutOrElse(outcome(), { duration: 30_000, orElse: () => stuck })
  yield* Effect.sleep(4000)
  assert.strictEqual(`${found}; ${seen}`, expected)
})
export const replay = Workflows.sleep("replay", 1000)
export const ok = (...all: ReadonlyArray<Body>) => Effect.as(inOrder(...all), "ok")
export const child = Child.execute({ id: "one" })
export const childAgain = Workflows.join(Child, { id: "one" })
export const interrupt = { action: "interrupt" } as const
export const no = Effect.fail("no")
