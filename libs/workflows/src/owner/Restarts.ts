/**
 * Drops steps from a journal. That may take many commits. The event that asks for it goes with the last one, so the next owner completes
 * what this one has begun.
 */
import * as Exits from "../journal/Exits.ts"
import { Effect } from "effect"
import { isDeepStrictEqual } from "node:util"
import * as Limits from "@dkv/shards/base/Limits"
import * as Records from "@dkv/shards/storage/Records"
import * as Format from "../journal/Format.ts"
import type { Journal } from "../journal/Journal.ts"
import type { RunWrites } from "./RunWrites.ts"
import * as PassOutcomes from "./PassOutcomes.ts"
import type { Writer } from "./Writer.ts"
import * as KeptSteps from "./KeptSteps.ts"

const { control } = Format

export const restart = (run: PassOutcomes.Loaded): Effect.Effect<void> => {
  const { journal, rows, shared: { store: { layout } }, writer } = run
  const { from, payload, untaken = [] } = valueOf<Format.Restart>(journal, control.restart)
  const all = journal.inOrder.filter(({ kind }) => kind !== "limit").map(Format.loosened)
  const isResume = from === Format.afterAllSteps
  const at = from === undefined ? 0 : isResume ? all.length : all.findIndex((entry) => Format.keyOf(entry) === from)
  if (at < 0 || isOvertaken(journal)) {
    const warning = Effect.logWarning(
      `${Format.titleOf(journal.start!)} is not restarted, because it has changed meanwhile`
    )
    return Effect.andThen(warning, writer.commit((changes) => rows.removeEvent(changes, control.restart)))
  }
  const isKept = (entry: Format.Entry): boolean =>
    payload === undefined && KeptSteps.isKept(entry, from === undefined ? undefined : all[at])
  const revisionOf = (name: string): number =>
    journal.revisions.get(layout.keyed(journal.start!.envelope.address, "deferred", name)) ?? 0
  // A wait that stays needs its event in each replay, even if a dropped step has sent the same one.
  const needed = new Set(
    all.filter((entry, index) => Format.hasEvent(entry) && (index < at || isKept(entry)))
      .map(({ event, name }) => event ?? name)
  )
  // An open sleep around steps that stay, such as a deadline, begins again. Without its entry, it would look like a renamed one.
  const isAround = (entry: Format.Entry): boolean =>
    entry.kind === "sleep" && !Format.isTimer(entry) && !entry.isDropped && entry.exit === undefined &&
    entry.startedAt < (all[at - 1]?.endedAt ?? 0)
  // A restart does not end a child. An interrupt must still find it, also before the body has come to it again.
  const mayGoOn = ({ child, exit, isUndo, name }: Format.Entry): boolean =>
    payload === undefined && child !== undefined && isUndo !== true && !journal.hasUndone &&
    (exit === undefined || name !== Format.childNameOf(child))
  const drop = (entry: Format.Entry | undefined): Parameters<Writer["commit"]>[0] => (changes) => {
    if (entry === undefined || (isKept(entry) && entry.exit !== undefined)) return
    if (payload === undefined && Format.keyOf(entry) === Format.keyOf(Format.payloadStep)) return
    if (mayGoOn(entry)) {
      if (Format.isMemo(entry)) return
      rows.putRow(
        changes,
        Format.memo(`child/${Format.childNameOf(entry.child!)}`, entry.startedAt, { child: entry.child! })
      )
    }
    if (isAround(entry)) rows.putRow(changes, { ...entry, dueAt: undefined })
    else if (!isKept(entry)) rows.removeEntry(changes, entry)
    else if (entry.attempts !== undefined) {
      rows.putRow(changes, {
        ...entry,
        isOptional: true,
        dueAt: undefined,
        ticket: undefined,
        attempts: { ...entry.attempts, series: undefined, late: 0, lost: undefined, isRunning: undefined }
      })
    }
    // An operator's restart keeps external events, because they do not come again.
    if (entry.taken !== undefined && payload === undefined && Format.keyOf(entry) !== from) {
      rows.putUnread(changes, entry.taken)
    }
    const isTaken = Format.hasEvent(entry) && !untaken.includes(entry.event ?? entry.name)
    // After a crash, the entry may still be in a chunk, while its event is gone. A newer one stays.
    const isOld = payload === undefined || revisionOf(entry.event ?? entry.name) <= revisionOf(control.restart)
    if (isTaken && isOld && (payload !== undefined || Format.keyOf(entry) === from)) {
      rows.removeEvent(changes, entry.event ?? entry.name)
    }
    // An event that a run has sent to itself stays for its next round, until a wait takes it.
    const isOwn = entry.kind === "send" &&
      (payload === undefined || [Format.racePrefix, Format.jobPrefix].some((prefix) => entry.name.startsWith(prefix)))
    if (isOwn && !needed.has(entry.name)) rows.removeEvent(changes, entry.name)
    if (entry.kind === "sleep") rows.removeEvent(changes, Format.clockPrefix + entry.name)
  }
  if (payload !== undefined) writer.add({ fill: (changes) => rows.keepRound(changes) })
  else loosen(writer, rows)
  const repeated = Format.repeatedOf(journal.head, all).slice(-Limits.batchMax)
  if (!isDeepStrictEqual(repeated, journal.head?.repeated ?? [])) {
    writer.add({ fill: (changes) => rows.putHead(changes, { repeated }) })
  }
  for (const entry of all.slice(at + 1).reverse()) writer.add({ fill: drop(entry) })
  const showsFailure = ({ compensations, isHeld, isLate, isOptional, stopsAfter }: Format.Entry): boolean =>
    isHeld === true || (isResume && isLate === true && !isOptional) || (stopsAfter ?? compensations) !== undefined
  for (const entry of all.filter((entry, index) => showsFailure(entry) && (index < at || isKept(entry)))) {
    writer.add({
      fill: (changes) =>
        rows.putRow(changes, {
          ...entry,
          ...isResume && { isLate: undefined },
          isHeld: undefined,
          isInOrder: undefined,

          stopsAfter: undefined,
          compensations: undefined,
          failure: undefined
        })
    })
  }
  if (payload !== undefined) {
    // The first entry goes with its chunk, so its event must go before.
    writer.add({ fill: drop(all[at]) })
    removeChunks(writer, rows)
  }
  const outdated = new Set<string>(
    payload === undefined
      ? Object.values(control).filter((name) => revisionOf(name) <= revisionOf(control.restart))
      : [control.restart]
  )
  // A parent that stops waits for the end of this run. It sends its interrupt again when it wakes, so the old one must be gone by then.
  // It also wakes if there is none, because an earlier owner may have removed that and crashed.
  if (outdated.delete(control.interrupt)) {
    writer.add({
      fill: (changes) => {
        rows.removeEvent(changes, control.interrupt)
        // So does a start that replaces this run.
        rows.notifyOfStarts(changes)
      }
    })
    for (const parent of PassOutcomes.parentsOf(journal)) {
      writer.add({ fill: (changes) => PassOutcomes.wakeParent(run, changes, parent) })
    }
  }
  const next = payload && Format.withPayload(journal.start!, payload)
  const commit = writer.commit((changes) => {
    if (payload === undefined) drop(all[at])(changes)
    for (const name of outdated) rows.removeEvent(changes, name)
    rows.setFailing(changes, undefined)
    const labels = journal.head?.labels && { ...journal.head.labels, position: 0 }
    rows.putHead(changes, {
      labels,
      // A step that the failure has cut off may have taken effect, so a resume changes no idempotency key.
      ...!isResume && { generation: (journal.head?.generation ?? 0) + 1 },
      isRestarted: payload === undefined || undefined,
      undoing: undefined,
      excused: undefined,
      breachedAt: undefined,
      open: undefined,
      waits: undefined
    })
    if (next === undefined) return
    const start = { ...journal.start!, envelope: next.envelope, large: next.large }
    changes.writes.set(layout.request(Records.nameOf(start)), Records.encode(start))
  })
  return next?.large === undefined ? commit : Effect.andThen(run.large.keep(next.large), commit)
}

/** Whether the run has begun to undo its steps since an operator has asked for its restart. */
export const isOvertaken = (journal: Journal): boolean => {
  const { from, isBeforeUndoing } = valueOf<Format.Restart>(journal, control.restart)
  const isInCleanup = journal.hasCleanupSteps && journal.result?._tag !== "Complete"
  return (from !== undefined || isBeforeUndoing === true) && (journal.hasUndone || isInCleanup)
}

/** Whether the run itself has asked for its restart. */
export const isContinued = (journal: Journal): boolean =>
  valueOf<Format.Restart>(journal, control.restart).payload !== undefined

/** Gives the steps of a folded run their keys again, before it goes on. */
export const unfold = (writer: Writer, rows: RunWrites): Effect.Effect<void> => {
  for (const entry of rows.journal.entries.values()) writer.add({ fill: (changes) => rows.putRow(changes, entry) })
  return writer.commit((changes) => rows.unfold(changes))
}

/** Lets the code pass a recorded step without taking it. */
export const skip = (writer: Writer, rows: RunWrites): Effect.Effect<void> => {
  loosen(writer, rows)
  return writer.commit((changes) => {
    const { entries, head } = rows.journal
    const key = valueOf<string>(rows.journal, control.skip)
    if (entries.has(key)) {
      rows.putRow(changes, { ...Format.loosened(entries.get(key)!), isOptional: true, isSkipped: true })
    }
    rows.putHead(changes, { waits: head?.waits?.filter((wait) => wait !== key) })
    rows.removeEvent(changes, control.skip)
  })
}

/** After a repair, the body may ask for other steps in each turn. Each entry also gets a row, so that it can be deleted. */
const loosen = (writer: Writer, rows: RunWrites): void => {
  const { entries, ids } = rows.journal
  for (const [key, entry] of entries) {
    if (ids.has(key) && entry.turn === undefined && entry.next === undefined) continue
    writer.add({ fill: (changes) => rows.putRow(changes, Format.loosened(entry)) })
  }
  removeChunks(writer, rows)
}

const removeChunks = (writer: Writer, rows: RunWrites): void => {
  for (const number of rows.journal.chunks.toReversed()) {
    writer.add({ fill: (changes) => rows.removeChunk(changes, number) })
  }
}

const valueOf = <A>({ events }: Journal, name: string): A => Exits.valueOf(events.get(name)!.exit as Exits.Success) as A
