/**
 * The leader ends leases whose time is over. It measures by its monotonic clock, from the last renewal. So a new leader
 * gives each lease its full time again, or what was left at the last checkpoint. Renewals are not written to the log:
 * they are answered after the leader has confirmed that it still leads.
 *
 * A lease with a checkpoint that is renewed loses the checkpoint first. Otherwise a later leader would end it too
 * early.
 */
import { Monotonic } from "@dkv/protocol"
import { RaftError, type RaftNode } from "@dkv/raft"
import { Effect, Option } from "effect"
import type { Access } from "../users/Access.ts"
import { fromText, toText } from "../format/Bytes.ts"
import * as Command from "../command/Command.ts"
import * as FirstInOrder from "./FirstInOrder.ts"
import * as KeyExpiry from "./KeyExpiry.ts"
import { LeaderLine, type Leases, type Life, type Question } from "../lease/Leases.ts"
import { LeaseDeadlines, type Watch } from "./LeaseDeadlines.ts"
import { isOpen, isTimed, type LeaseTable, secondOf } from "../lease/LeaseTable.ts"
import * as Limits from "../Limits.ts"
import * as Outcome from "../command/Outcome.ts"
import * as CallerPrefix from "../command/CallerPrefix.ts"

type Raft = RaftNode.RaftNode["Service"]

const noLeader = (message: string) => new RaftError({ reason: "NoLeader", message })

/**
 * Serves the leases until the scope closes, and ends them while this member leads. `tableOf` returns those of its
 * state.
 */
export const make = Effect.fnUntraced(function*(
  raft: Raft,
  tableOf: () => LeaseTable | undefined,
  accessOf?: () => Access | undefined
) {
  const now = yield* Monotonic.reader
  const line = yield* LeaderLine
  let reign: LeaseDeadlines | undefined

  /** Proposes commands of the leader. Returns an error for each that may have had no effect. */
  const propose = (commands: ReadonlyArray<Uint8Array>): Effect.Effect<ReadonlyArray<RaftError | undefined>> =>
    Effect.match(raft.proposeEach(commands, { timeoutMillis: Limits.leaseProposalMillis }), {
      onFailure: (error) => commands.map(() => error),
      onSuccess: (results) => results.map((result) => result instanceof RaftError ? result : undefined)
    })

  /** Begins to measure, once everything before this term is applied. */
  const begin = Effect.fnUntraced(function*(term: number, table: LeaseTable) {
    if (Option.isNone(yield* Effect.option(raft.readBarrier({ timeoutMillis: Limits.leaseProposalMillis })))) return
    table.takeChanged()
    const next = new LeaseDeadlines(term, table, now())
    let count = 0
    for (const id of [...table.ids]) {
      next.follow(id, now())
      if (++count % Limits.leaseStretchMax === 0) yield* Effect.yieldNow
    }
    const status = yield* raft.status
    if (status.role === "Leader" && status.term === term) reign = next
  })

  const catchUp = (reign: LeaseDeadlines): void => {
    const at = now()
    reign.skip(at)
    for (const id of reign.table.takeChanged()) reign.follow(id, at)
  }

  const moveClock = Effect.fnUntraced(function*(reign: LeaseDeadlines) {
    const seconds = reign.clockAt(now())
    if (seconds <= reign.table.clock) return
    yield* propose([Command.encodeClock(reign.term, seconds)])
    reign.settleClock(now())
  })

  const endDue = Effect.fnUntraced(function*(reign: LeaseDeadlines) {
    const due = reign.takeDue(now())
    const timed = reign.takeTimed()
    if (due.length + timed.length === 0) return
    for (const watch of due) watch.isEnding = true
    const commands = [...due, ...timed].map(({ id, index }) => Command.encodeExpiry(reign.term, id, index))
    const errors = yield* propose(commands)
    yield* Effect.logDebug(`${errors.filter((error) => error === undefined).length} leases have ended`)
    for (const [at, error] of errors.entries()) {
      if (error === undefined) continue
      if (at >= due.length) {
        reign.timedAgain()
        continue
      }
      const watch = due[at]!
      // If it may still take effect, the lease cannot be renewed any more.
      if (error.reason !== "Unknown") watch.isEnding = false
      reign.plan(watch, now() + Limits.leaseRetryMillis)
    }
  })

  const deleteDueKeys = Effect.fnUntraced(function*({ timers }: LeaseTable) {
    const due = timers.takeDue(now())
    if (due.length === 0) return
    const access = accessOf?.()
    const writer = access && CallerPrefix.prefixOf(access, undefined)
    const commands = due.map((puts) => KeyExpiry.commandOf(puts, writer))
    const results = yield* Effect.catch(
      raft.proposeEach(commands, { timeoutMillis: Limits.leaseProposalMillis }),
      (error) => Effect.succeed([error])
    )
    const late = "some keys will end late, by the store's clock"
    for (const result of results) {
      if (result instanceof RaftError) return yield* Effect.logDebug(`${late}: ${result.message}`)
      if (result[0] === Outcome.denied[0]) return yield* Effect.logWarning(`${late}: their deletion was denied`)
    }
  })

  const checkpoint = Effect.fnUntraced(function*(reign: LeaseDeadlines) {
    const at = now()
    const old = reign.takeUnrenewed(at)
    for (let start = 0; start < old.length; start += Limits.leaseCheckpointsMax) {
      const part = old.slice(start, start + Limits.leaseCheckpointsMax)
      for (const watch of part) watch.notes++
      const leases = part.map(({ end, id, index }) => ({ id, index, leftMillis: Math.max(1, Math.ceil(end - at)) }))
      yield* propose([Command.encodeCheckpoint(reign.term, leases)])
    }
  })

  const look = Effect.gen(function*() {
    const table = tableOf()
    if (table === undefined || table.size === 0) {
      reign?.stopClock()
      // The state may be replaced meanwhile.
      const idle = Effect.sleep(Limits.leaseIdleMillis)
      return yield* table === undefined ? idle : Effect.raceFirst(table.begun.wait, idle)
    }
    table.timers.start(now())
    const { role, term } = yield* raft.status
    if (role !== "Leader") {
      reign = undefined
      table.takeChanged()
    } else if (reign?.term !== term || reign.table !== table) {
      reign = undefined
      yield* begin(term, table)
    } else {
      catchUp(reign)
      yield* moveClock(reign)
      yield* endDue(reign)
      yield* deleteDueKeys(table)
      yield* checkpoint(reign)
    }
    yield* Effect.sleep(Limits.leaseTickMillis)
  })
  yield* Effect.forkScoped(Effect.forever(look))

  /** Succeeds if this member still leads after the call began, and follows the leases. */
  const confirmed = Effect.fnUntraced(function*(timeoutMillis: number) {
    const deadline = now() + timeoutMillis
    const { term } = yield* raft.status
    yield* raft.readBarrier({ timeoutMillis })
    while (true) {
      const status = yield* raft.status
      if (status.role !== "Leader" || status.term !== term) return yield* noLeader("this member does not lead any more")
      if (tableOf()?.size === 0) return undefined
      if (reign?.term === term && reign.table === tableOf()) return reign
      if (now() >= deadline) return yield* noLeader("the new leader is still taking over the leases: try again")
      yield* Effect.sleep(Limits.leaseLeaderWaitMillis)
    }
  })

  const renewed = ({ table }: LeaseDeadlines, watch: Watch, at: number, noted: Array<Watch>): Life => {
    watch.end = at + watch.ttlMillis
    if (watch.notes > watch.cleared || (table.get(watch.id)?.leftMillis ?? 0) > 0) noted.push(watch)
    return { ttlMillis: watch.ttlMillis, leftMillis: watch.ttlMillis }
  }

  const answer: Leases["answer"] = Effect.fnUntraced(function*({ ids, renews }: Question, { timeoutMillis }) {
    const reign = yield* confirmed(timeoutMillis)
    if (reign === undefined) return ids.map(() => undefined)
    catchUp(reign)
    const at = now()
    const noted: Array<Watch> = []
    const lives = ids.map((id): Life => {
      const watch = isOpen(id) ? reign.get(id) : undefined
      if (watch === undefined) return isTimed(id) && !renews ? lifeOfTimed(reign.table, id) : undefined
      if (!renews) return { ttlMillis: watch.ttlMillis, leftMillis: Math.max(0, Math.ceil(watch.end - at)) }
      return watch.isEnding ? undefined : renewed(reign, watch, at, noted)
    })
    for (let start = 0; start < noted.length; start += Limits.leaseCheckpointsMax) {
      const part = noted.slice(start, start + Limits.leaseCheckpointsMax).map((watch) => ({
        watch,
        notes: watch.notes
      }))
      const leases = part.map(({ watch: { id, index } }) => ({ id, index, leftMillis: 0 }))
      const [error] = yield* propose([Command.encodeCheckpoint(reign.term, leases)])
      if (error !== undefined) return yield* error
      for (const { notes, watch } of part) watch.cleared = notes
    }
    return lives
  })

  /** Asks the present leader. If it does not answer, asks the next one, until the timeout. */
  const ask = Effect.fnUntraced(function*(question: Question, timeoutMillis: number) {
    const deadline = now() + timeoutMillis
    while (true) {
      const { leader, role } = yield* raft.status
      if (role !== "Leader" && line === undefined) {
        return yield* noLeader("this member does not lead, and cannot ask the leader: use another one")
      }
      const left = { timeoutMillis: Math.max(1, Math.min(Math.ceil(deadline - now()), Limits.leaseAskMillis)) }
      const lives = role === "Leader"
        ? answer(question, left)
        : Option.isNone(leader)
        ? Effect.fail(noLeader("there is no leader that could be asked about leases"))
        : line!(leader.value, question, left)
      const result = yield* Effect.result(lives)
      if (result._tag === "Success") return result.success
      const { reason } = result.failure
      const mayChange = reason === "NoLeader" || reason === "Lost" || reason === "Refused" || reason === "Busy"
      if (!mayChange || now() + Limits.leaseLeaderWaitMillis >= deadline) return yield* result.failure
      yield* Effect.sleep(Limits.leaseLeaderWaitMillis)
    }
  })

  return {
    answer,
    renew: (ids, { timeoutMillis }) =>
      Effect.map(ask({ renews: true, ids }, timeoutMillis), (lives) => lives.map((life) => life?.ttlMillis ?? 0)),
    look: Effect.fnUntraced(function*(id, { after = new Uint8Array(0), bytesMax = Infinity, timeoutMillis }) {
      const [life] = yield* ask({ renews: false, ids: [id] }, timeoutMillis)
      if (life === undefined) return undefined
      yield* raft.readBarrier({ timeoutMillis })
      const keys = FirstInOrder.of(tableOf()?.get(id)?.keys ?? [], {
        after: toText(after, 0, after.length),
        sizeMax: bytesMax,
        sizeOf: (key) => key.length + 8,
        accepts: () => true
      })
      return { ...life, keys: keys.map(fromText) }
    }),
    list: ({ after = 0, limit = Infinity, sees, timeoutMillis }) =>
      Effect.map(raft.readBarrier({ timeoutMillis }), () => {
        const table = tableOf()
        const isSeen = sees?.()
        return FirstInOrder.of(table?.ids ?? [], {
          after,
          sizeMax: limit - 1,
          sizeOf: () => 1,
          accepts: (id) => isOpen(id) && isSeen?.(table!.get(id)!.keys) !== false
        })
      })
  } satisfies Leases
})

/** The time of keys with a time to live is that of the store's clock. */
const lifeOfTimed = (table: LeaseTable, id: number): Life => {
  if (table.get(id) === undefined) return undefined
  const leftMillis = Math.max(0, (secondOf(id) - table.clock) * 1000)
  return { ttlMillis: leftMillis, leftMillis }
}
