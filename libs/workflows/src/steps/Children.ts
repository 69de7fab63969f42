/**
 * A child is in the journal of its parent before it starts, so an interrupt always finds it. At its end it wakes the parent, which copies
 * the result into its own journal.
 */
import type { ClientError } from "@dkv/client"
import { Clock, Context, Effect, Exit, Option, Stream, Cause } from "effect"
import * as Limits from "@dkv/shards/base/Limits"
import { clockOf, type Store } from "@dkv/shards/storage/Store"
import type { Entity } from "@dkv/shards/storage/Layout"
import * as StoredRequests from "@dkv/shards/storage/StoredRequests"
import { persistently } from "@dkv/shards/base/Retries"
import { type Body, nothing } from "../body/Body.ts"
import * as Task from "../body/Task.ts"
import * as Exits from "../journal/Exits.ts"
import * as Format from "../journal/Format.ts"
import type { Journal } from "../journal/Journal.ts"
import * as Removal from "../removal/Removal.ts"
import * as RunRequests from "../requests/RunRequests.ts"
import * as Seeds from "../requests/Seeds.ts"
import * as Records from "@dkv/shards/storage/Records"
import type { ClusterError } from "effect/cluster"
import * as ShortRuns from "../short/ShortRuns.ts"

export interface Child {
  readonly schemas: Exits.Schemas
  readonly start: Format.Row
  readonly isAwaited: boolean
  /** An interrupt of the parent reaches it. */
  readonly isLinked: boolean
  /** The program has chosen the run of this key, whatever it has begun with. */
  readonly mayDiffer: boolean
  /** Whether a run with its key has begun with another payload. */
  readonly differs: (found: RunRequests.Found) => boolean
}

export interface Parts extends RunRequests.Access {
  /** How long the finished runs of this workflow are kept. */
  readonly keptMillisOf: (name: string) => Effect.Effect<number, ClientError>
  /** Puts this start in the place of a finished run. */
  readonly rerun: (start: Format.Row) => Effect.Effect<void, ClusterError.PersistenceError>
}

/** The code that has asked for a child. An async function cannot drop its loser. Mutable. */
export interface Awaiter {
  /** Whether it has lost a race. */
  readonly hasLost: () => boolean
  /** Called when it begins to want the result, and when it has gone on without it. */
  onChange?: (isWanted: boolean) => void
}

export const Awaiter: Context.Reference<Awaiter | undefined> = Context.Reference<Awaiter | undefined>(
  "@dkv/actors/Awaiter",
  { defaultValue: () => undefined }
)

/** Whether any code still wants the result of the child with this key. */
export const isWanted = ({ waiters }: Body, key: string, except?: Awaiter): boolean =>
  waiters.get(key)?.values().some(({ fiber }) => {
    const awaiter = fiber?.self.getRef(Awaiter)
    return awaiter === undefined || (awaiter !== except && !awaiter.hasLost())
  }) === true

/** What a body has asked of its children, by the keys of their steps. */
const asked = new WeakMap<Body, Map<string, { readonly digest: string | undefined; hasResult: boolean }>>()

/**
 * A key has one child. So a loop must not take the result of the first for that of the next:
 *
 *     Each month executes Charge with the same payload. Only the first month would be paid.
 */
const noteAsk = (body: Body, name: string, { mayDiffer, start }: Child): { hasResult: boolean } => {
  const own = asked.get(body) ?? asked.set(body, new Map()).get(body)!
  const first = own.get(name) ?? own.set(name, { digest: start.digest, hasResult: false }).get(name)!
  const isOther = first.digest !== start.digest
  if ((isOther || first.hasResult) && !mayDiffer && body.style !== "plain") {
    body.pauseAtDoubt(askedAgain(start, isOther ? "with another payload" : "whose result it has"))
  }
  return first
}

const askedAgain = (child: Format.Row, which: string): string =>
  `asks again for ${Format.titleOf(child)}, ${which}. A key has one run: give each child its own key. ` +
  `To use that run again, pass { ifExists: "keep" }`

export const perform = (access: Parts, body: Body, child: Child): Effect.Effect<unknown, unknown> => {
  const reference = Format.referenceOf(child.start.envelope.address)
  const { errorSchema, successSchema } = child.isAwaited ? child.schemas : nothing
  const name = Format.childNameOf(reference, child.isAwaited)
  const first = noteAsk(body, name, child)
  const result = body.perform({
    kind: "child",
    name,
    successSchema,
    errorSchema,
    isBrief: true,
    topic: reference.executionId,
    // A run that stops interrupts its child, and waits for the end.
    isAlwaysWanted: true,
    work: Task.inFiber((job) =>
      Effect.catchDefect(
        work(access, body, job, child),
        (defect) => Effect.succeed(Task.result(Exits.ofEncoded(Exit.die(defect))))
      )
    )
  })
  const key = Format.keyOf({ kind: "child", name })
  const noted = Awaiter.use((awaiter) => {
    const onChange = (wants: boolean): void => {
      if (!body.surroundings.isOpen) return
      body.host.input({ _tag: "Lose", key, hasLost: !wants && !isWanted(body, key, awaiter) })
    }
    if (awaiter !== undefined) awaiter.onChange = onChange
    return Effect.tap(result, () => Effect.sync(() => first.hasResult ||= child.isAwaited && !awaiter?.hasLost()))
  })
  return Effect.flatMap(noted, (exit) => {
    if (Exit.isSuccess(exit) || !Cause.hasInterruptsOnly(exit.cause)) return exit
    const cause = Cause.die(
      body.style === "async"
        ? new Error(`${Format.titleOf(child.start)} was interrupted, so it has no result`)
        : `${reference.workflowName}.execute: execution "${reference.executionId}" was interrupted`
    )
    body.errors.expect(cause)
    return Effect.failCause(cause)
  })
}

/** Interrupts the linked children that the body has started itself, and those that it still `awaits`. */
export const interruptAll = (
  access: RunRequests.Access,
  { entries, start }: Journal,
  awaits: (key: string) => boolean,
  spared: ReadonlySet<string> = new Set()
): Effect.Effect<void> =>
  Effect.suspend(() => {
    const parent = Format.referenceOf(start!.envelope.address)
    const interrupt = Effect.fnUntraced(function*(entry: Format.Entry) {
      if (spared.has(entry.child!.executionId)) return
      const entity = Format.entityOf(entry.child!)
      const isExecuted = entry.name === Format.childNameOf(entry.child!)
      if (isExecuted && entry.exit !== undefined) return
      if (!(isExecuted && awaits(Format.keyOf(entry)))) {
        if (!hasStarted(parent, yield* RunRequests.find(access.store, entity))) return
      }
      if (yield* isShared(access, entry.child!, parent)) return
      yield* RunRequests.command(access, entity, Format.control.interrupt)
    }, repeated)
    const linked = entries.values().filter(({ child, isUndo }) => child?.isLinked === true && isUndo !== true)
    return Effect.forEach(linked, interrupt, { concurrency: Limits.batchMax, discard: true })
  })

/** Whether another run awaits this child, and is not stopping itself. Of two runs that are interrupted together, the later one sees that. */
const isShared = Effect.fnUntraced(
  function*(
    { store }: RunRequests.Access,
    child: Format.Reference,
    parent: Format.Reference
  ): Effect.fn.Return<boolean, ClientError> {
    const step = Format.keyOf({ kind: "child", name: Format.childNameOf(child) })
    for (const other of yield* parentsOf(store, child)) {
      const entity = Format.entityOf(other)
      const found = keyOf(other) === keyOf(parent) ? undefined : yield* RunRequests.find(store, entity)
      if (found === undefined || found.result?._tag === "Complete" || found.head?.undoing !== undefined) continue
      const [row, interrupt, kill] = (yield* store.client.getMany([
        store.layout.keyed(entity, "journal", step),
        store.layout.keyed(entity, "deferred", Format.control.interrupt),
        store.layout.keyed(entity, "deferred", Format.control.kill)
      ])).kvs.map(Option.getOrUndefined)
      const entry = row && Records.decode<Format.Row>(row).entry
      if (
        entry !== undefined && (entry.exit ?? entry.hasLost ?? entry.child?.isLeft ?? interrupt ?? kill) === undefined
      ) return true
    }
    return false
  }
)

/** The runs that have awaited this one. */
const parentsOf = Effect.fnUntraced(function*(store: Store, run: Format.Reference) {
  const entity = Format.entityOf(run)
  const start = Option.getOrUndefined(yield* StoredRequests.request(store, entity, "run", ""))
  const first = start && Format.firstParentOf(start)
  const others = yield* Stream.runCollect(StoredRequests.requests(store, entity, "parent"))
  return [
    ...first === undefined || first.detached === true ? [] : [first],
    ...others.map(({ envelope }) => envelope.payload as Format.Reference)
  ]
})

const hasStarted = (parent: Format.Reference, child: RunRequests.Found | undefined): boolean => {
  const first = child && Format.firstParentOf(child.start)
  return first !== undefined && keyOf(first) === keyOf(parent)
}

const repeated = persistently("reach the child of a workflow")

const work = Effect.fnUntraced(
  function*(access: Parts, body: Body, job: Task.Job, child: Child): Effect.fn.Return<Task.Ended> {
    const { state, step } = job
    const { address } = child.start.envelope
    const parent = Format.referenceOf(state.journal.start!.envelope.address)
    const hasWaited = step.entry.child?.isLinked === true
    for (let isNew = step.entry.child === undefined;; isNew = false) {
      // The journal of a run of layout 1 lacks its children, so a run that stops has to look.
      const found = isNew && !state.stops(step) ? undefined : yield* repeated(RunRequests.find(access.store, address))
      if (
        state.stops(step) && (found === undefined || (isNew && !(yield* repeated(isParent(access, found, parent)))))
      ) {
        return { _tag: "Parked" }
      }
      if (isNew && state.journal.head?.generation !== undefined && found === undefined) {
        yield* repeated(removeIfDue(access, address))
      }
      const isForeign = found !== undefined && !found.isReplaced && !isOwn(found, parent, job)
      const isOutdated = isForeign && !child.mayDiffer && found.result?._tag === "Complete" && !state.stops(step) &&
        (yield* repeated(isOfEarlierRun(access, parent, found)))
      // A parent that has waited for a run follows the one that replaces it.
      const isFollowed = hasWaited && found?.start.replacedAt !== undefined
      if (isForeign && !isOutdated && !isFollowed && child.differs(found)) {
        // That run is not its child, so an interrupt must not reach it.
        yield* job.save({ child: { ...Format.referenceOf(address), isLinked: false } })
        return { _tag: "Parked", pause: { status: "paused", error: new Error(otherPayload(child.start)) } }
      }
      if (isForeign && !isOutdated && isOfEarlierRound(access, body, child, found) && !state.stops(step)) {
        return {
          _tag: "Parked",
          pause: {
            status: "paused",
            error: new Error(`its body ${askedAgain(child.start, "which an earlier round has executed")}`)
          }
        }
      }
      if (step.entry.child?.isLinked !== child.isLinked || (step.entry.child.isLeft === true && !state.stops(step))) {
        yield* job.save({ child: { ...Format.referenceOf(address), isLinked: child.isLinked } })
      }
      // After a restore, the child has another start, and its steps must have the same idempotency keys.
      const start = {
        ...child.start,
        envelope: { ...child.start.envelope, requestId: access.nextId() },
        origin: job.key,
        seed: Seeds.ofChild(state.journal.seed, job.key, child.start)
      }
      if (found === undefined && !(yield* repeated(RunRequests.start(access, start)))) continue
      // A reopened attempt must not get a new result, because it would go on with it.
      if (found?.result?._tag === "Complete" && step.parent?.isReopened === true && state.isUnwanted(step)) {
        return { _tag: "Parked" }
      }
      if (isOutdated) {
        yield* repeated(access.rerun(start))
        continue
      }
      if (!child.isAwaited) return Task.result(Exits.success())
      if (found?.result?._tag === "Complete" && !found.isReplaced) {
        return Task.result(yield* repeated(RunRequests.unpack(access.store, address, found.result.exit)))
      }
      if (found !== undefined && !(yield* repeated(register(access, found, parent)))) continue
      if (state.stops(step)) {
        if (found !== undefined && !isWanted(body, step.key) && !hasStarted(parent, found)) return { _tag: "Parked" }
        if (yield* repeated(isShared(access, Format.referenceOf(address), parent))) {
          if (step.entry.child?.isLeft === true) return { _tag: "Parked" }
          // Two runs that fail together must not spare the child for each other. So each one says that it leaves, and looks again.
          yield* job.save({ child: { ...Format.referenceOf(address), isLinked: child.isLinked, isLeft: true } })
          continue
        }
        yield* repeated(RunRequests.command(access, address, Format.control.interrupt))
        if (yield* repeated(isAncestor(access, Format.referenceOf(address), parent))) return { _tag: "Parked" }
      }
      const isAnnounced = state.journal.announced.has(address.entityId)
      return { _tag: "Wait", until: isAnnounced ? (yield* Clock.currentTimeMillis) + Limits.tickMillis : undefined }
    }
  }
)

/**
 * Retention may not have looked at a child since the last round has let it go:
 *
 *     Each round starts the same report, sleeps for a month, and continues. Its new entry would keep the old report for ever.
 */
const removeIfDue = Effect.fnUntraced(function*({ commits, keptMillisOf, store }: Parts, child: Entity) {
  const found = yield* RunRequests.find(store, child)
  if (found?.result?._tag !== "Complete") return
  const endedAt = Format.timeOf(found.replyId!)
  const dueAt = endedAt + (yield* keptMillisOf(Format.nameOf(child)))
  if (!(yield* (yield* clockOf(store)).hasPassed(dueAt))) return
  if (found.start.result !== undefined) return void (yield* ShortRuns.remove(store, commits, [found]))
  if (yield* Removal.hasParentInNeed(store, found.start, endedAt)) return
  yield* Removal.remove(store, commits, found.start, found.replied)
})

/** That run may have undone the work of its child. So the next run with its key gets a new one. */
const isOfEarlierRun = (
  { store }: RunRequests.Access,
  parent: Format.Reference,
  child: RunRequests.Found
): Effect.Effect<boolean, ClientError> =>
  hasStarted(parent, child)
    ? Effect.map(
      RunRequests.find(store, Format.entityOf(parent)),
      (found) => begunAt(child) < (found ? begunAt(found) : 0)
    )
    : Effect.succeed(false)

/** The same mistake as in a loop. `continueWith` writes the start of the parent again, and a child that has lost a race ends after that. */
const isOfEarlierRound = (
  { store }: RunRequests.Access,
  { state: { journal: { head, revisions, start } }, style }: Body,
  { isAwaited, mayDiffer }: Child,
  found: RunRequests.Found
): boolean => {
  const { address } = start!.envelope
  const hasContinued = head?.generation !== undefined && head.isRestarted !== true
  return hasContinued && isAwaited && !mayDiffer && style !== "plain" && found.result?._tag === "Complete" &&
    hasStarted(Format.referenceOf(address), found) && Format.firstParentOf(found.start)!.detached !== true &&
    found.replied < (revisions.get(store.layout.keyed(address, "run", "")) ?? 0)
}

const begunAt = ({ created, start }: RunRequests.Found): number => start.replacedAt ?? created

const otherPayload = (child: Format.Row): string =>
  `its child, ${
    Format.titleOf(child)
  }, has begun with another payload: give each child its own key. To use that run, pass { ifExists: "keep" }`

/** Whether this step has started the child. A start of layout 1 shows only its parent. */
const isOwn = (child: RunRequests.Found, parent: Format.Reference, { key }: Task.Job): boolean =>
  child.start.origin === undefined ? hasStarted(parent, child) : child.start.origin === key

const keyOf = ({ executionId, workflowName }: Format.Reference): string =>
  `${workflowName.length}:${workflowName}:${executionId}`

/**
 * Whether `child` waits for `run`, directly or through others. A run that stops must not wait for such a child:
 *
 *     A awaits B, and B awaits A. After an interrupt, each would wait for the end of the other.
 */
const isAncestor = Effect.fnUntraced(function*(
  { store }: RunRequests.Access,
  child: Format.Reference,
  run: Format.Reference
): Effect.fn.Return<boolean, ClientError> {
  const seen = new Map([[keyOf(run), run]])
  for (const next of seen.values()) {
    for (const parent of yield* parentsOf(store, next)) seen.set(keyOf(parent), parent)
    if (seen.has(keyOf(child)) || seen.size > Limits.ancestorsMax) break
  }
  return seen.has(keyOf(child))
})

const isParent = Effect.fnUntraced(
  function*({ store }: RunRequests.Access, { start }: RunRequests.Found, parent: Format.Reference) {
    const first = Format.firstParentOf(start)
    return (first !== undefined && first.detached !== true && keyOf(first) === keyOf(parent)) ||
      Option.isSome(yield* StoredRequests.request(store, start.envelope.address, "parent", keyOf(parent)))
  }
)

/** Makes sure that the child wakes this parent. Returns false if the child has changed meanwhile. */
const register = Effect.fnUntraced(
  function*(access: RunRequests.Access, found: RunRequests.Found, parent: Format.Reference) {
    const [{ layout }, { address, requestId }] = [access.store, found.start.envelope]
    return (yield* isParent(access, found, parent)) ||
      (yield* RunRequests.send(
        access,
        Format.row(access.nextId(), address, "parent", keyOf(parent), parent),
        ({ created, expected }) => {
          created.set(layout.keyed(address, "run", ""), found.created)
          expected.set(layout.replies(requestId), found.replied)
        }
      ))
  }
)
