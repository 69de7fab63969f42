/** Commits what a pass does, in its order. */
import { type Context, Effect } from "effect"
import * as Limits from "../../base/Limits.ts"
import type { Changes } from "../../storage/Changes.ts"
import * as Failing from "../journal/Failing.ts"
import { type Entry, keyOf, type Open } from "../journal/Format.ts"
import type { Edits } from "../journal/Labels.ts"
import type { Owner } from "../pass/Pass.ts"
import * as Children from "../steps/Children.ts"
import { type Loaded, reportBlocked } from "./PassOutcomes.ts"

export const of = (
  { endYouth, journal, rows, shared, writer }: Loaded,
  context: Context.Context<never>,
  onResult: () => void
): Pick<Owner, "put" | "append" | "label" | "showOpen" | "onWork" | "showBlocked" | "markUndoing"> => {
  /** A step may report its progress faster than the store commits. Then only the newest labels are written. */
  let unstored: { readonly edits: Edits; readonly position: number } | undefined
  let open: Open | undefined
  let isBlocked = journal.head?.status === "blocked"
  const putOpen = (changes: Changes): void => {
    if (open !== undefined) rows.putHead(changes, { open })
    open = undefined
  }
  const listFailing = (changes: Changes, entry: Entry): void => {
    const failing = Failing.of(entry)
    const listed = journal.head?.failing
    if (failing !== undefined || (listed && keyOf(listed)) === keyOf(entry)) rows.setFailing(changes, failing)
  }
  return {
    put: (entry, own, done, appended) => {
      // The key of the step guards the writes that belong to its result.
      if (own !== undefined) endYouth()
      writer.add({
        own,
        fill: (changes) => {
          rows.putEntry(changes, entry)
          if (entry.taken !== undefined) rows.removeUnread(changes, entry.taken)
          if (appended !== undefined) rows.append(changes, [appended])
          // A commit with the changes of a user may fail.
          if (own === undefined) putOpen(changes)
        },
        done: (stored) => {
          done(stored)
          if (entry.exit !== undefined && entry.position !== undefined) onResult()
        }
      })
      if (entry.attempts?.error !== undefined) writer.add({ fill: (changes) => listFailing(changes, entry) })
    },
    append: (take, source, done) => writer.add({ fill: (changes) => rows.append(changes, take(), source), done }),
    label: (edits, position) => {
      const isPlanned = unstored !== undefined
      unstored = { edits: { ...unstored?.edits, ...edits }, position }
      if (isPlanned) return
      writer.add({
        fill: (changes) => {
          rows.label(changes, unstored!.edits, unstored!.position)
          unstored = undefined
        }
      })
    },
    showOpen: (correction, isSlow) => {
      open = correction
      if (isSlow && open !== undefined) writer.add({ fill: putOpen })
    },
    onWork: (since) => {
      if (!isBlocked) return
      isBlocked = false
      writer.add({
        fill: (changes) => journal.head?.status === "blocked" && rows.setStatus(changes, { status: "running", since })
      })
    },
    showBlocked: (why, since) => {
      if (isBlocked) return
      isBlocked = true
      const reason = why.slice(0, Limits.reasonLengthMax)
      writer.add({ fill: (changes) => rows.setStatus(changes, { status: "blocked", since, reason }) })
      Effect.runForkWith(context)(reportBlocked(journal, reason, true))
    },
    markUndoing: (body, { failure, needsReplay }) => {
      const { exit, finalizers } = body
      const hasCompensations = needsReplay || !finalizers.isEmpty || journal.hasCleanupSteps
      const mark = !hasCompensations && exit !== undefined
        ? Effect.void
        : writer.commit((changes) => rows.setUndoing(changes, { hasCompensations, failure }))
      const awaits = (key: string): boolean => Children.isWanted(body, key)
      return journal.isInterrupted ? Effect.andThen(Children.interruptAll(shared, journal, awaits), mark) : mark
    }
  }
}
