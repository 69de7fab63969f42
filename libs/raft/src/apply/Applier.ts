/**
 * Applies entries that are committed and durable here, in batches, and answers the callers. Raft's own metadata is part
 * of the same batch of the state machine, so the state and the applied index always agree.
 *
 * Owns the applied position. Snapshots are taken and installed while it is paused.
 */
import { Effect, Semaphore } from "effect"
import type * as MetaCodec from "../codec/MetaCodec.ts"
import type { LogIndex } from "../core/Entry.ts"
import { invariant } from "../core/Invariant.ts"
import type { Entry } from "../Entry.ts"
import type { EntryCache } from "../log/EntryCache.ts"
import * as Limits from "../Limits.ts"
import type { LogStoreError } from "../LogStore.ts"
import { LogStore } from "../LogStore.ts"
import type { Mailbox } from "../actor/Mailbox.ts"
import type { Proposals } from "../proposal/Proposals.ts"
import type { Plan, Sessions } from "../session/Sessions.ts"
import { StateMachine, StateMachineError } from "../StateMachine.ts"
import * as StopReason from "../StopReason.ts"
import * as Wakeup from "../actor/Wakeup.ts"
import { batchCount, headAfter, Meta } from "./Batch.ts"

export interface Applier {
  /** The state machine's position and the configuration there. */
  readonly head: () => MetaCodec.Head
  /** The number of client sessions that are open at that position. */
  readonly sessions: () => number
  /**
   * The last index of the snapshot that last replaced the state, durably; 0 if none did. A new object after each
   * replacement.
   */
  readonly base: () => { readonly index: LogIndex }
  /** Allows entries up to `index` to be applied. */
  readonly advanceUnsafe: (index: LogIndex) => void
  /** Runs `effect` between two batches. Nothing is applied meanwhile. */
  readonly pause: <A, E, R>(effect: Effect.Effect<A, E, R>) => Effect.Effect<A, E, R>
  /**
   * Call this after the state machine was replaced, while paused. The new state may be older than the former one. The
   * missing entries are applied again from the log.
   */
  readonly resetUnsafe: (head: MetaCodec.Head, sessions: Sessions) => void
  /** Removes the answers of all sessions from the state. */
  readonly forgetAnswers: Effect.Effect<void, StateMachineError>
  /** The actor. */
  readonly run: Effect.Effect<never, LogStoreError | StateMachineError>
}

export const make = Effect.fnUntraced(function*(options: {
  readonly head: MetaCodec.Head
  readonly sessions: Sessions
  /** Last index of the log that was found at the start. */
  readonly foundTo: LogIndex
  /** A witness applies no commands: its entries have no payloads. */
  readonly witness: boolean
  readonly cache: EntryCache
  readonly mailbox: Mailbox
  readonly proposals: Proposals
  /**
   * Decides whether the member can continue after the state machine has failed. If it can, nothing is applied until the
   * state is replaced.
   */
  readonly onFailure: (error: StateMachineError) => Effect.Effect<void, StateMachineError>
  /** The state lacks entries that the log no longer has, so nothing can be applied until it is replaced. */
  readonly isHalted: boolean
}) {
  const { cache, mailbox, onFailure, proposals, witness } = options
  const logStore = yield* LogStore
  const stateMachine = yield* StateMachine
  const batchShare = witness ? undefined : stateMachine.batchShare
  const wakeup = yield* Wakeup.make
  const semaphore = yield* Semaphore.make(1)
  let head = options.head
  let base = { index: 0 }
  let sessions = options.sessions
  /** Entries that an earlier run may have failed to apply are applied one by one, so that an error names the entry. */
  const singlyTo = witness ? 0 : Math.min(options.foundTo, head.index + Limits.applyEntriesMax)
  let target = head.index
  /** The state machine has failed, and must not be used until it is replaced. */
  let isHalted = options.isHalted
  /** Entries that were read with the last batch, but did not fit into it. */
  let rest = none

  const readBatch = Effect.suspend((): Effect.Effect<ReadonlyArray<Entry>, LogStoreError> => {
    if (rest.length > 0) return Effect.succeed(rest)
    const from = head.index + 1
    const to = Math.min(target, head.index + Limits.applyEntriesMax)
    const cached = cache.read(from, to, Limits.applyBytesMax, Limits.applyEntriesMax)
    return cached !== undefined ? Effect.succeed(cached) : logStore.read(from, to, Limits.applyBytesMax)
  })

  const applyBatch = Effect.gen(function*() {
    const read = yield* readBatch
    const count = head.index < singlyTo ? 1 : batchCount(read, batchShare)
    const entries = count === read.length ? read : read.slice(0, count)
    invariant(
      entries.length > 0 && entries[0]!.index === head.index + 1,
      `entry ${head.index + 1} is committed, but cannot be read from the log`
    )
    const plan = witness ? nothing : sessions.plan(entries)
    const next = headAfter(head, entries, sessions.openGroup)
    const results = yield* Effect.catchCause(
      stateMachine.apply(plan.commands, new Meta(next, plan.changes)),
      (cause) => StopReason.ofApply(cause, plan.commands)
    )
    invariant(
      results.length === plan.commands.length,
      `the state machine answered ${results.length} of ${plan.commands.length} commands`
    )
    head = next
    rest = count === read.length ? none : read.slice(count)
    proposals.applied({
      from: entries[0]!.index,
      to: head.index,
      entries: plan.answered,
      results: plan.answers(results),
      refusals: plan.refusals
    })
    cache.evict(head.index)
    mailbox.complete({ _tag: "Applied", index: head.index })
  })

  const canApply = () => head.index < target && !isHalted
  const applyAll = Effect.whileLoop({
    while: canApply,
    body: () => semaphore.withPermit(Effect.suspend(() => canApply() ? applyBatch : Effect.void)),
    step: () => {}
  }).pipe(
    Effect.catchTag("StateMachineError", (error) =>
      Effect.map(onFailure(error), () => {
        isHalted = true
      }))
  )

  const forgetAnswers = Effect.suspend(() =>
    isHalted
      ? Effect.fail(new StateMachineError({ reason: "Io", message: "the state is damaged, and is being replaced" }))
      : stateMachine.apply(none, new Meta(head, () => sessions.forgetAnswers()))
  )

  const applier: Applier = {
    head: () => head,
    sessions: () => sessions.size,
    base: () => base,
    advanceUnsafe: (index) => {
      if (index <= target) return
      target = index
      wakeup.ringUnsafe()
    },
    pause: semaphore.withPermit,
    resetUnsafe: (replaced, itsSessions) => {
      head = replaced
      base = { index: replaced.index }
      rest = none
      sessions = itsSessions
      target = Math.max(target, head.index)
      isHalted = false
      wakeup.ringUnsafe()
    },
    forgetAnswers: semaphore.withPermit(Effect.uninterruptible(Effect.asVoid(forgetAnswers))),
    run: Effect.forever(Effect.andThen(wakeup.wait, applyAll))
  }
  return applier
})

const none: ReadonlyArray<Entry> = []

/** A witness executes no commands and keeps no sessions. It only applies configurations. */
const nothing: Plan = {
  commands: [],
  answered: [],
  changes: () => [],
  answers: () => [],
  refusals: new Map()
}
