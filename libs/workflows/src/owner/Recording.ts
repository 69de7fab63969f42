/** Commits what a pass does, in its order. */
import * as Values from "../large/Values.ts"
import { Effect } from "effect"
import type { Changes } from "@dkv/shards/storage/Changes"
import * as Failing from "../journal/Failing.ts"
import { type Entry, keyOf } from "../journal/Format.ts"
import type { Edits } from "../journal/Labels.ts"
import type { Owner } from "../pass/Pass.ts"
import * as Children from "../steps/Children.ts"
import { type Loaded } from "./PassOutcomes.ts"
import type { Write } from "./Writer.ts"
import * as RunTroubles from "./RunTroubles.ts"
import * as CutCleanups from "./CutCleanups.ts"

export const of = (
  loaded: Loaded,
  onResult: () => void
): Omit<Owner, "isCrowded"> => {
  const { endYouth, journal, large, rows, shared, writer } = loaded
  /** A step may report its progress faster than the store commits. Then only the newest labels are written. */
  let unstored: Edits | undefined
  let isBlocked = journal.head?.status === "blocked"
  const putLabels = (changes: Changes): void => {
    if (unstored !== undefined) rows.label(changes, unstored, true)
    unstored = undefined
  }
  const put = (changes: Changes, entry: Entry): void => {
    rows.putEntry(changes, entry)
    const failing = entry.attempts?.error === undefined ? undefined : Failing.of(entry)
    const listed = journal.head?.failing
    if (failing !== undefined || (listed && keyOf(listed)) === keyOf(entry)) rows.setFailing(changes, failing)
  }
  return {
    pack: (value) => large.pack(value),
    keep: (reference) => Effect.map(large.keep(reference), () => Values.dropText(reference)),
    note: ({ ended, entries, labels, refused, turn, unread }, appended, done) => {
      const taken = ended?.entry.taken
      let rest = entries
      if (labels !== undefined) unstored = { ...unstored, ...labels }
      /** What belongs to the first commit of a result. */
      let first: Write["fill"] | undefined = (changes) => {
        if (taken !== undefined) rows.removeUnread(changes, taken)
        if (unread !== undefined) rows.putUnread(changes, unread)
        if (appended !== undefined) rows.append(changes, [appended])
      }
      // One commit cannot hold so many. Until the last of them, the turn is loose.
      if (turn !== undefined && entries.length > entriesMax) {
        const begin = first
        writer.add({ fill: (changes) => (begin(changes), put(changes, { ...turn, next: undefined })) })
        for (const entry of entries) writer.add({ fill: (changes) => put(changes, entry) })
        first = undefined
        rest = []
      }
      writer.add({
        fill: (changes) => {
          for (const entry of rest) put(changes, entry)
          if (turn !== undefined) put(changes, turn)
          // The journal now has the steps that the fix has added.
          if (turn !== undefined && journal.head?.breachedAt !== undefined) {
            rows.putHead(changes, { breachedAt: undefined })
          }
          if (refused !== undefined) RunTroubles.reportRefused(loaded, changes, turn!, refused)
          first?.(changes)
          putLabels(changes)
        },
        done: () => {
          done()
          if (ended !== undefined) onResult()
        }
      })
    },
    store: (entry, own, done) => {
      // The key of the step guards the writes that belong to its result.
      if (own !== undefined) endYouth()
      writer.add({
        own,
        fill: (changes) => {
          rows.putEntry(changes, entry)
          if (entry.taken !== undefined) rows.removeUnread(changes, entry.taken)
        },
        done: (stored) => {
          done(stored)
          onResult()
        }
      })
    },
    append: (take, source, done) => writer.add({ fill: (changes) => rows.append(changes, take(), source), done }),
    onReplayed: (since) => {
      if (!isBlocked) return
      isBlocked = false
      writer.add({
        fill: (changes) => journal.head?.status === "blocked" && rows.setStatus(changes, { status: "running", since })
      })
    },
    markUndoing: (body, failure) => {
      const { exit, finalizers } = body
      const hasCompensations = !finalizers.isEmpty || journal.hasCleanupSteps
      const mark = !hasCompensations && exit !== undefined
        ? Effect.void
        : writer.commit((changes) => rows.setUndoing(changes, { hasCompensations, failure }))
      const awaits = (key: string): boolean => Children.isWanted(body, key)
      if (!journal.isInterrupted) return mark
      const stop = Effect.andThen(Children.interruptAll(shared, journal, awaits), mark)
      return Effect.andThen(
        writer.flush(),
        Effect.flatMap(CutCleanups.spare(loaded, body), (isOver) => isOver ? Effect.void : stop)
      )
    }
  }
}

/** Those of one turn that commit together. Each may have the longest name. */
const entriesMax = 32
