/** Finds and shows the runs of workflows. */
import * as Values from "@dkv/workflows/large/Values"
import type { ClientError } from "@dkv/client"
import { Effect } from "effect"
import { Workflow as Definition } from "effect/workflow"
import * as Limits from "@dkv/shards/base/Limits"
import * as StoredRequests from "@dkv/shards/storage/StoredRequests"
import type { Entity } from "@dkv/shards/storage/Layout"
import type { Store } from "@dkv/shards/storage/Store"
import * as Failing from "@dkv/workflows/journal/Failing"
import * as Rounds from "@dkv/workflows/journal/Rounds"
import * as Format from "@dkv/workflows/journal/Format"
import type { Journal } from "@dkv/workflows/journal/Journal"
import * as SharedJournal from "@dkv/workflows/journal/SharedJournal"
import * as Loading from "@dkv/workflows/journal/Loading"
import * as RunIndex from "@dkv/workflows/journal/RunIndex"
import * as OpenSteps from "@dkv/workflows/journal/OpenSteps"
import * as RunRequests from "@dkv/workflows/requests/RunRequests"
import { AdminError } from "../AdminError.ts"
import type { Failure } from "../Application.ts"
import * as Pages from "../Pages.ts"
import { check, type Filter, hasStatus, labelsOf } from "./RunFilters.ts"
import { earlierRoundOf, progressOf, roundOf, stackField, stackOf, stepOf, valueOf, viewOf } from "./RunViews.ts"
import type { EarlierRound, Status, Step, Workflow } from "../Views.ts"
import { type Kept, keptIn } from "@dkv/shards/streams/Format"
import * as Remedies from "./Remedies.ts"
import * as RunHolds from "./RunHolds.ts"
import * as RunLists from "./RunLists.ts"
import * as ConsistentReads from "../ConsistentReads.ts"
import * as Layout1Sleeps from "@dkv/workflows/requests/Layout1Sleeps"

export { statuses } from "@dkv/workflows/journal/Format"
export { type Filter, filterOf, type TextFilter } from "./RunFilters.ts"

export interface Execution {
  readonly name: string
  /** The execution id, or the `idempotencyKey` of the run. */
  readonly id: string
}

/** The key of one run may be the execution id of another. With `by`, only one of the two readings counts. */
export interface Lookup extends Execution {
  readonly by?: "key" | "executionId" | undefined
}

/** A parent or a child. One that was removed has no key and no status. Nor has one beyond the first 256: those that the run waits for come first. */
export interface Relative extends Execution {
  readonly key?: string
  readonly status?: Status
}

export interface Count {
  readonly name: string
  readonly status: Status
  readonly count: number
  /** How many of them are failing, if any. */
  readonly failing?: number
  /** They have not finished, and a hold stops them. */
  readonly isHeld?: boolean
}

export interface Details extends Workflow {
  /** In the order of their starts. A step that works may be missing for its first second. */
  readonly steps: ReadonlyArray<Step>
  /** It has more than 10 000 steps, and the first ones are left out. */
  readonly hasMoreSteps: boolean
  /** The size of the large values that are left out. Each shows as `{ $large: { bytes } }`, unless the option `large` is true. */
  readonly largeBytes?: number
  /** It has undone steps, so it restarts only from the beginning. */
  readonly hasUndone: boolean
  /** A resume is accepted. That holds also for a run that has failed from a bug, or has a step in its backoff. */
  readonly isResumable: boolean
  /** It has an interrupt, and has not ended yet. */
  readonly isStopping: boolean
  /** What an operator can do, if it is paused or blocked, or has failed from a bug. */
  readonly remedy?: string
  /** The steps that it waits for. */
  readonly waits: ReadonlyArray<Step>
  readonly parents: ReadonlyArray<Relative>
  readonly children: ReadonlyArray<Relative>
  /** The repeated events that no wait has taken, if there are any. `first` has up to 100. */
  readonly unread?: {
    readonly count: number
    readonly first: ReadonlyArray<{ readonly name: string; readonly sentMillis: number; readonly value: unknown }>
  }
  /** Its streams, if it has any, with the number of entries that each keeps. */
  readonly streams?: ReadonlyArray<Kept>
  /**
   * From its second round on. `continueWith` begins a round. So do a restart, and a failed step that `SuspendOnFailure` will try again.
   * `startedMillis` is the start of the first step that the run still has.
   */
  readonly round?: { readonly number: number; readonly startedMillis?: number }
  /** Up to five rounds before the last `continueWith`, the newest first. */
  readonly earlierRounds?: ReadonlyArray<EarlierRound>
}

/** The newest first. */
export const list = Effect.fnUntraced(
  function*(store: Store, filter: Filter, paging: Pages.Paging): Effect.fn.Return<Pages.Page<Workflow>, Failure> {
    yield* check(filter)
    yield* checkIndex(store)
    const page = yield* ConsistentReads.read(
      store,
      Effect.fnUntraced(function*(lists) {
        const source = RunLists.sourceOf(lists, filter, yield* RunLists.groupsOf(lists, filter))
        return yield* Pages.list(source, paging, (key) => select(store, filter, RunIndex.entityAt(store, key)))
      })
    )
    const holds = yield* RunHolds.list(store)
    return { ...page, items: page.items.map((run) => RunHolds.marked(holds, run)) }
  }
)

/** By name and status, without those that have no run. */
export const count = Effect.fnUntraced(
  function*(store: Store, filter: Filter): Effect.fn.Return<Array<Count>, Failure> {
    yield* check(filter)
    yield* checkIndex(store)
    const counts = new Map<string, Count>()
    const add = ({ name, status }: Pick<Count, "name" | "status">, more: number, moreFailing: number): void => {
      const key = `${name} ${Format.statuses.indexOf(status)}`
      const count = (counts.get(key)?.count ?? 0) + more
      const failing = (counts.get(key)?.failing ?? 0) + moreFailing
      if (count > 0) counts.set(key, { name, status, count, ...failing > 0 && { failing } })
    }
    const groups = yield* ConsistentReads.read(
      store,
      Effect.fnUntraced(function*(lists) {
        return yield* Effect.forEach(
          yield* RunLists.groupsOf(lists, filter),
          (group) =>
            Effect.all({
              group: Effect.succeed(group),
              count: RunLists.count(lists, filter, group),
              failing: Failing.statuses.includes(group.status)
                ? RunLists.count(lists, { ...filter, failing: true }, group)
                : Effect.succeed(0)
            }),
          { concurrency: Limits.readsMax }
        )
      })
    )
    for (const { count, failing, group } of groups) add(group, count, failing)
    const holds = yield* RunHolds.list(store)
    return [...counts.keys()].sort().map((key) => RunHolds.marked(holds, counts.get(key)!))
  }
)

export interface ShowOptions {
  /** Loads the values above 1 MiB too. */
  readonly large?: boolean | undefined
}

export const show = Effect.fnUntraced(
  function*(store: Store, which: Execution & ShowOptions): Effect.fn.Return<Details, Failure> {
    const journal = yield* (which.large === true ? loadWhole : load)(store, which)
    const largeBytes = largeOf(journal).reduce((sum, one) => Values.isLoaded(one) ? sum : sum + one.bytes, 0)
    const view = RunHolds.marked(yield* RunHolds.list(store), viewOf({ ...journal, start: journal.start! }))
    const entries = OpenSteps.entriesOf(journal)
    const isOpen = (entry: Format.Entry): boolean => OpenSteps.has(journal, entry)
    const events = [...journal.events.values()].filter(({ name }) => !name.startsWith(Format.clockPrefix)).map((
      { exit, name, requestId }
    ): Step => ({
      kind: "deferred",
      name,
      startedMillis: Format.timeOf(requestId),
      stoppedMillis: Format.timeOf(requestId),
      ...progressOf(exit)
    }))
    const stop = journal.events.get(Format.control.interrupt) ?? journal.events.get(Format.control.kill)
    const cutAt = stop === undefined ? view.stoppedMillis : Format.timeOf(stop.requestId)
    const steps = [
      ...entries.filter((entry) => !Format.isMemo(entry)).map((entry) => stepOf(entry, isOpen(entry), cutAt)),
      ...events,
      ...(yield* Layout1Sleeps.list(store, journal)).map((entry) => stepOf(entry, true))
    ].sort((one, other) => one.startedMillis - other.startedMillis)
    const { address } = journal.start!.envelope
    const rounds = journal.head?.generation === undefined ? [] : yield* Rounds.read(store, address)
    const remedy = Remedies.of(journal)
    return {
      ...view,
      ...stackField(stackOf(journal, view.status)),
      steps: steps.slice(-Limits.listMax),
      hasMoreSteps: steps.length > Limits.listMax,
      ...largeBytes > 0 && { largeBytes },
      hasUndone: journal.hasUndone,
      isResumable: Remedies.isResumable(journal),
      isStopping: journal.isInterrupted && journal.result?._tag !== "Complete",
      ...remedy !== undefined && { remedy },
      ...journal.unread.size > 0 && {
        unread: {
          count: journal.unread.size,
          first: journal.unread.all.slice(0, Limits.listDefault).map((one) => ({
            name: one.name,
            sentMillis: one.sentAt,
            value: valueOf(one)
          }))
        }
      },
      ...journal.output && { streams: keptIn(journal.output) },
      ...journal.head?.generation !== undefined && { round: roundOf(journal.head.generation, entries) },
      ...rounds.length > 0 && { earlierRounds: rounds.map(earlierRoundOf) },
      waits: steps.filter(({ status }) => status === "running").slice(0, Limits.listMax),
      parents: yield* relatives(store, [Format.firstParentOf(journal.start!), ...journal.parents]),
      children: yield* relatives(store, [...entries.filter(isOpen), ...entries].map(({ child }) => child))
    }
  }
)

/** A run without its steps. */
export const get = (store: Store, which: Execution): Effect.Effect<Workflow, Failure> =>
  Effect.flatMap(
    find(store, which),
    (found) => Effect.map(RunHolds.list(store), (holds) => RunHolds.marked(holds, viewOf(found)))
  )

/** Takes the id for an execution id, and then for a key. */
export const find = Effect.fnUntraced(
  function*(store: Store, which: Lookup): Effect.fn.Return<RunRequests.Found, Failure> {
    const { by, id, name } = which
    const at = (executionId: string) => RunRequests.find(store, Format.entityOf({ workflowName: name, executionId }))
    let found = by === "key" ? undefined : yield* at(id)
    if (found === undefined && by !== "executionId") {
      found = yield* at(yield* Definition.make(name, { payload: {}, idempotencyKey: () => id }).executionId({}))
    }
    return found ?? (yield* notFound(which))
  }
)

/** The same for one who waits for a run. If a start is replacing that, it waits for the new run. */
export const findNext = (store: Store, which: Lookup): Effect.Effect<RunRequests.Found, Failure> =>
  Effect.flatMap(find(store, which), (found) =>
    found.isReplaced
      ? Effect.andThen(RunRequests.awaitReplacement(store, found.start), findNext(store, which))
      : Effect.succeed(found))

/** The run with this start, even if its key has got the next one just now. Without any trace of it, the present run of that key. */
export const findAgain = Effect.fnUntraced(
  function*(
    store: Store,
    which: Lookup,
    start: Format.Row
  ): Effect.fn.Return<Pick<RunRequests.Found, "head" | "result" | "start">, Failure> {
    const { address, requestId } = start.envelope
    const found = yield* find(store, { ...which, id: address.entityId, by: "executionId" })
    if (found.start.envelope.requestId === requestId) return found
    const [replies]: Array<Format.Replaced> = yield* StoredRequests.replies(store, [requestId])
    if (replies?.replaced === undefined) return found
    const result = Format.resultOf(replies)
    return { start, result, head: { ...replies.replaced, status: Format.statusOf(result, undefined) } }
  }
)

export const load = Effect.fnUntraced(
  function*(store: Store, which: Execution): Effect.fn.Return<Journal, Failure> {
    const { address, requestId } = (yield* find(store, which)).start.envelope
    const journal = yield* Loading.load(store, address, requestId)
    if (SharedJournal.mayHaveLines(journal)) {
      SharedJournal.addTo(store, journal, yield* SharedJournal.read(store, journal.revision))
    }
    return journal.start === undefined ? yield* notFound(which) : journal
  }
)

/** The same with its large values. */
export const loadWhole = (store: Store, which: Execution): Effect.Effect<Journal, Failure> =>
  Effect.tap(
    load(store, which),
    (journal) => Values.load(store, journal.start!.envelope.address, largeOf(journal), journal.revision)
  )

const largeOf = ({ large, result }: Journal): Array<Values.Reference> =>
  result?._tag === "Complete" && result.exit.large !== undefined ? [...large, result.exit.large] : large

const checkIndex = Effect.fnUntraced(function*(store: Store): Effect.fn.Return<void, Failure> {
  if (!(yield* RunIndex.isComplete(store))) return yield* AdminError.of("Refused", RunIndex.incompleteMessage(store))
})

const notFound = ({ by, id, name }: Lookup): AdminError =>
  AdminError.of(
    "NotFound",
    by === "key"
      ? `there is no workflow ${name} with the key "${id}"`
      : `there is no workflow ${name} "${id}": give its key, or an execution id from the list`
  )

/** A run, if it is in the filter. */
export const select = (
  store: Store,
  filter: Filter,
  entity: Entity
): Effect.Effect<Workflow | undefined, ClientError> =>
  Effect.map(RunRequests.find(store, entity), (found) => {
    const { ids, name, sinceMillis = -Infinity, untilMillis = Infinity } = filter
    const view = found && viewOf(found)
    const isWanted = view !== undefined && view.name === (name ?? view.name) &&
      hasStatus(filter, view.status) && ids?.includes(view.id) !== false &&
      (filter.failing !== true || view.failing !== undefined) &&
      view.startedMillis >= sinceMillis && view.startedMillis < untilMillis &&
      labelsOf(filter).every(([name, value]) => found!.head?.labels?.values[name] === value)
    return isWanted ? view : undefined
  })

const relatives = (
  store: Store,
  all: ReadonlyArray<Format.Reference | undefined>
): Effect.Effect<Array<Relative>, ClientError> => {
  const distinct = new Map(all.filter((one) => one !== undefined).map((one) => [Format.childNameOf(one), one]))
  return Effect.forEach(
    [...distinct.values()].slice(0, Limits.listMax),
    (one, at) =>
      Effect.map(at < Limits.pageMax ? select(store, {}, Format.entityOf(one)) : Effect.undefined, (view) => ({
        name: one.workflowName,
        id: one.executionId,
        ...view?.key !== undefined && { key: view.key },
        ...view && { status: view.status }
      })),
    { concurrency: Limits.batchMax }
  )
}
