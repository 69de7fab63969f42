/** The executions of workflows, in the form in which Effect's `ClusterWorkflowEngine` stores them. */
import type { ClientError } from "@dkv/client"
import { KeyBounds } from "@dkv/protocol"
import { Effect, Option, Stream } from "effect"
import { Snowflake } from "effect/cluster"
import * as Limits from "../Limits.ts"
import * as Stored from "../messages/Stored.ts"
import * as Workflows from "../messages/Workflows.ts"
import * as Session from "../runners/Session.ts"
import * as Records from "../store/Records.ts"
import type { Store } from "../store/Store.ts"
import { AdminError } from "./AdminError.ts"
import { attempt, change, type Failure } from "./Application.ts"
import * as Keys from "./Keys.ts"
import { inboxes, requestAt } from "./Messages.ts"
import * as Pages from "./Pages.ts"
import { type Cause, errorOf, type Exit, type Progress, type Status, type Step, type Workflow } from "./Views.ts"

export interface Execution {
  readonly name: string
  readonly id: string
}

export interface Filter {
  readonly name?: string | undefined
  readonly status?: Status | undefined
}

export interface Details extends Workflow {
  /** In the order of their starts. */
  readonly steps: ReadonlyArray<Step>
  /** It has more than `Limits.listMax` steps, and some are left out. */
  readonly hasMoreSteps: boolean
}

/** By name and id. Running workflows are found in the inboxes. For any other status, all workflows are read. */
export const list = Effect.fnUntraced(function*(
  store: Store,
  { name, status }: Filter,
  paging: Pages.Paging
): Effect.fn.Return<Pages.Page<Workflow>, Failure> {
  const select = Effect.fnUntraced(function*(key: string) {
    const run = yield* requestAt(store, key)
    if (run === undefined || !Workflows.isRun(run.envelope)) return undefined
    const view = viewOf(run, yield* progressOf(store, run))
    return view.status === (status ?? view.status) ? view : undefined
  })
  const start = Keys.startOfWorkflows(name)
  if (status === "running") return yield* Pages.list(withoutSleeps(yield* inboxes(store, start), start), paging, select)
  const anyone = { entityType: "", entityId: "" }
  const ending = store.layout.keyed(anyone, "run", "").slice(store.layout.requests(anyone).length - 1)
  const source = withoutSleeps(Pages.range(store, Keys.requests(store.layout) + start), start)
  return yield* Pages.list(source, paging, (key) => key.endsWith(ending) ? select(key) : Effect.undefined)
})

/** The sleeps of all workflows are one type among those of the workflows. A list jumps over it. */
const withoutSleeps = (source: Pages.Source, start: string): Pages.Source => {
  const clocks = Keys.startOf({ entityType: Workflows.clockType })
  if (!clocks.startsWith(start)) return source
  const { end, key } = KeyBounds.ofPrefix(Buffer.from(clocks.slice(start.length)))
  return (after, limit) =>
    source(after !== undefined && KeyBounds.compare(after.subarray(0, key.length), key) === 0 ? end : after, limit)
}

export const show = Effect.fnUntraced(function*(store: Store, which: Execution): Effect.fn.Return<Details, Failure> {
  const run = yield* runOf(store, which)
  const { address } = run.envelope
  const steps = yield* Stored.requests(store, { ...address, entityType: Workflows.clockType }).pipe(
    Stream.concat(Stored.requests(store, address)),
    Stream.filter(({ envelope, key }) => !Workflows.isRun(envelope) && !isWakeUp(envelope.tag, key)),
    Stream.take(Limits.listMax + 1),
    Stream.mapEffect((record) => stepOf(store, record), { concurrency: Limits.readsMax }),
    Stream.runCollect
  )
  return {
    ...viewOf(run, yield* progressOf(store, run)),
    steps: steps.slice(0, Limits.listMax).sort((one, other) => one.startedMillis - other.startedMillis),
    hasMoreSteps: steps.length > Limits.listMax
  }
})

/** Runs a suspended workflow again from its start. Finished steps keep their results. */
export const resume = Effect.fnUntraced(function*(store: Store, which: Execution): Effect.fn.Return<void, Failure> {
  const run = yield* runOf(store, which)
  while (true) {
    const exit = yield* exitOf(store, run)
    if (exit === undefined || !Workflows.isSuspended(exit)) {
      return yield* refused(
        which,
        `is ${exit === undefined ? "running" : "finished"}: only a suspended one can be resumed`
      )
    }
    if (yield* change(store, (commits) => Stored.reset(store, commits, exit.requestId, exit.id))) return
  }
})

/** Does what `Workflow.interrupt` does. The workflow ends at its next step, and runs its compensations. This does not wait for that. */
export const interrupt = Effect.fnUntraced(function*(store: Store, which: Execution) {
  const run = yield* runOf(store, which)
  const exit = yield* exitOf(store, run)
  if (exit !== undefined && !Workflows.isSuspended(exit)) return yield* refused(which, "has finished already")
  // The id of a request must be unique, so this process takes a machine id as any caller does.
  const generator = yield* Snowflake.makeGenerator
  yield* Effect.catchTag(
    Session.make(store, Limits.leaseMillis, generator),
    "ActorsError",
    ({ message }) => AdminError.of("Refused", message)
  )
  const record: Records.Request = {
    envelope: {
      _tag: "Request",
      requestId: String(generator.nextUnsafe()),
      address: run.envelope.address,
      tag: "deferred",
      payload: { name: Workflows.interruptSignal, exit: { _tag: "Success", value: null } },
      headers: {}
    },
    key: Workflows.interruptSignal
  }
  const [name, value] = [Records.nameOf(record), Records.encode(record)]
  // At a conflict, the workflow has the signal already.
  yield* attempt(store, ({ expected, writes }) => {
    expected.set(store.layout.request(name), 0)
    writes.set(store.layout.request(name), value).set(store.layout.pending(name), value)
  })
}, Effect.scoped)

/** Removes a finished workflow with its steps. After that, the same payload starts a new one. */
export const purge = Effect.fnUntraced(function*(store: Store, which: Execution): Effect.fn.Return<void, Failure> {
  const run = yield* runOf(store, which)
  const exit = yield* exitOf(store, run)
  if (exit === undefined || Workflows.isSuspended(exit)) {
    return yield* refused(which, "has not finished: interrupt it first")
  }
  if (yield* Workflows.hasRunningParent(store, run)) {
    return yield* refused(which, "has a parent that would start it again: wait until that has finished")
  }
  yield* change(store, (commits) => Workflows.remove(store, commits, run))
  yield* store.client.delete(Keys.finished(store.layout, "workflows", exit))
})

/** A sleep ends by a deferred of its own. */
const isWakeUp = (tag: string, key = ""): boolean => tag === "deferred" && key.startsWith("DurableClock/")

const runOf = Effect.fnUntraced(function*(store: Store, { id, name }: Execution) {
  const run = yield* Stored.request(store, { entityType: Workflows.typePrefix + name, entityId: id }, "run", "")
  return Option.isSome(run)
    ? run.value
    : yield* AdminError.of("NotFound", `there is no workflow ${name} "${id}": give an execution id from the list`)
})

const refused = ({ id, name }: Execution, why: string): AdminError =>
  AdminError.of("Refused", `the workflow ${name} "${id}" ${why}`)

const exitOf = (store: Store, { envelope }: Records.Request) =>
  Effect.map(
    Pages.read(store, store.layout.replies(envelope.requestId)),
    (stored) => stored && Records.exitOf(Records.decode(stored))
  )

const viewOf = ({ envelope: { address, payload, requestId } }: Records.Request, progress: Progress): Workflow => ({
  name: address.entityType.slice(Workflows.typePrefix.length),
  id: address.entityId,
  // The engine keeps the parent in the payload.
  payload: Object.fromEntries(Object.entries(payload as object).filter(([field]) => !field.startsWith("~effect/"))),
  startedMillis: Keys.millisOf(requestId),
  ...progress
})

const stepOf = (store: Store, record: Records.Request): Effect.Effect<Step, ClientError> =>
  Effect.map(progressOf(store, record), (progress) => ({
    kind: record.envelope.address.entityType === Workflows.clockType ? "sleep" : record.envelope.tag,
    name: record.key ?? "",
    startedMillis: Keys.millisOf(record.envelope.requestId),
    ...record.deliverAt !== undefined && { dueMillis: record.deliverAt },
    ...progress
  }))

const progressOf = (store: Store, record: Records.Request): Effect.Effect<Progress, ClientError> =>
  Effect.map(exitOf(store, record), (reply) => {
    if (reply === undefined) return { status: "running" }
    const { envelope } = record
    const { exit } = reply
    const isWrapped = Workflows.isRun(envelope) || envelope.tag === "activity" || envelope.tag === "deferred"
    const outcome = isWrapped && exit._tag === "Success" ? exit.value as Outcome : exit
    return { ...progressAfter(outcome), stoppedMillis: Keys.millisOf(reply.id) }
  })

/** A run and an activity reply with Effect's `Workflow.Result`, and a deferred with an exit. */
type Outcome =
  | Exit
  | { readonly _tag: "Complete"; readonly exit: Exit }
  | { readonly _tag: "Suspended"; readonly cause?: Cause | null }

const progressAfter = (outcome: Outcome): Progress => {
  switch (outcome._tag) {
    case "Complete":
      return progressAfter(outcome.exit)
    case "Suspended":
      return { status: "suspended", ...outcome.cause && { error: errorOf(outcome.cause) } }
    case "Success":
      return { status: "completed", result: outcome.value }
    case "Failure":
      return { status: "failed", error: errorOf(outcome.cause) }
  }
}
