/**
 * A sent message whose attempts are used up _pauses_ its inbox, so that no later message or call overtakes it. The pause is a field of
 * the stored message. So it outlasts the runner, and an operator ends it by a write (`admin/PausedMessages.ts`).
 */
import type { Sender } from "@dkv/shards/delivery/outbox/Sender"
import * as MessageTroubles from "./MessageTroubles.ts"
import { Cause, Clock, Effect } from "effect"
import { reasonOf } from "@dkv/shards/base/errors/Causes"
import * as Limits from "@dkv/shards/base/Limits"
import * as RuntimeClock from "@dkv/shards/base/time/RuntimeClock"
import type { Mailboxes } from "@dkv/shards/delivery/inbox/Mailboxes"
import { Changes } from "@dkv/shards/storage/Changes"
import type { Commits } from "@dkv/shards/storage/Commits"
import { repeats } from "@dkv/shards/storage/encoding/Message"
import * as Records from "@dkv/shards/storage/Records"
import type { Behaviour } from "./Instance.ts"
import { type Call, putOff, type Sent } from "./Job.ts"
import type { Load } from "./ReadBatches.ts"

export interface Surroundings {
  readonly commits: Commits
  readonly sender: Sender
  readonly mailboxes: Mailboxes
  readonly load: Load
  readonly now: () => number
}

/** Whether the verdict of a message pauses its inbox. A tick has a successor, and a sender that waits needs its answer. */
export const isDue = ({ hasDeadLetters }: Behaviour, { message, verdict }: Sent): boolean =>
  verdict !== undefined && verdict.isCancelled !== true && !hasDeadLetters && !repeats(message.timer) &&
  message.isAwaited !== true

export const isPaused = ({ entry, verdict }: Sent): boolean =>
  entry.record.paused !== undefined && verdict?.isCancelled !== true

/** Whether an operator has ended the pause. */
export const isResumed = ({ entry, stall }: Sent): boolean =>
  stall?.status === "paused" && entry.record.paused === undefined

/** Stores the pause of a message. If that commit fails, the message keeps its verdict for another try. */
export const store = Effect.fnUntraced(
  function*({ commits, mailboxes, now, sender }: Surroundings, job: Sent, defect: unknown) {
    const { entry } = job
    const { bytes, chunks, created, key, mailbox } = entry
    const paused = { reason: reasonOf(Cause.die(defect)), sinceMillis: yield* Clock.currentTimeMillis }
    const record: Records.Pending = { ...entry.record, paused }
    const changes = new Changes()
    changes.expected.set(key, entry.modified)
    changes.writes.set(key, Records.encode(record))
    MessageTroubles.report(sender, changes, record, {
      status: "paused",
      name: job.message.name,
      error: defect,
      isDeclared: false
    })
    changes.onCommit.push((modified) => {
      job.stall = { status: "paused", reason: paused.reason, since: now() }
      job.leave?.(true)
      // The watch may be slower than the next step of the actor.
      if (entry.state === "claimed") mailboxes.put(mailbox, { key, record, created, modified, bytes, chunks })
    })
    yield* commits.commit(changes, mailbox.shard.name)
  },
  Effect.catch(() => RuntimeClock.unskipped(Effect.sleep(Limits.fullRetryMillis)))
)

/** Holds a paused message, also one that another runner has paused. */
export const wait = ({ now }: Surroundings, job: Sent): Effect.Effect<never> => {
  const { reason } = job.entry.record.paused!
  if (job.stall?.status !== "paused") job.stall = { status: "paused", reason, since: now() }
  job.isSuspect = false
  return Effect.never
}

/** Refuses calls after a read, because the watch may not have shown a retry yet. Callers may be browsers, so they do not get the reason. */
export const refuse = ({ load }: Surroundings, { entry, message }: Sent, calls: ReadonlyArray<Call>): void => {
  const { key, modified, record: { envelope: { requestId } } } = entry
  const refused =
    `its inbox is paused, because the earlier message ${message.name} has failed. The call has had no effect. ` +
    `See dkvctl actors blocked, and retry or discard the message ${requestId}`
  load([key], (found) => {
    for (const call of calls) {
      if (found.get(key)?.modRevision === modified) call.answer(JSON.stringify({ refused }))
      else putOff(call, "its inbox was paused")
    }
  })
}

export const remedyOf = (requestId: string): string =>
  `fix the cause, and run dkvctl actors retry ${requestId}. Or drop the message with dkvctl actors discard ${requestId}. ` +
  "With the option deadLetters: true, the later messages of the actor would overtake it"
