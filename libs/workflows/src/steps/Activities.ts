/** Effect's `Activity`. Its name and its attempt identify it, so a repeated name gets the first result. That is right only for the same object. */
import { Cause, Clock, Context, Effect, Exit, Fiber, Scope } from "effect"
import { ClusterSchema } from "effect/cluster"
import { type Activity, Workflow } from "effect/workflow"
import * as Changes from "@dkv/shards/storage/Changes"
import type { Body } from "../body/Body.ts"
import { withSleep } from "../body/BodyScheduler.ts"
import * as Task from "../body/Task.ts"
import * as Exits from "../journal/Exits.ts"
import * as Format from "../journal/Format.ts"
import * as WaitSteps from "./WaitSteps.ts"

type Any = Activity.Any & Exits.Schemas

export const perform = (body: Body, activity: Any, attempt: number): Effect.Effect<Exits.Any> => {
  const { errorSchema, name, successSchema } = activity
  if (name.startsWith(Format.clockPrefix)) return briefSleep(body, activity, attempt)
  const task = {
    kind: "activity",
    name: `${name}/${attempt}`,
    successSchema,
    errorSchema,
    work: work(activity)
  } as const
  return Effect.withFiber((fiber) => {
    const job = fiber.getRef(Task.Within)
    const own = asked.get(body) ?? asked.set(body, new Map()).get(body)!
    const first = own.get(task.name)
    // A further attempt of a step makes the activities within it again.
    const isNewAttempt = first?.job !== job && first?.job?.step.key === job?.step.key
    if (first === undefined || isNewAttempt) own.set(task.name, { activity, job })
    const isRepeat = first !== undefined && !isNewAttempt && first.activity !== activity
    return isRepeat ? Effect.andThen(refuseRepeat(body, "activity", name), body.perform(task)) : body.perform(task)
  })
}

/** The activities that a body has asked for, by the names of their steps. */
const asked = new WeakMap<Body, Map<string, { readonly activity: Any; readonly job: Task.Job | undefined }>>()

/** Effect makes an activity of a short sleep. Here it becomes a stored sleep, so that it does not delay a handover. */
const briefSleep = Effect.fnUntraced(function*(body: Body, activity: Any, attempt: number) {
  const name = activity.name.slice(Format.clockPrefix.length)
  const inLayout1 = `activity/${activity.name}/${attempt}`
  if (body.state.journal.entries.has(inLayout1)) return void body.state.cursor.taken.add(inLayout1)
  let millis = 0
  const measuring = withSleep(yield* Clock.Clock, (given) => Effect.sync(() => void (millis = given)))
  yield* Effect.provideService(activity.executeEncoded as Effect.Effect<void>, Clock.Clock, measuring)
  yield* sleep(body, attempt > 1 ? `${name}/${attempt}` : name, millis, true)
}, Effect.as(Exit.void))

/** A sleep of `DurableClock`. */
export const sleep = Effect.fnUntraced(function*(body: Body, name: string, millis: number, isResident = false) {
  const { cursor, journal, steps } = body.state
  const key = Format.keyOf({ kind: "sleep", name })
  // Two races may share a deadline that is not over.
  const isOver = cursor.taken.has(key) && !steps.open.has(key) && journal.entries.get(key)?.position !== undefined
  if (isOver) yield* refuseRepeat(body, "sleep", name)
  yield* WaitSteps.sleep(body, name, millis, { isResident })
})

/** `Activity.retry` makes its own activities and sleeps anew each time. */
const refuseRepeat = (body: Body, kind: "activity" | "sleep", name: string): Effect.Effect<void> =>
  Effect.withFiber((fiber) => {
    if (name.startsWith("Activity.retry/")) return Effect.void
    const text = `repeats the name of the ${kind} "${name}", which takes place only once: ` +
      `give each its own name, or use Workflows.${kind === "sleep" ? "sleep" : "step"}, which numbers repeated names`
    if (fiber.getRef(Task.Within) === undefined) return Effect.sync(() => body.pauseAtDoubt(text))
    body.pause(new Error(`its code ${text}`))
    return Workflow.suspend(body.instanceOf(fiber.context))
  })

const work = (activity: Any): Task.Work =>
  Task.withInstance(({ state }, instance) => {
    // A failed compensation does not suspend its run.
    instance.interrupted = state.isUndoing
    const changes = Context.get(activity.annotations, ClusterSchema.WithTransaction) ? new Changes.Changes() : undefined
    const executed = Effect.tap(
      Workflow.intoResult(activity.executeEncoded as Effect.Effect<unknown, unknown>),
      (result) => result._tag === "Complete" ? Effect.void : release(instance)
    )
    return Effect.map(Effect.provideService(executed, Changes.Current, changes), (result) => {
      if (changes !== undefined) changes.isOpen = false
      if (result._tag === "Complete") {
        const stack = Exit.isFailure(result.exit) ? Exits.stackIn(result.exit.cause) : undefined
        return Task.result(Exits.withStack(Exits.ofEncoded(result.exit), stack), changes)
      }
      const error = Cause.squash(result.cause ?? Cause.empty)
      return { _tag: "Parked", pause: result.failed === true ? { status: "suspended", error } : undefined }
    })
  })

/** A suspended activity begins again with another instance. So the resources of this one are released, but no compensation runs. */
const release = (instance: Task.Instance): Effect.Effect<void> => {
  instance.abandoned = true
  // A step within a finalizer ends its fiber.
  return Effect.flatMap(
    Effect.flatMap(Effect.forkChild(Scope.close(instance.scope, Exit.interrupt())), Fiber.await),
    (exit) =>
      Exit.isSuccess(exit) || Cause.hasInterruptsOnly(exit.cause)
        ? Effect.void
        : Effect.logWarning("a suspended activity cannot release its resources", exit.cause)
  )
}
