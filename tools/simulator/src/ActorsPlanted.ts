/** Bugs that the simulation of actors has to find. `Planted.ts` explains the form. */
import { rules } from "./actors/Ledger.ts"
import type { Planted } from "./Planted.ts"

const hangs = "the load does not end"

const sharedJournal = "libs/workflows/src/journal/SharedJournal.ts"

export const planted: ReadonlyArray<Planted> = [
  {
    name: "commit without the fence",
    // Two owners write the same chunk of a stream, and its caller acknowledges the wrong one.
    breaks: [rules.fence, rules.stream],
    file: "libs/shards/src/storage/Commits.ts",
    find: "changes.toTransaction(fence)",
    replace: "changes.toTransaction([])"
  },
  {
    name: "commit actors without the fence",
    breaks: [rules.fence],
    file: "libs/shards/src/storage/GroupCommit.ts",
    find: "changes.created.set(unit.lock.key, unit.lock.revision)",
    replace: ""
  },
  {
    name: "ignore a stored result",
    breaks: [rules.twice],
    file: "libs/runtime/src/actors/host/Turn.ts",
    find: "const result = KeyedResults.expect(changes, job, found)",
    replace: "const result = KeyedResults.expect(changes, job, found)?.match(/^$/)?.[0]"
  },
  {
    name: "let a call overtake a send",
    breaks: [rules.order],
    file: "libs/runtime/src/actors/ActorClient.ts",
    find: "sentTo.set(name, { key, revision })",
    replace: ""
  },
  {
    name: "commit without the revisions that were read",
    breaks: [rules.isolated, rules.twice],
    file: "libs/shards/src/storage/Changes.ts",
    find: "if (!this.expected.has(key))",
    replace: "if (false)"
  },
  {
    name: "commit a call whose connection is sealed",
    breaks: [rules.twice, rules.refused],
    file: "libs/shards/src/storage/CallReceipts.ts",
    find: "changes.created.set(this.key, this.created)",
    replace: ""
  },
  {
    name: "overwrite receipts that are not acknowledged",
    breaks: [rules.twice, rules.refused],
    file: "libs/shards/src/storage/CallReceipts.ts",
    find: "until <= this.acknowledged",
    replace: "until < Infinity"
  },
  {
    name: "repeat a call without a look at the receipts",
    breaks: [rules.twice, rules.refused],
    file: "libs/runtime/src/actors/calls/Channel.ts",
    find: "client.stream(slots)",
    replace: "Stream.empty"
  },
  {
    name: "keep the state of a commit that has failed",
    breaks: [rules.twice, rules.order, rules.refused],
    file: "libs/runtime/src/actors/host/Activation.ts",
    find: "turns.length)\n    this.revision = this.loaded = undefined",
    replace: "turns.length)"
  },
  {
    name: "repeat the messages of a failed commit in reverse",
    breaks: [rules.order],
    file: "libs/runtime/src/actors/host/Activation.ts",
    find: "turns.toReversed()",
    replace: "turns"
  },
  {
    name: "share a transaction between handlers that read keys",
    breaks: [rules.isolated],
    file: "libs/runtime/src/actors/host/Turn.ts",
    find: "changes.handler?.usesOtherKeys === true",
    replace: "false"
  },
  {
    name: "let a call show a state before its commit",
    breaks: [rules.leak],
    file: "libs/runtime/src/actors/ActorClient.ts",
    find: "if (handler !== undefined) yield* handler.settled",
    replace: ""
  },
  {
    name: "run ahead of a call with the same idempotency key",
    breaks: [rules.twice],
    file: "libs/runtime/src/actors/host/Activation.ts",
    find: "resultNameOf(turn.job) === result",
    replace: "false"
  },
  {
    name: "erase the fields of a newer program",
    breaks: [rules.fields],
    file: "libs/shards/src/storage/encoding/State.ts",
    find: "UnknownFields.restore(versions, known, () => isLossy = true)",
    replace: "known"
  },
  {
    name: "forget the messages behind a blocked one",
    breaks: [rules.lost, rules.order, rules.drained, rules.workflow, hangs],
    file: "libs/shards/src/delivery/inbox/Mailboxes.ts",
    find: "later[0]?.created ?? mailbox.behindFrom",
    replace: "mailbox.behindFrom"
  },
  {
    name: "do not count the runners that a message has ended",
    breaks: [rules.drained, rules.lost, rules.workflow, hangs],
    file: "libs/runtime/src/actors/host/PoisonMessages.ts",
    find: "mark(deaths + 1)",
    replace: "mark(deaths)"
  },
  {
    name: "do not look for the timers of an earlier owner",
    breaks: [rules.lost, rules.workflow, rules.drained, hangs],
    file: "libs/shards/src/delivery/inbox/DelayedMessages.ts",
    find: "private earliest = 0",
    replace: "private earliest = Infinity"
  },
  {
    name: "forget the messages that had no room",
    breaks: [rules.lost, rules.order, rules.workflow, rules.drained, hangs],
    file: "libs/shards/src/delivery/inbox/InboxWatch.ts",
    find: "if (scan.cursor === undefined) scan.cursor = scan.bounds.key\n      else scan",
    replace: "if (scan.cursor !== undefined) scan"
  },
  {
    name: "deliver the messages of one commit in reverse",
    breaks: [rules.order],
    file: "libs/shards/src/delivery/inbox/Mailboxes.ts",
    find: "one.key < other.key ? -1 : 1",
    replace: "one.key < other.key ? 1 : -1"
  },
  {
    name: "refuse the steps of a compensation",
    breaks: [rules.workflow, rules.drained, rules.undone, hangs],
    file: "libs/workflows/src/core/State.ts",
    find: " && step.entry.isUndo !== true",
    replace: ""
  },
  {
    name: "undo a workflow while its steps still work",
    breaks: [rules.undone, rules.money],
    file: "libs/workflows/src/core/Flow.ts",
    find: "journal.events.has(Format.control.interruptNow)",
    replace: "journal.isInterrupted"
  },
  {
    name: "do not wake the parent of a workflow",
    breaks: [rules.workflow, hangs],
    file: "libs/workflows/src/owner/PassOutcomes.ts",
    find: "else for (const parent of parents) wakeParent(run, changes, parent)",
    replace: ""
  },
  {
    name: "give each attempt of a step a new key",
    breaks: [rules.money],
    file: "libs/workflows/src/core/Attempts.ts",
    find: "step, key: state.keyOf(step), attempt",
    replace: "step, key: state.keyOf(step) + (attempts?.count ?? 0), attempt"
  },
  {
    name: "keep the keys of steps when a workflow continues",
    breaks: [rules.money, rules.lost],
    file: "libs/workflows/src/core/State.ts",
    find: "/${head?.generation ?? 0}/",
    replace: "/"
  },
  {
    name: "give up a step that may have taken effect",
    breaks: [rules.money, rules.undone],
    file: "libs/workflows/src/core/Attempts.ts",
    find: "(outlastsBody !== true && late >= Number(step.isInDoubt))",
    replace: "(late >= Number(step.isInDoubt))"
  },
  {
    name: "forget the steps that a crashed runner had begun",
    breaks: [rules.money, rules.undone],
    file: "libs/workflows/src/owner/OwnedRun.ts",
    find: "followsCrash: this.isInDoubt === true",
    replace: "followsCrash: false"
  },
  {
    name: "take a renamed step for an added one",
    breaks: [rules.money, rules.workflow],
    file: "libs/workflows/src/core/Cursor.ts",
    find: "if (journal.entries.size === 0) return",
    replace: "if (journal.entries.size >= 0) return"
  },
  {
    name: "fail a workflow whose code does not fit its journal",
    breaks: [rules.survives, rules.money, rules.undone],
    file: "libs/workflows/src/owner/OwnedRun.ts",
    find: "Effect.as(PassOutcomes.block(loaded, end.reason, end.stack), \"blocked\" as const)",
    replace: "this.leave(loaded, PassOutcomes.finish(loaded, nothing, Exit.die(end.reason)))"
  },
  {
    name: "call an actor at each replay of a workflow",
    // The run pauses after its first call, because that is no operation of its turn.
    breaks: [rules.twice, rules.workflow],
    file: "libs/workflows/src/steps/ActorSteps.ts",
    find: ": inBody(body, fiber)",
    replace: ": outside()"
  },
  {
    name: "do not wake the step that gets a place in a limit",
    breaks: [rules.workflow],
    file: "libs/workflows/src/limits/Limiter.ts",
    find: "if (!edits.has(id)) RunRequests.wake(layout, changes, nextId(), address, topicOf(id))",
    replace: ""
  },
  {
    name: "keep the timer of a finished workflow",
    breaks: [rules.drained],
    file: "libs/workflows/src/owner/RunWrites.ts",
    find: "writes.set(layout.prefix + head.alarm, undefined)",
    replace: "void 0"
  },
  {
    name: "list a workflow under its former status too",
    breaks: [rules.listed],
    file: "libs/workflows/src/owner/RunWrites.ts",
    find: "[journal.head?.status ?? \"running\"]",
    replace: "[\"running\" as const]"
  },
  {
    name: "open a shard before its lines are recovered",
    breaks: [rules.kept],
    file: "libs/workflows/src/owner/ResidentRuns.ts",
    find: "isRecovered: false",
    replace: "isRecovered: true"
  },
  {
    name: "free a slot whose lines are needed",
    breaks: [rules.kept, rules.shown, rules.listed, hangs],
    file: "libs/shards/src/storage/JournalSlots.ts",
    find: "{ json, revision, slot })\n        slot.users++",
    replace: "{ json, revision, slot: { ...slot, users: Infinity } })"
  },
  {
    name: "write a slot without its revision",
    breaks: [rules.kept, rules.shown, rules.listed, rules.slots, rules.handover, hangs],
    file: "libs/shards/src/storage/JournalSlots.ts",
    find: "changes.expected.set(slot.key, slot.revision)",
    replace: ""
  },
  {
    name: "let a timer load a run that is still in memory",
    breaks: [rules.kept],
    file: "libs/workflows/src/owner/ResidentRuns.ts",
    find: "!shard.isRecovered || this.busy.has(mailbox.prefix)) return true",
    replace: "!shard.isRecovered) return true",
    and: [{
      file: "libs/shards/src/delivery/inbox/Mailboxes.ts",
      find: `entry.mailbox.reader === undefined ? "waiting"`,
      replace:
        `entry.mailbox.reader === undefined || (entry.state === "held" && entry.record.deliverAt && entry.key.includes("Workflow")) ? "waiting"`
    }]
  },
  {
    name: "recover a direct start without its message",
    breaks: [hangs, rules.workflow, rules.listed],
    file: sharedJournal,
    find: "if: [Transaction.isMissing(pending)]",
    replace: "if: [Transaction.isMissing(stored.key)]"
  },
  {
    name: "recover the oldest entry of a step",
    breaks: [rules.kept, rules.shown],
    file: sharedJournal,
    find: "new Map(all.map(",
    replace: "new Map(all.toReversed().map("
  },
  {
    name: "recover a direct start as if no step had begun",
    breaks: [rules.money, rules.undone],
    file: sharedJournal,
    find: "isInDoubt: isInDoubt || undefined",
    replace: "isInDoubt: undefined"
  },
  {
    name: "recover lines without writing the start again",
    breaks: [rules.handover, rules.kept],
    file: sharedJournal,
    find: "      Transaction.put(stored.key, Records.encode(listed)),\n",
    replace: ""
  },
  {
    name: "give keys to steps without writing the start again",
    breaks: [rules.handover],
    file: "libs/workflows/src/owner/RunWrites.ts",
    find: "    changes.writes.set(layout.keyed(this.address, \"run\", \"\"), start)\n",
    replace: ""
  },
  {
    name: "hand a shard over with its lines",
    breaks: [rules.handover],
    file: "libs/workflows/src/owner/ResidentRuns.ts",
    find: "yield* Effect.timeoutOption(this.shared.youngRuns.leave(shard.lock), Limits.handoverMillis)",
    replace: ""
  },
  {
    name: "show a young run without its lines",
    breaks: [rules.shown],
    file: "libs/runtime/src/admin/runs/RunQueries.ts",
    find: "SharedJournal.mayHaveLines(journal)",
    replace: "false"
  },
  {
    name: "begin a step before its turn has committed",
    breaks: [rules.kept, rules.shown],
    file: "libs/workflows/src/pass/Pass.ts",
    find: "this.afterNote === undefined ? next()",
    replace: "this.afterNote === undefined || this.isActing ? next()"
  },
  {
    name: "count the lines of an older start",
    breaks: [rules.kept, rules.shown, rules.listed, rules.drained, rules.slots, hangs],
    file: sharedJournal,
    find: "start === written || (start === envelope.requestId && revision === written)",
    replace: "start === written || start === envelope.requestId || revision < written"
  },
  {
    name: "recover a direct start without listing it",
    breaks: [rules.listed],
    file: sharedJournal,
    find: "...start.isDirect ? [Transaction.put(layout.run(",
    replace: "...start.isDirect && !start.isDirect ? [Transaction.put(layout.run("
  },
  {
    name: "end a short run without its list",
    breaks: [rules.listed],
    file: "libs/workflows/src/short/SharedLists.ts",
    find: "putTogether(layout, changes, some)",
    replace: "putTogether(layout, changes, [some[0]])"
  },
  {
    name: "purge a short run, and leave it in its list",
    breaks: [rules.purged],
    file: "libs/workflows/src/short/ShortRuns.ts",
    find: "unlist(changes, mayPut)",
    replace: "unlist(changes, false)"
  },
  {
    name: "purge a run, and leave its lines",
    breaks: [rules.purged],
    file: sharedJournal,
    find: "if (!runs.some(([other]) => other === key)) continue",
    replace: "if (key !== \"\") continue"
  },
  {
    name: "sweep a large value that has a pin",
    breaks: [rules.swept, rules.whole, hangs],
    file: "libs/workflows/src/removal/ValueSweep.ts",
    find: "!pinned.has(key) && !holders.has(key)",
    replace: "!holders.has(key)"
  },
  {
    name: "sweep no large value",
    breaks: [rules.swept],
    file: "libs/runtime/src/retention/Retention.ts",
    find: "      sweepValues(store, new Map()),\n",
    replace: ""
  },
  {
    name: "drop a report whose hook has failed",
    breaks: [rules.reported],
    file: "libs/runtime/src/actors/TroubleHook.ts",
    find: "if (Exit.isSuccess(exit)) return",
    replace: "if (Exit.isSuccess(exit) || failures === 0) return"
  },
  {
    name: "take over beside an older runner",
    breaks: [rules.older],
    file: "libs/runtime/src/takeover/Decision.ts",
    find: `if (hasRunner) return { _tag: "Wait" }`,
    replace: `if (hasRunner) return { _tag: "Own" }`
  },
  {
    name: "move a schedule past its missed times",
    breaks: [rules.gap],
    file: "libs/runtime/src/schedules/Starts.ts",
    find: "{ ...progress, cursor: due }",
    replace: "{ ...progress, cursor: now }"
  },
  {
    name: "change a schedule, and drop its due times",
    breaks: [rules.gap],
    file: "libs/runtime/src/schedules/Progress.ts",
    find: "isOwed ? joined : backlog",
    replace: "isOwed && now < 0 ? joined : backlog"
  },
  {
    name: "backfill the times that have run",
    breaks: [rules.repeat],
    file: "libs/runtime/src/schedules/Progress.ts",
    find: "isForced ? [] : progress.ran",
    replace: "isForced ? progress.ran : []"
  }
]
