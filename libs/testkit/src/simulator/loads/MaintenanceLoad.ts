/** Alarms and hashes beside the calls of a `Workload`. They are calls of `Kv` at a member. */
import { Features, Kv } from "@dkv/kv"
import type { RaftError } from "@dkv/raft"
import { Context, type Effect, Exit } from "effect"
import { ask } from "../cluster/Ask.ts"
import { name } from "../Names.ts"
import type { Prng } from "@dkv/world/Prng"
import type { Served } from "./Served.ts"

type Member = Served["members"][number]
type Service = Required<Kv.Kv["Service"]>

const options = { timeoutMillis: 3000 }

/** An alarm stays for up to this time before a put is tried, so that restarts and snapshots come between. */
const alarmMillisMax = 1500

/** The time until a call is repeated. */
const againMillis = 100

export class MaintenanceLoad {
  private readonly cluster: Served
  private readonly prng: Prng
  private readonly outcomes: Map<string, number>
  /** The first hash that a member has returned for each revision. */
  private readonly hashes = new Map<number, string>()
  private raised = 0
  private isRaising = false
  private isDisarmingAll = false

  constructor(cluster: Served, prng: Prng, outcomes: Map<string, number>) {
    this.cluster = cluster
    this.prng = prng
    this.outcomes = outcomes
  }

  /** Whether puts may be refused because of an alarm. */
  get hasRaised(): boolean {
    return this.raised > 0
  }

  get mayRaise(): boolean {
    return !this.isRaising && this.cluster.watch.level >= Features.levels.alarms && this.running.length > 0
  }

  /** Asks all members for their hash at a revision, or at their newest one for 0. */
  compareHashes(revision: number, done: () => void): void {
    const { running } = this
    let open = running.length
    if (open === 0) return done()
    for (const member of running) {
      this.call("Hash", member, (kv) => kv.hash(revision, options), (result) => {
        if (result?._tag === "Hash") this.compare(member, result)
        if (--open === 0) done()
      })
    }
  }

  /** Raises an alarm, calls `put`, which reports whether it has succeeded, and disarms the alarm. */
  raise(put: (tried: (isWritten: boolean) => void) => void, done: () => void): void {
    const { cluster: { watch: { rules }, world }, prng } = this
    // Each alarm is a new one, so a late call about an earlier one cannot disarm it.
    const member = (++this.raised).toString(16).padStart(16, "0")
    const alarm: Kv.Alarm = { kind: prng.pick(["NoSpace", "Corrupt"] as const), member }
    const check = (holds: boolean, problem: string) =>
      rules.check(
        "an alarm stops puts until it is disarmed",
        holds || this.isDisarmingAll,
        () => `${problem}: ${member}`
      )
    const disarm = (): void =>
      this.callAny("Disarm", (kv) => kv.alarms.disarm(alarm, options), (result) => {
        if (typeof result === "boolean") this.isRaising = false
        else if (!this.isDisarmingAll) world.after(againMillis, disarm)
      })
    const end = (): void => {
      disarm()
      done()
    }
    const list = (): void =>
      this.callAny("Alarms", (kv) => kv.alarms.list(options), (listed) => {
        if (listed !== undefined) check(listed.some((found) => found.member === member), "an alarm is not listed")
        end()
      })
    this.isRaising = true
    this.callAny("Alarm", (kv) => kv.alarms.raise(alarm, options), (result) => {
      if (typeof result !== "boolean") return end()
      world.after(prng.between(0, alarmMillisMax), () =>
        put((isWritten) => {
          check(!isWritten, "a put has succeeded during an alarm")
          list()
        }))
    })
  }

  /** Calls `done` once a member lists no raised alarm. */
  disarmAll(done: () => void): void {
    this.isDisarmingAll = true
    if (!this.hasRaised) return done()
    const again = () => void this.cluster.world.after(againMillis, () => this.disarmAll(done))
    // Most members may be removed or cut off by now, so all are asked, and the first answer counts.
    const { running } = this
    let open = running.length
    if (open === 0) again()
    for (const member of running) {
      this.call("Alarms", member, (kv) => kv.alarms.list(options), (listed) => {
        if (open <= 0 || (listed === undefined && --open > 0)) return
        open = 0
        if (listed === undefined) return again()
        const alarm = listed.find(({ isAutomatic }) => !isAutomatic)
        if (alarm === undefined) done()
        else this.call("Disarm", member, (kv) => kv.alarms.disarm(alarm, options), again)
      })
    }
  }

  private compare({ id }: Member, { hash, hashedRevision }: Kv.HashResult): void {
    const first = this.hashes.get(hashedRevision)
    if (first === undefined) return void this.hashes.set(hashedRevision, hash)
    this.cluster.watch.rules.check(
      "members have the same hash at a revision",
      hash === first,
      () => `${name(id)} has ${hash} at revision ${hashedRevision}, but it was ${first} before`
    )
  }

  /** The members with data that can be called. */
  private get running(): ReadonlyArray<Member> {
    return this.cluster.members.filter(({ services, witness }) => !witness && services !== undefined)
  }

  private callAny<A>(
    kind: string,
    use: (kv: Service) => Effect.Effect<A, RaftError>,
    answered: (result: A | undefined) => void
  ): void {
    const { running } = this
    if (running.length === 0) answered(undefined)
    else this.call(kind, this.prng.pick(running), use, answered)
  }

  /** `answered` gets undefined if the call has failed. */
  private call<A>(
    kind: string,
    member: Member,
    use: (kv: Service) => Effect.Effect<A, RaftError>,
    answered: (result: A | undefined) => void
  ): void {
    const { cluster, outcomes, prng } = this
    ask<Kv.Kv, A, RaftError>(
      cluster.world,
      prng,
      member,
      (services) => use(Context.get(services, Kv.Kv) as Service),
      (exit) => {
        const result = exit !== undefined && Exit.isSuccess(exit) ? exit.value : undefined
        const outcome = `${kind} ${result === undefined ? "Failed" : "Return"}`
        outcomes.set(outcome, (outcomes.get(outcome) ?? 0) + 1)
        cluster.say(`${name(member.id)}: ${outcome} ${JSON.stringify(result) ?? ""}`)
        answered(result)
      }
    )
  }
}
