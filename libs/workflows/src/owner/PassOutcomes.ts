/** Stores, logs and counts how a pass has ended. */
import * as RunTroubles from "./RunTroubles.ts"
import type { LargeValues } from "./LargeValues.ts"
import { Cause, Clock, Effect, ErrorReporter, Exit } from "effect"
import * as Limits from "@dkv/shards/base/Limits"
import * as StoredRequests from "@dkv/shards/storage/StoredRequests"
import { persistently } from "@dkv/shards/base/Retries"
import type { Changes } from "@dkv/shards/storage/Changes"
import type { Lock } from "@dkv/shards/storage/Commits"
import * as Stacks from "@dkv/shards/base/errors/Stacks"
import * as Warnings from "@dkv/shards/base/Warnings"
import type { Outcome, Waits } from "../core/Phase.ts"
import * as Exits from "../journal/Exits.ts"
import * as Failing from "../journal/Failing.ts"
import * as Format from "../journal/Format.ts"
import type { Journal } from "../journal/Journal.ts"
import * as RunRequests from "../requests/RunRequests.ts"
import { isPending } from "../starts/StartRequests.ts"
import type { RunWrites } from "./RunWrites.ts"
import type { RunServices } from "./RunServices.ts"
import type { Writer } from "./Writer.ts"
import * as KeptChildren from "../removal/KeptChildren.ts"
import * as MistakeWarnings from "@dkv/shards/base/MistakeWarnings"
import * as Layout1Sleeps from "../requests/Layout1Sleeps.ts"

/** A run whose journal is in memory. */
export interface Loaded {
  readonly shared: RunServices
  readonly lock: Lock
  readonly journal: Journal
  readonly writer: Writer
  readonly rows: RunWrites
  readonly large: LargeValues
  /** Later steps get keys of their own. Earlier ones get theirs before the next write that is added. */
  readonly endYouth: () => void
}

export const finish = Effect.fnUntraced(function*(run: Loaded, schemas: Exits.Schemas, given: Exits.Any) {
  const { journal, rows, shared: { counts, nextId, store }, writer } = run
  const [title, { address }] = [Format.titleOf(journal.start!), journal.start!.envelope]
  const encoded = yield* Effect.exit(Exits.encode(schemas, given))
  let exit = Exit.isSuccess(encoded) ? encoded.value : Exits.ofEncoded(encoded)
  if (Exits.hasLongStrings(exit)) exit = Exits.ofReference(yield* run.large.pack((exit as Exits.Success).value))
  exit = Exits.limited(exit, title)
  if (exit.large !== undefined) {
    exit = { ...exit, large: { ...exit.large, revision: yield* run.large.keep(exit.large) } }
  }
  const [status, since] = [exit._tag === "Success" ? "completed" : "failed", yield* Clock.currentTimeMillis] as const
  yield* release(run)
  const ticket = journal.entries.get(Format.keyOf(Format.limitStep))?.ticket
  if (ticket !== undefined) yield* run.shared.limiter.release(run.lock, ticket)
  const undoing = journal.head?.undoing && { hasCompensations: journal.head.undoing.hasCompensations }
  const isReplaced = journal.isInterrupted && journal.unread.size > 0 &&
    (yield* persistently("read a workflow")(RunRequests.find(store, address)))?.isReplaced === true
  let folded: Array<string> = []
  yield* writer.commit((changes) => {
    if (rows.finishShort(changes, exit)) return
    rows.setStatus(changes, { status, since, undoing, waits: undefined }, { _tag: "Complete", exit })
    if (exit._tag === "Failure") RunTroubles.reportFailure(run, changes, given, exit.cause, since)
    const hasParents = Format.firstParentOf(journal.start!) !== undefined || journal.parents.length > 0
    folded = rows.finish(changes, hasParents, isOfLayout1(run))
    // The condition on the start covers these deletes.
    for (const key of folded.splice(0, Limits.batchMax)) changes.removals.push(key)
    if (journal.isInterrupted || journal.unread.all.some((event) => isPending(event, journal.start))) {
      rows.notifyOfStarts(changes)
    }
    const parents = parentsOf(journal)
    // More would not fit into the commit. A finished run that gets a message wakes all its parents.
    if (parents.length > Limits.batchMax) RunRequests.wake(store.layout, changes, nextId(), address)
    else for (const parent of parents) wakeParent(run, changes, parent)
  })
  for (const key of folded) writer.add({ fill: ({ writes }) => void writes.set(key, undefined) })
  if (journal.unread.size > 0) yield* warnOfUnread(journal, isReplaced)
  yield* KeptChildren.release(run.shared, journal)
  if (exit._tag === "Success") return void counts.completed++
  const defect = exit.cause.find((reason) => reason._tag === "Die")
  if (defect === undefined) return void counts.failed++
  const cause = Exit.isFailure(given) && Cause.hasDies(given.cause) ? given.cause : Cause.die(defect.defect)
  counts.died++
  yield* Effect.andThen(Effect.logError(`${title} has died`, Stacks.readable(cause)), ErrorReporter.report(cause))
})

/** It is logged for each run, because their senders were told that they are stored. */
export const warnOfUnread = ({ start, unread }: Journal, isReplaced = false): Effect.Effect<void> => {
  const lost = unread.all.filter((event) => !isPending(event, start) && !(isReplaced && event.start !== undefined))
  const names = [...new Set(lost.map(({ name }) => name))].slice(0, Limits.largestTypesShown).join(", ")
  return lost.length === 0 ? Effect.void : Effect.logWarning(
    `${
      Format.titleOf(start!)
    } has finished with ${lost.length} unread events (${names}): dkvctl workflows show lists them`
  )
}

export const parentsOf = ({ parents, start }: Journal): ReadonlyArray<Format.Reference> => {
  const first = Format.firstParentOf(start!)
  return first === undefined || first.detached === true ? parents : [first, ...parents]
}

export const wakeParent = ({ journal, shared }: Loaded, changes: Changes, parent: Format.Reference): void =>
  RunRequests.wake(
    shared.store.layout,
    changes,
    shared.nextId(),
    shared.addressOf(parent),
    journal.start!.envelope.address.entityId
  )

export const suspend = Effect.fnUntraced(
  function*(run: Loaded, { pause, retried }: Omit<Extract<Outcome, { _tag: "Suspended" }>, "_tag">, waits: Waits) {
    const { journal, rows, shared, writer } = run
    const head = {
      since: yield* Clock.currentTimeMillis,
      isInDoubt: waits.isInDoubt || undefined,
      waits: waits.entries.slice(0, Limits.batchMax).map(Format.keyOf)
    }
    for (const open of waits.entries) {
      // After a pause, all steps begin a new series of attempts.
      const entry = pause && open.attempts ? { ...open, attempts: { ...open.attempts, series: undefined } } : open
      if (journal.entries.get(Format.keyOf(entry)) === entry) continue
      journal.entries.set(Format.keyOf(entry), entry)
      writer.add({ fill: (changes) => rows.putEntry(changes, entry) })
    }
    if (pause === undefined) {
      const status = { ...head, status: "suspended" } as const
      const limit = waits.entries.find(({ waitsFor }) => waitsFor !== undefined)?.waitsFor
      const failing = waits.entries.map(Failing.of).find((one) => one !== undefined)
      return yield* writer.commit((changes) =>
        rows.setStatus(changes, status, { _tag: "Suspended" }, { wakeAt: waits.wakeAt, limit, failing })
      )
    }
    const reason = Exits.reasonOf(Cause.die(pause.error))
    const stack = pause.stack ?? Stacks.of(pause.error)
    const cause = Exits.causeWithStack(Exits.ofCause(Cause.die(pause.error)), stack)
    const breachedAt = journal.entries.values().reduce((last, { position = 0 }) => Math.max(last, position), 0)
    yield* releaseTickets(run)
    yield* writer.commit((changes) => {
      if (retried !== undefined) {
        rows.putEntry(changes, { ...Format.reopened(retried), attempts: undefined })
        rows.putHead(changes, { generation: (journal.head?.generation ?? 0) + 1 })
      }
      rows.setStatus(
        changes,
        { ...head, status: pause.status, reason, unreached: pause.unreached, ...pause.isBreach && { breachedAt } },
        { _tag: "Suspended", cause, failed: true }
      )
      RunTroubles.report(run, changes, { status: "paused", error: reason, stack, sinceMillis: head.since })
    })
    shared.counts.paused++
    yield* notify(journal.start!, `is ${pause.status}: ${reason}`)
    yield* Effect.logWarning(
      `${Format.titleOf(journal.start!)} is ${pause.status}, and waits for dkvctl workflows resume: ${reason}`,
      Stacks.forLog(stack)
    )
  }
)

export const block = Effect.fnUntraced(function*(run: Loaded, why: string, stack?: string) {
  const [{ journal: { head }, rows, writer }, reason] = [run, why.slice(0, Limits.reasonLengthMax)]
  const isNew = head?.status !== "blocked" || head.reason !== reason
  if (isNew) {
    const since = head?.status === "blocked" ? head.since! : yield* Clock.currentTimeMillis
    yield* releaseTickets(run)
    yield* writer.commit((changes) => {
      rows.setStatus(changes, { status: "blocked", since, reason, stack })
      // The reason may be another one in each replay.
      if (head?.status !== "blocked") {
        RunTroubles.report(run, changes, { status: "blocked", error: reason, stack, sinceMillis: since })
      }
    })
  }
  yield* reportBlocked(run.journal, reason, isNew, stack)
})

/** A test learns of each try, and the log only of a new reason. */
export const reportBlocked = Effect.fnUntraced(
  function*({ start }: Journal, reason: string, isNew: boolean, stack?: string) {
    const title = Format.titleOf(start!)
    yield* notify(start!, `is blocked: ${reason}`)
    if (!isNew) return
    yield* Warnings.warn(
      `${start!.envelope.address.entityType} ${reason.split(":")[0]}`,
      `${title} is blocked, and waits: ${reason}. dkvctl workflows list --status blocked shows all such runs`,
      stack
    )
  }
)

const notify = (start: Format.Row, text: string): Effect.Effect<void> =>
  Effect.map(Effect.context<never>(), (context) => {
    const run = { workflow: Format.nameOf(start.envelope.address), key: start.ownKey }
    MistakeWarnings.onStopped(context, { ...run, message: `${Format.titleOf(start)} ${text}` })
  })

/** Gives up what a run has outside its journal: the places of its steps, and its sleeps of layout 1. */
export const release = (run: Loaded): Effect.Effect<void> => {
  const { journal: { start }, shared: { commits, store } } = run
  return !isOfLayout1(run) ? releaseTickets(run) : Effect.andThen(
    releaseTickets(run),
    persistently("remove the timers of a workflow")(
      StoredRequests.clear(store, commits, Layout1Sleeps.entityOf(start!.envelope.address))
    )
  )
}

/** Whether it may have records of layout 1. Later releases have written these too, for a time after their upgrade. */
const isOfLayout1 = ({ journal: { hasLayout1Steps, start }, shared }: Loaded): boolean =>
  hasLayout1Steps || Format.timeOf(start!.envelope.requestId) < shared.layout1Until()

/** A run that has begun keeps its own places, because the next one must not work beside it. */
const releaseTickets = ({ journal: { tickets }, lock, shared }: Loaded): Effect.Effect<void> =>
  Effect.forEach(tickets, (ticket) => shared.limiter.release(lock, ticket), { concurrency: "unbounded", discard: true })
