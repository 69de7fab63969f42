/** What an operator does with a run. Each action is stored, and the owner of the run carries it out. None waits for that. */
import * as Sweep from "@dkv/workflows/removal/ValueSweep"
import * as Values from "@dkv/workflows/large/Values"
import { Transaction } from "@dkv/client"
import { Clock, Effect, Schedule } from "effect"
import { Snowflake } from "effect/cluster"
import * as Limits from "@dkv/shards/base/Limits"
import * as StoredRequests from "@dkv/shards/storage/StoredRequests"
import * as Session from "@dkv/shards/placement/Session"
import type { Store } from "@dkv/shards/storage/Store"
import * as Exits from "@dkv/workflows/journal/Exits"
import * as Format from "@dkv/workflows/journal/Format"
import type { Journal } from "@dkv/workflows/journal/Journal"
import * as OpenSteps from "@dkv/workflows/journal/OpenSteps"
import * as Removal from "@dkv/workflows/removal/Removal"
import * as RunRequests from "@dkv/workflows/requests/RunRequests"
import { AdminError } from "../AdminError.ts"
import { attempt, change, type Failure } from "../Application.ts"
import { type Execution, type Lookup, type Filter, find, list, load } from "./RunQueries.ts"
import * as AdminKeys from "../AdminKeys.ts"
import * as EventQueue from "@dkv/workflows/requests/EventQueue"
import type { Paging } from "../Pages.ts"
import type { Workflow } from "../Views.ts"
import * as Kills from "./Kills.ts"
import * as Remedies from "./Remedies.ts"
import { labelsOf } from "./RunFilters.ts"
import { withRank } from "@dkv/shards/storage/space/Overdraft"
import { ranks } from "@dkv/shards/storage/space/Thresholds"
import * as KeptSteps from "@dkv/workflows/owner/KeptSteps"
import * as ShortRuns from "@dkv/workflows/short/ShortRuns"
import * as Seeds from "@dkv/workflows/requests/Seeds"
import * as SharedJournal from "@dkv/workflows/journal/SharedJournal"

export type Action =
  | { readonly action: "resume" | "kill" | "purge" }
  /** `mode` takes the place of the option `onInterrupt` of the workflow. */
  | { readonly action: "interrupt"; readonly mode?: "throw" | "undo" | undefined }
  /** Without `from`, all steps run again. */
  | { readonly action: "restart"; readonly from?: string | undefined }
  | { readonly action: "skip"; readonly step: string }
  /** The value is JSON, as the schema of the event encodes it. By default, the event `repeats` if it has an idempotency key, or if the journal of the run shows that. */
  | {
    readonly action: "signal"
    readonly event: string
    readonly value?: unknown
    readonly repeats?: boolean | undefined
    readonly idempotencyKey?: string | undefined
  }

export interface Repaired {
  readonly runs: number
  /** Those for which the action was refused, and the reason for the first. */
  readonly refused: number
  readonly reason?: string
  /** With a `limit`: the `after` of the next page, if there may be more. */
  readonly next?: string
}

/** A store, and unique ids if the process has them. */
export type Operator = Store & { readonly nextId?: () => string }

export const one = (operator: Operator, which: Lookup, action: Action): Effect.Effect<void, Failure> =>
  action.action === "purge"
    ? purge(operator, which)
    : withIds(operator, (nextId) => apply(operator, nextId, which, action, true))

/**
 * Applies an action to all runs of a filter that have started before now, once to each. With a `limit`, it takes only one page of
 * them. All pages need the same filter, with `untilMillis`. `actionFor` may change an event for a run, or refuse it.
 */
export const many = (
  operator: Operator,
  filter: Filter,
  action: Action,
  paging: Paging = {},
  actionFor: (run: Workflow) => Effect.Effect<Action, Failure> = () => Effect.succeed(action)
): Effect.Effect<Repaired, Failure> => {
  const all = Effect.fnUntraced(function*(repair: Repair) {
    const untilMillis = filter.untilMillis ?? (yield* Clock.currentTimeMillis) + Limits.tickMillis
    const bounded = { ...filter, untilMillis }
    let sum = none
    for (let { after } = paging;;) {
      const { items, next } = yield* list(operator, bounded, { after, limit: paging.limit ?? Limits.batchMax })
      sum = sumOf(sum, yield* repair(items, bounded))
      if (next === undefined) return sum
      if (paging.limit !== undefined) return { ...sum, next }
      after = next
    }
  })
  if (filter.name === undefined && (filter.status ?? filter.ids) === undefined && labelsOf(filter).length === 0) {
    return Effect.fail(
      AdminError.of("Invalid", "an action on many runs needs the name of a workflow, or a status, a label or a limit")
    )
  }
  if (action.action === "restart" && filter.status === undefined) {
    return Effect.fail(
      AdminError.of("Invalid", "a restart of many runs needs a status, because it would also repeat the completed ones")
    )
  }
  // A purge needs no ids, so it also works while an alarm stops all puts.
  if (action.action === "purge") return all((runs) => purgeAll(operator, runs))
  return withIds(operator, (nextId) => {
    const singly = (runs: ReadonlyArray<Workflow>) =>
      each(
        runs,
        (run) => Effect.flatMap(actionFor(run), (own) => apply(operator, nextId, run, own, filter.status === "failed"))
      )
    if (action.action !== "kill") return all(singly)
    const killed = new Set<string>()
    return all(Effect.fnUntraced(function*(runs, bounded) {
      const refusals = yield* singly(runs.filter((run) => !Kills.isOpen(run) && !killed.has(run.id)))
      const ids = yield* Kills.withRelatives(operator, nextId, bounded, runs.filter(Kills.isOpen))
      for (const id of ids) killed.add(id)
      return sumOf(refusals, { runs: ids.length, refused: 0 })
    }))
  })
}

/** Acts on one page of the runs of a filter. */
type Repair = (runs: ReadonlyArray<Workflow>, filter: Filter) => Effect.Effect<Repaired, Failure>

const none: Repaired = { runs: 0, refused: 0 }

const sumOf = (first: Repaired, second: Repaired): Repaired => ({
  ...second,
  ...first,
  runs: first.runs + second.runs,
  refused: first.refused + second.refused
})

const each = (
  runs: ReadonlyArray<Workflow>,
  repair: (run: Workflow) => Effect.Effect<void, Failure>
): Effect.Effect<Repaired, Failure> => {
  const counted = (run: Workflow): Effect.Effect<Repaired, Failure> =>
    Effect.catch(
      Effect.as(repair(run), { runs: 1, refused: 0 }),
      (error) =>
        error instanceof AdminError && error.reason !== "Invalid"
          ? Effect.succeed({ runs: 0, refused: 1, reason: error.message })
          : Effect.fail(error)
    )
  return Effect.map(Effect.forEach(runs, counted, { concurrency: Limits.batchMax }), (all) => all.reduce(sumOf, none))
}

/** The id of a request must be unique, so a process without one takes a machine id as any caller does. */
export const withIds = Effect.fnUntraced(
  function*<A>(operator: Operator, use: (nextId: () => string) => Effect.Effect<A, Failure>) {
    if (operator.nextId !== undefined) return yield* use(operator.nextId)
    const generator = yield* Snowflake.makeGenerator
    yield* Effect.catchTag(
      Session.make(withRank(operator, ranks.control), Limits.leaseMillis, generator),
      "ActorsError",
      ({ message }) => AdminError.of("Refused", message)
    )
    return yield* use(() => String(generator.nextUnsafe()))
  },
  Effect.scoped
)

/** With `mayRevive`, a resume also reaches a run that has died. One for all runs of a workflow must not. */
const apply = Effect.fnUntraced(
  function*(
    store: Store,
    nextId: () => string,
    given: Lookup,
    action: Action,
    mayRevive: boolean
  ): Effect.fn.Return<void, Failure> {
    let found = yield* find(store, given)
    for (; action.action === "restart" && found.start.result !== undefined; found = yield* find(store, given)) {
      yield* change(store, (commits) => ShortRuns.expand(store, commits, found))
    }
    const { head, replyId, result, start: { envelope: { address, requestId }, ownKey } } = found
    const which = { ...given, key: ownKey ?? given.id }
    const status = Format.statusOf(result, head)
    const send = (name: string, value?: unknown, idempotencyKey?: string) =>
      change(
        store,
        (commits) =>
          RunRequests.signal({ store, commits, nextId }, address, { name, exit: Exits.success(value), idempotencyKey })
      )
    if (action.action === "signal" && Format.isControl(action.event)) {
      return yield* AdminError.of("Invalid", `${action.event} is no event of a program`)
    }
    if (
      action.action === "signal" &&
      (action.repeats ?? (action.idempotencyKey !== undefined || repeatsIn(yield* load(store, which), action.event)))
    ) {
      const sent = { name: action.event, exit: Exits.success(action.value), idempotencyKey: action.idempotencyKey }
      const refusal = yield* change(
        store,
        (commits) =>
          Effect.catchTag(EventQueue.send({ store, commits, nextId }, address, sent), "Refused", Effect.succeed)
      )
      return refusal ? yield* AdminError.of("Refused", refusal.message) : undefined
    }
    const restart = Effect.fnUntraced(function*(value: Format.Restart) {
      if (!(yield* send(Format.control.restart, value))) return yield* refused(which, "is being restarted")
      // From now on, a caller waits for the new result.
      if (replyId !== undefined) {
        yield* change(store, (commits) => StoredRequests.reset(store, commits, requestId, replyId))
      }
    })
    if (action.action === "resume" && status === "failed" && mayRevive) {
      const why = Remedies.whyNoResume(yield* load(store, which))
      return yield* why === undefined
        ? restart({ from: Format.afterAllSteps, isBeforeUndoing: true })
        : refused(which, why)
    }
    if (result?._tag === "Complete" && action.action !== "restart") return yield* refused(which, "has finished already")
    switch (action.action) {
      case "interrupt": {
        const { mode } = action
        if (mode !== undefined && !Format.interruptModes.includes(mode)) {
          return yield* AdminError.of(
            "Invalid",
            `the mode of an interrupt is ${JSON.stringify(mode)}: give "throw" or "undo"`
          )
        }
        if ((yield* send(Format.control.interrupt, mode)) || mode === undefined) return
        if (mode === "throw" && (yield* load(store, which)).interruptMode === "undo") {
          return yield* refused(which, "is interrupted with the mode undo already, and that cannot be taken back")
        }
        return void (yield* send(Format.control[mode]))
      }
      case "kill":
        return void (yield* send(Format.control.kill))
      case "resume": {
        const hasBackoff = Remedies.hasBackoff(yield* load(store, which))
        if (status === "running" && !hasBackoff) {
          return yield* refused(which, "is running: only a suspended, paused or blocked one can be resumed")
        }
        yield* change(store, (commits) => RunRequests.resume({ store, commits, nextId }, address))
        if (!hasBackoff) return
        return void (yield* attempt(
          store,
          (changes) => RunRequests.wake(store.layout, changes, nextId(), address, Format.retryTopic)
        ))
      }
      case "signal": {
        const excess = Values.excessOf(Buffer.byteLength(JSON.stringify(action.value ?? null)), "the event", "send")
        if (excess !== undefined) return yield* AdminError.of("Invalid", excess)
        return (yield* send(action.event, action.value, action.idempotencyKey))
          ? undefined
          : yield* refused(
            which,
            `has the event ${action.event} already, and the first one counts. If the event repeats, add --repeats, or repeats: true in code`
          )
      }
      case "skip": {
        if (status !== "blocked") return yield* refused(which, `is ${status}: only a blocked one can skip a step`)
        const journal = yield* load(store, which)
        const key = yield* stepOf(journal, which, action.step)
        if (journal.entries.get(key)!.draws !== undefined) {
          return yield* refused(
            which,
            `has drawn random values after "${action.step}", and a skip would change them: put that step back under since()`
          )
        }
        return (yield* send(Format.control.skip, key))
          ? undefined
          : yield* refused(which, "is skipping another step: try again")
      }
      case "restart": {
        if (status === "running") return yield* refused(which, "is running: wait until it stops, or kill it first")
        const journal = yield* load(store, which)
        const from = action.from === undefined ? undefined : yield* stepOf(journal, which, action.from)
        if (journal.isUndoing && result?._tag !== "Complete") {
          return yield* refused(which, "is undoing its steps: let it end first")
        }
        const isFirst = from === undefined || from === Format.keyOf(journal.inOrder[0]!)
        if (journal.hasUndone && !isFirst) {
          return yield* refused(
            which,
            "has undone its steps, so their results do not hold: restart it from the beginning, without a step"
          )
        }
        for (const { child, exit } of journal.hasUndone ? journal.inOrder : []) {
          if (child === undefined || exit?._tag !== "Success") continue
          const found = yield* RunRequests.find(store, Format.entityOf(child))
          if (found?.result?._tag !== "Complete" || Format.timeOf(found.replyId!) > Format.timeOf(replyId!)) continue
          return yield* refused(
            which,
            `has undone its steps, but would get the old result of its child ${child.workflowName} ${
              found.start.ownKey ?? child.executionId
            }: purge that first`
          )
        }
        const crossed = KeptSteps.crossed(journal.inOrder, journal.hasUndone ? undefined : from)
        if (crossed !== undefined) {
          return yield* refused(
            which,
            `has steps of one name that may be in parallel branches, so other work could get the key of "${crossed.name}": ` +
              "resume it, or restart it from that step. Give each branch names of its own"
          )
        }
        // An interrupt may begin the undoing before the owner gets this event.
        return yield* restart(journal.hasUndone ? {} : { from, isBeforeUndoing: true })
      }
      default:
        return yield* AdminError.of(
          "Invalid",
          `${JSON.stringify(action)} is no action: give one such as { action: "resume" }`
        )
    }
  }
)

const repeatsIn = (journal: Journal, given: string): boolean =>
  journal.unread.first(given) !== undefined ||
  Format.repeatedOf(journal.head, OpenSteps.entriesOf(journal)).includes(given)

/** The key of the first step with this name. The attempt of an activity and the id of a child may be left out. */
const stepOf = ({ inOrder }: Journal, which: Execution, given: string): Effect.Effect<string, AdminError> => {
  const steps = inOrder.filter(({ kind }) => kind !== "marker" && kind !== "limit")
  const found = steps.find(({ name }) => name === given) ??
    steps.find(({ event, name }) => name.startsWith(`${given}/`) || event === given)
  return found === undefined
    ? Effect.fail(refused(which, `has no step "${given}": dkvctl workflows show lists its steps`))
    : Effect.succeed(Format.keyOf(found))
}

/** Removes a finished run with its steps. After that, the same payload starts a new one. */
const purge = (store: Store, which: Execution): Effect.Effect<void, Failure> =>
  Effect.flatMap(
    preparePurge(store, which),
    (found) => found.start.result === undefined ? removeRun(store, found) : removeShortRuns(store, [found])
  )

const purgeAll = Effect.fnUntraced(function*(store: Store, runs: ReadonlyArray<Workflow>) {
  const all: Array<RunRequests.Found> = []
  const repaired = yield* each(runs, (which) => Effect.map(preparePurge(store, which), (found) => void all.push(found)))
  const { others = [], short = [] } = Object.groupBy(all, ({ start }) => start.result ? "short" : "others")
  // One write counts them all. Otherwise each removal would make those of all others fail.
  const finished = others.map(({ replied, start }) => ({ run: start.envelope.address, revision: replied }))
  yield* Seeds.beforeRemoval(store, finished, "purge")
  yield* Effect.forEach(others, (found) => removeRun(store, found), { concurrency: Limits.batchMax, discard: true })
  return yield* Effect.as(removeShortRuns(store, short), repaired)
})

/** Refuses a run that is still needed. Else it erases its lines, and returns it. */
const preparePurge = Effect.fnUntraced(
  function*(store: Store, which: Execution): Effect.fn.Return<RunRequests.Found, Failure> {
    const found = yield* find(store, which)
    const { result, start, start: { envelope: { address } } } = found
    if (result?._tag !== "Complete") {
      const isStopping = (yield* load(store, which)).isInterrupted
      return yield* refused(
        which,
        isStopping
          ? `is still stopping: wait for its end, or start it with { ifExists: "replace" }`
          : "has not finished: interrupt it first"
      )
    }
    if (yield* Removal.hasParentInNeed(store, start)) {
      return yield* refused(which, "has a parent that may still need it: wait until that has finished")
    }
    const isErased = yield* Effect.repeat(SharedJournal.erase(store, address, found), {
      until: (isErased) => isErased,
      schedule: Schedule.spaced(Limits.retryMillis),
      times: 4 * Limits.youngMillis / Limits.retryMillis
    })
    if (!isErased) {
      return yield* refused(
        which,
        "has steps in a key that it shares with running runs: try again when a runner has taken those"
      )
    }
    return found
  }
)

const removeShortRuns = Effect.fnUntraced(function*(store: Store, all: ReadonlyArray<RunRequests.Found>) {
  for (const { start } of yield* change(store, (commits) => ShortRuns.remove(store, commits, all))) {
    const title = Format.titleOf(start)
    yield* Effect.logWarning(
      `${title} is purged, but lists count it until its retention is over, because the store takes no puts`
    )
  }
})

const removeRun = Effect.fnUntraced(function*(store: Store, { replied, replyId, start }: RunRequests.Found) {
  const { address, requestId } = start.envelope
  yield* change(store, (commits) => Removal.remove(store, commits, start, replied))
  yield* store.client.transact({
    then: {
      older: Transaction.remove(AdminKeys.finished(store.layout, "workflows", { id: replyId!, requestId })),
      newer: Transaction.remove(store.layout.ended(Format.nameOf(address), Format.timeOf(replyId!), requestId))
    }
  })
  yield* Sweep.sweep(store, address)
})

const refused = ({ id, key = id, name }: Execution & { readonly key?: string }, why: string): AdminError =>
  AdminError.of("Refused", `the workflow ${name} "${key}" ${why}`)
