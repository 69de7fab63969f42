/**
 * Shows the jobs that do not end: in the log, once each, and as keys on the lease of the runner, which an operator lists. An operator
 * cancels a call by a write to its notice.
 */
import { Transaction } from "@dkv/client"
import { Array as Arr, Clock, Effect, Option } from "effect"
import { titleOf } from "@dkv/shards/storage/encoding/Message"
import * as Limits from "@dkv/shards/base/Limits"
import type { Session } from "@dkv/shards/placement/Session"
import { stepsOf } from "@dkv/shards/storage/Changes"
import * as Records from "@dkv/shards/storage/Records"
import * as Warnings from "@dkv/shards/base/Warnings"
import type { Activation, Running, Shared } from "./Activation.ts"
import type { Job, Stall } from "./Job.ts"
import { remedyOf } from "./PausedInboxes.ts"

/** The notice of one stuck job. */
interface Shown {
  readonly notice: Records.Notice
  readonly cancel: () => void
  /** Where it may be stored, and whether it certainly is. */
  key?: string
  isStored: boolean
}

/** So many lines are logged at a time. */
const linesMax = 20

export class StuckJobs {
  private shown = new Map<Stall | Running, Shown>()
  private readonly ended = new Set<string>()
  private readonly shared: Shared
  private readonly session: Session

  constructor(shared: Shared, session: Session) {
    this.shared = shared
    this.session = session
  }

  get isEmpty(): boolean {
    return this.shown.size + this.ended.size === 0
  }

  count(status: Stall["status"]): number {
    let count = 0
    for (const { notice } of this.shown.values()) if (notice.status === status) count++
    return count
  }

  /** Looks at all actors, and logs what is new. */
  collect(all: Iterable<Activation>): Effect.Effect<void> {
    return Effect.flatMap(Clock.currentTimeMillis, (wallMillis) => {
      const [now, before, lines] = [this.shared.now(), this.shown, [] as Array<string>]
      this.shown = new Map()
      const show = (activation: Activation, job: Job, cause: Stall | Running): void => {
        const { address } = activation
        if (before.has(cause)) return void this.shown.set(cause, before.get(cause)!)
        const { reason, status } = "status" in cause
          ? cause
          : { status: "running", reason: "its handler has not ended" } as const
        const message = job._tag === "Sent" ? job.entry.record.envelope.requestId : this.shared.sender.nextId()
        const paused = job._tag === "Sent" && status === "paused" ? job.entry.record.paused : undefined
        const notice: Records.Notice = {
          type: address.entityType,
          id: address.entityId,
          message,
          name: job.message.name,
          status,
          reason: reason.slice(0, Limits.reasonLengthMax),
          ...paused && { remedy: remedyOf(message) },
          sinceMillis: paused?.sinceMillis ?? Math.round(wallMillis - (now - cause.since)),
          isCall: job._tag === "Call",
          ...job.message.timer && { timer: job.message.timer.name }
        }
        this.shown.set(cause, { notice, cancel: () => activation.cancel(job), isStored: false })
        const title = `${titleOf(address, job.message)} (message ${notice.message})`
        if (status === "blocked") {
          lines.push(`${title} is blocked, and waits: ${notice.reason}`)
        }
        if (status === "paused") {
          lines.push(`${title} holds its paused inbox: ${notice.reason}. To go on, ${notice.remedy}`)
        }
        if (status === "running") {
          lines.push(`${title} has run for ${Math.round((now - cause.since) / 1000)} s: dkvctl actors cancel ends it`)
        }
      }
      for (const activation of all) {
        const { jobs: { head }, running, shard } = activation
        if (shard.state === "lost") continue
        const isSlow = running !== undefined && now - running.since >= Limits.slowMillis
        if (isSlow) show(activation, running.job, running)
        if (
          head?.stall !== undefined && now - head.stall.since >= Limits.tickMillis &&
          !(isSlow && running.job === head)
        ) {
          show(activation, head, head.stall)
        }
      }
      for (const [cause, { key }] of before) if (key !== undefined && !this.shown.has(cause)) this.ended.add(key)
      const more = lines.splice(linesMax).length
      if (more > 0) {
        lines.push(`${more} more messages do not end: dkvctl actors blocked and dkvctl actors slow list them`)
      }
      return Effect.forEach(lines, (line) => Effect.logWarning(line), { discard: true })
    })
  }

  /** Brings the store up to date, and cancels the calls that an operator has marked. */
  publish(): Effect.Effect<void> {
    const { client, layout } = this.shared.sender.store
    return Effect.gen({ self: this }, function*() {
      const { lease } = yield* this.session.tenure
      for (const keys of Arr.chunksOf(this.ended, Limits.batchMax)) {
        yield* client.transact({ then: stepsOf(keys.map((key) => Transaction.remove(key))) })
        for (const key of keys) this.ended.delete(key)
      }
      const added = [...this.shown.values()].filter(({ isStored }) => !isStored)
      for (const one of added) {
        const { id, status, type } = one.notice
        one.key ??= layout.notice(
          status === "blocked" || status === "paused" ? "blocked" : "slow",
          { entityType: type, entityId: id },
          this.shared.sender.nextId()
        )
      }
      for (const some of Arr.chunksOf(added, Limits.batchMax)) {
        yield* client.transact({
          then: stepsOf(some.map(({ key, notice }) => Transaction.put(key!, Records.encode(notice), { lease })))
        })
        for (const one of some) one.isStored = true
      }
      const calls = [...this.shown.values()].filter(({ isStored, notice }) =>
        isStored && Records.isCancelledByRunner(notice)
      )
      if (calls.length === 0) return
      for (const [{ cancel }, stored] of Arr.zip(calls, (yield* client.getMany(calls.map(({ key }) => key!))).kvs)) {
        if (Option.exists(stored, ({ value }) => value.length === 0)) cancel()
      }
    }).pipe(
      Effect.catch((error) =>
        Warnings.warn(error, `could not list blocked and slow messages, and tries again: ${error.message}`)
      )
    )
  }
}
