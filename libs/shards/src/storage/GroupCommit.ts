/**
 * Commits the work of many actors in one transaction. All that ends while a transaction is in flight goes
 * into the next. No answer leaves before its commit.
 *
 * Many actors would then move in step: the runner rests while the store commits, and the store rests while the handlers run. So a large
 * group is divided, and each half has a transaction in flight.
 *
 * Conditions are checked before all writes. So actors share a transaction only if they use their own keys alone. Other work gets a
 * transaction for itself.
 */
import { type ClientError, Transaction } from "@dkv/client"
import { Monotonic, Signal } from "@dkv/protocol"
import { Array as Arr, Clock, Effect } from "effect"
import type { Scope } from "effect"
import { MemoryBudget } from "../base/MemoryBudget.ts"
import * as Limits from "../base/Limits.ts"
import { isFull, isOutage, persistently } from "../base/Retries.ts"
import { Changes, type Size, stepsOf } from "./Changes.ts"
import { type Commits, type Failure, type Fences, isHeld, type Lock } from "./Commits.ts"
import { CommitLinger } from "./CommitLinger.ts"
import type { Store } from "./Store.ts"
import * as RuntimeClock from "../base/time/RuntimeClock.ts"
import * as Warnings from "../base/Warnings.ts"
import type { CallReceipts } from "./CallReceipts.ts"
import type { JournalSlots, Line } from "./JournalSlots.ts"
import { ranks } from "./space/Thresholds.ts"
import { RefusalThrottle } from "./space/RefusalThrottle.ts"

/** A transaction waits so many turns of the event loop for the handlers and runs that can go on. */
const gatherTurnsMax = 4

/** The finished handlers of one actor. If it writes, it makes one of its conditions false, or it has a receipt or a line. */
export interface Unit extends Size {
  readonly lock: Lock
  readonly changes: Changes
  readonly results: ReadonlyArray<readonly [CallReceipts, json: string]>
  readonly line?: Line | undefined
  readonly isAlone: boolean
  readonly settle: (verdict: Verdict) => void
}

/** After `again`, the handlers have to run again, unless the store shows that they have committed. An error has changed nothing. */
export type Verdict = "committed" | "again" | Failure

export interface GroupCommit {
  /** `take` is called when the next transaction is made. It may return nothing. */
  readonly add: (take: () => Unit | undefined) => void
  /** The units that wait for a transaction. */
  readonly size: () => number
  /** Why the last transaction has failed, unless that was a conflict. */
  readonly trouble: () => string | undefined
}

export interface Runner {
  /** Whether handlers or runs wait for the CPU. */
  readonly isWorking: () => boolean
  readonly onTake: () => void
}

export const make = Effect.fnUntraced(function*(
  store: Store,
  commits: Commits,
  fences: Fences,
  journalSlots: JournalSlots,
  { isWorking, onTake }: Runner
): Effect.fn.Return<GroupCommit, never, Scope.Scope> {
  const { overlapUnitsMin } = yield* MemoryBudget
  const now = yield* Monotonic.reader
  const isTestClock = RuntimeClock.isTestClock(yield* Clock.Clock)
  // On a clock that stands still, a refusal would last for ever.
  const refusals = isTestClock ? undefined : new RefusalThrottle<Failure>()
  const mayLinger = !isTestClock && (yield* RuntimeClock.Skipping) === undefined
  const linger = new CommitLinger()
  const changed = new Signal()
  const returned = new Signal()
  const waiting: Array<() => Unit | undefined> = []
  let inFlight = 0
  let trouble: string | undefined
  const isOwned = ({ lock }: Unit): boolean => isHeld(fences, lock)

  /** Repeats a transaction until the cluster answers, or all its locks are lost. */
  const send = Effect.fnUntraced(function*(changes: Changes, units: ReadonlyArray<Unit>) {
    const known = units.some(hasPuts) ? refusals : undefined
    const refusal = known?.of(changes.rank, now())
    if (refusal !== undefined) {
      trouble = refusal.message
      return refusal
    }
    for (let isInDoubt = false;;) {
      const result = yield* Effect.result(commits.commit(changes))
      const error = result._tag === "Failure" ? result.failure : undefined
      trouble = error?._tag === "ClientError" ? error.message : undefined
      known?.onOutcome(changes.rank, error, now())
      isInDoubt ||= error?.reason === "Unknown"
      if (!isOutage(error) || !units.some(isOwned)) return error !== undefined && isInDoubt ? "unknown" : error
      yield* Warnings.warn(error!, `could not commit, and tries again: ${error!.message}`)
      yield* Effect.sleep(Limits.retryMillis)
    }
  })

  /** Returns the units that are not settled, because only others have made the transaction fail. */
  const attempt = Effect.fnUntraced(function*(units: ReadonlyArray<Unit>) {
    if (units.some(isWithdrawn)) return settle(units, "again", isWithdrawn)
    const { changes, connections, free } = combine(units)
    const lines = units.flatMap(({ line }) => line ?? [])
    const slot = lines.length === 0 ? undefined : journalSlots.write(changes, lines)
    const begunAt = now()
    const outcome = yield* send(changes, units)
    if (outcome === undefined && mayLinger && !units[0]!.isAlone) linger.onCommit(units.length, begunAt, now())
    let rest: ReadonlyArray<Unit>
    if (outcome === undefined) {
      slot?.end(true)
      rest = settle(units, "committed")
    } else if (outcome === "unknown") {
      slot?.end(false)
      // The callers find out from their receipts.
      for (const receipts of connections) receipts.close()
      rest = settle(units, "again")
    } else if (outcome.reason === "Conflict") {
      const broken = yield* persistently("find the cause of a conflict")(brokenKeys(store, changes))
      const hasLostSlot = slot !== undefined && broken.has(slot.key)
      slot?.end(!hasLostSlot)
      const sealed = connections.filter((receipts) => [...broken].some((key) => receipts.owns(key)))
      for (const receipts of sealed) receipts.close()
      for (const { lock } of units) if (broken.has(lock.key)) yield* fences.lose(lock)
      rest = settle(
        units,
        "again",
        ({ changes: { created, expected }, line, lock, results }) =>
          [lock.key, ...created.keys(), ...expected.keys()].some((key) => broken.has(key)) ||
          results.some(([receipts]) => sealed.includes(receipts)) || (hasLostSlot && line !== undefined)
      )
    } else {
      slot?.end(true)
      rest = settle(units, outcome, (unit) => !isFull(outcome) || (hasPuts(unit) && unit.changes.rank === changes.rank))
    }
    free()
    return rest
  })

  const commit = (units: ReadonlyArray<Unit>): Effect.Effect<void> =>
    units.length === 0 ? Effect.void : Effect.flatMap(attempt(units), commit)

  const mayBegin = (): boolean => inFlight < 2 && waiting.length >= (inFlight === 0 ? 1 : overlapUnitsMin)

  const onEnd = (): void => {
    inFlight--
    if (mayBegin()) changed.raise()
  }

  const round = Effect.gen(function*() {
    const shared: Array<Unit> = []
    const half = inFlight === 0 && waiting.length >= 2 * overlapUnitsMin ? waiting.length / 2 : Infinity
    let [taken, parts, bytes] = [0, 0, 0]
    for (; taken < Math.min(waiting.length, half) && parts < shareMax.parts && bytes < shareMax.bytes; taken++) {
      const unit = waiting[taken]!()
      if (unit === undefined) continue
      parts += unit.parts
      bytes += unit.bytes
      if (!isOwned(unit)) unit.settle("again")
      else if (unit.isAlone || unit.parts > shareMax.parts || unit.bytes > shareMax.bytes) {
        yield* Effect.forkChild(commit([unit]), { startImmediately: true })
      } else shared.push(unit)
    }
    waiting.splice(0, taken)
    onTake()
    inFlight++
    yield* Effect.forkChild(Effect.map(commit(shared), onEnd), { startImmediately: true })
  })
  // The runs whose commit has just ended need two turns for their next step. Without this wait, they miss every other transaction.
  const gather = (turns: number): Effect.Effect<void> =>
    Effect.flatMap(Effect.yieldNow, () => turns > 1 && isWorking() ? gather(turns - 1) : round)
  const next = Effect.suspend(() => {
    if (!mayBegin()) return changed.wait
    // A group that will be divided is large enough.
    const millis = inFlight === 0 && waiting.length < 2 * overlapUnitsMin ? linger.millis(now()) : 0
    return millis === 0 ? gather(gatherTurnsMax) : Effect.asVoid(Effect.timeoutOption(returned.wait, millis))
  })
  yield* Effect.forkScoped(Effect.forever(next, { disableYield: true }))

  return {
    add: (take) => {
      waiting.push(take)
      if (linger.onUnit()) returned.raise()
      if (mayBegin()) changed.raise()
    },
    size: () => waiting.length,
    trouble: () => trouble
  }
})

/** A transaction is closed at this size, and a larger unit is alone. So it stays within the limits of a commit. */
export const shareMax: Size = { parts: Limits.commitWritesMax / 2, bytes: 512 * 1024 }

const combine = (units: ReadonlyArray<Unit>) => {
  const changes = new Changes()
  const results = new Map<CallReceipts, Array<string>>()
  // In a full store, the units of the lowest rank are refused first, and the others try again.
  changes.rank = ranks.control
  for (const unit of units) {
    if (unit.changes.rank < changes.rank && hasPuts(unit)) changes.rank = unit.changes.rank
    changes.created.set(unit.lock.key, unit.lock.revision)
    changes.absorb(unit.changes)
    for (const [receipts, json] of unit.results) {
      if (results.has(receipts)) results.get(receipts)!.push(json)
      else results.set(receipts, [json])
    }
  }
  changes.writeShared()
  const slots = Array.from(results, ([receipts, all]) => receipts.write(changes, all))
  return { changes, connections: [...results.keys()], free: () => slots.forEach((free) => free()) }
}

/** Settles the units that are concerned, or all if none is. Returns the others. */
const settle = (
  units: ReadonlyArray<Unit>,
  verdict: Verdict,
  isConcerned: (unit: Unit) => boolean = () => true
): ReadonlyArray<Unit> => {
  const rest = units.filter((unit) => !isConcerned(unit))
  if (rest.length === units.length) return settle(units, verdict)
  for (const unit of units.filter(isConcerned)) unit.settle(verdict)
  return rest
}

const isWithdrawn = ({ line }: Unit): boolean => line?.claim.isWithdrawn === true

const hasPuts = ({ changes, line, results }: Unit): boolean =>
  line !== undefined || results.length + changes.keyed.size > 0 ||
  changes.writes.values().some((value) => value !== undefined)

/** The keys whose conditions are false now. */
const brokenKeys = Effect.fnUntraced(function*(
  { client }: Store,
  changes: Changes
): Effect.fn.Return<Set<string>, ClientError> {
  const broken = new Set<string>()
  const keys = [...changes.expected.keys(), ...changes.created.keys()]
  for (const some of Arr.chunksOf(Arr.zip(keys, changes.conditions), shareMax.parts)) {
    const then = stepsOf(some.map(([, condition]) => Transaction.nested({ if: [condition] })))
    const outcome = yield* client.transact({ then })
    for (const [at, [key]] of some.entries()) if (outcome.succeeded && !outcome.results[at]!.succeeded) broken.add(key)
  }
  return broken
})
