/**
 * A run of members that repair themselves (`DkvMember`). There is no operator who replaces or removes members or
 * corrects addresses. Disks are damaged and lost, and members change their addresses. At the end all members must be
 * voters, reach each other, serve, and have the same state.
 *
 * Only damage that a cluster promises to survive is injected: one log, state or disk at a time, and only when all
 * members are back.
 *
 * Every second one of these runs has a continuous backup (`BackupChecks`).
 */
import { Archive } from "@dkv/member"
import { Configuration } from "@dkv/raft"
import { Client } from "@dkv/client"
import { Cause, Context, Effect, type Exit } from "effect"
import { SimBucket } from "../devices/SimBucket.ts"
import * as BackupChecks from "./BackupChecks.ts"
import type { RaftNode } from "@dkv/raft"
import { DkvMember } from "../cluster/DkvMember.ts"
import type { Surroundings } from "../cluster/DkvMember.ts"
import * as PinnedWatch from "../loads/PinnedWatch.ts"
import * as Options from "../cluster/Options.ts"
import { Prng } from "@dkv/world/Prng"
import type { Rules } from "../rules/Rules.ts"
import type { Report, RunOptions } from "./Report.ts"
import type { SimClient } from "../cluster/SimClient.ts"
import { SimSockets } from "@dkv/world/SimSockets"
import { Watch } from "../rules/Watch.ts"
import { Workload } from "../loads/Workload.ts"
import type { Served } from "../loads/Served.ts"
import { World } from "@dkv/world/World"

/** One seed in 20 is such a run. */
const share = 20

export const isFor = (seed: number): boolean => seed % share === 0

/** All faults of such a run. */
const kinds = ["crash", "kill", "isolate", "rot", "lostDisk", ...Options.memberFaultKinds] as const
type Kind = (typeof kinds)[number]

/** The time that members have to recover and to serve. */
const recoverMillis = 180_000

/** Mean time that a member is down or cut off. */
const downMeanMillis = 1000

/** A backup keeps this much, so its old objects are removed during the run. */
const windowMillis = 30_000

/** The time that a backup has to catch up. After a gap in the log, a new leader first waits for silence. */
const backupMillis = 105_000

/** The interval of the checks. */
const lookMillis = 100

class DkvCluster implements Served, Surroundings {
  readonly world: World
  readonly sockets: SimSockets
  readonly watch = new Watch()
  readonly members: ReadonlyArray<DkvMember>
  readonly bucket: SimBucket | undefined
  readonly archive: Archive.Archive | undefined
  readonly hits = new Map<Kind, number>()
  clients: ReadonlyArray<SimClient> = []
  private readonly prng: Prng
  private readonly trace: ((line: string) => void) | undefined
  private readonly fenced = new Set<DkvMember>()
  private isOver = false

  constructor(seed: number, options: Options.Options, trace: ((line: string) => void) | undefined) {
    this.world = new World(seed, options)
    this.trace = trace
    this.prng = this.world.prng.fork()
    this.sockets = new SimSockets(this.world, options.sockets)
    this.bucket = seed % (2 * share) === 0 ? new SimBucket(this.world, this.watch.events) : undefined
    this.archive = this.bucket && Archive.make(this.bucket.faulty, { windowMillis })
    this.members = Array.from({ length: options.members }, (_, at) => new DkvMember(this, at + 1, options))
    this.watch.events.add("runs of members that repair themselves")
    this.look()
  }

  readonly say = (line: string): void => this.trace?.(`${this.world.now.toFixed(3).padStart(10)} ${line}`)

  readonly list = () => this.members.map(({ name, peerAddress }) => ({ name, peerAddress }))

  begin(meanMillis: ReadonlyMap<Kind, number>): void {
    for (const member of this.members) member.boot()
    for (const [kind, mean] of meanMillis) this.again(kind, mean)
  }

  /** Ends all faults and starts all members. */
  heal(): void {
    this.isOver = true
    this.sockets.healAll()
    if (this.bucket !== undefined) this.bucket.isHealed = true
    for (const member of this.members) member.boot()
  }

  /** What is wrong with the cluster, or `undefined` if all members are back. */
  get trouble(): string | undefined {
    const leader = this.leading
    if (leader === undefined) return `there is no leader: ${this.describe()}`
    const { configuration } = leader
    if (Configuration.isJoint(configuration)) return "a membership change does not end"
    for (const { fenced, name, peerAddress } of this.members) {
      if (fenced !== undefined) return `${name} is fenced: ${fenced}`
      const member = configuration.members.find((each) => each.name === name)
      if (member === undefined || !Configuration.isVoter(configuration, member.id)) return `${name} is not a voter`
      if (member.peerAddress !== peerAddress) {
        return `${name} has the peer address ${peerAddress}, but the cluster has ${member.peerAddress}`
      }
    }
    return configuration.members.length > this.members.length
      ? "the configuration still has a member that does not exist"
      : undefined
  }

  /** Whether all members have applied all entries. */
  get hasConverged(): boolean {
    const leader = this.leading
    return this.trouble === undefined && this.members.every((member) => {
      const status = member.status()
      return status !== undefined && status.appliedIndex === leader!.lastIndex && status.leader._tag === "Some"
    })
  }

  private describe(): string {
    return this.members.map((member) => {
      const status = member.status()
      return `${member.name} ${member.stopped ?? member.fenced ?? `${status?.role} in term ${status?.term}`}`
    }).join("; ")
  }

  private get leading(): RaftNode.Status | undefined {
    const leaders = this.members.flatMap((member) => member.status() ?? []).filter(({ role }) => role === "Leader")
    return leaders.sort((one, other) => other.term - one.term)[0]
  }

  private look(): void {
    this.world.after(lookMillis, () => {
      for (const member of this.members) {
        lookAt(this.watch.rules, member)
        const isFenced = member.fenced !== undefined && member.fenced !== "it starts"
        if (isFenced && !this.fenced.has(member)) this.watch.events.add("members fenced")
        if (isFenced) this.fenced.add(member)
        else this.fenced.delete(member)
      }
      this.look()
    })
  }

  private again(kind: Kind, meanMillis: number): void {
    this.world.after(this.prng.exponential(meanMillis), () => {
      if (this.isOver) return
      if (this.strike(kind)) {
        this.say(`fault ${kind}`)
        this.hits.set(kind, (this.hits.get(kind) ?? 0) + 1)
      }
      this.again(kind, meanMillis)
    })
  }

  private strike(kind: Kind): boolean {
    const { prng } = this
    const member = prng.pick(this.members)
    switch (kind) {
      case "crash":
      case "kill": {
        const wasUp = kind === "crash" ? member.crash() : member.kill()
        this.later(() => member.boot())
        return wasUp
      }
      case "isolate": {
        const links = this.members.filter((other) => other !== member).flatMap(({ peerAddress }) => [
          [peerAddress, member.peerAddress] as const,
          [member.peerAddress, peerAddress] as const
        ])
        for (const [from, to] of links) this.sockets.cut(from, to)
        this.later(() => {
          for (const [from, to] of links) this.sockets.heal(from, to)
        })
        return true
      }
      case "rotState":
        return this.trouble === undefined && this.members.every((each) => !each.hasDamagedState) && member.damageState()
      case "rot":
        return this.whileDown([member], () => member.rotLog())
      case "cutLog":
        return this.whileDown([member], () => member.cutLog())
      case "lostDisk":
        return this.whileDown([member], () => {
          member.loseDisk()
          return true
        })
      case "move":
      case "moveAll":
        return this.whileDown(kind === "move" ? [member] : this.members, (each) => {
          each.move()
          return true
        })
    }
  }

  /**
   * Stops the members, changes them and starts them again. Returns false if nothing changed, or if the members have not
   * recovered from the last such fault.
   */
  private whileDown(members: ReadonlyArray<DkvMember>, change: (member: DkvMember) => boolean): boolean {
    if (this.trouble !== undefined || this.members.some(({ hasDamagedState }) => hasDamagedState)) return false
    for (const member of members) member.kill()
    const isChanged = members.map(change).some((each) => each)
    for (const member of members) this.later(() => member.boot())
    return isChanged
  }

  private later(task: () => void): void {
    this.world.after(this.prng.exponential(downMeanMillis), () => this.isOver || task())
  }
}

/** Checks that a member is fenced if its log may lack acknowledged entries. */
export const lookAt = (rules: Rules, { fenced, isCutOff, name }: Pick<DkvMember, "fenced" | "isCutOff" | "name">) => {
  if (!isCutOff) return
  rules.check("a member whose log lost its end is fenced", fenced !== undefined, () => `${name} is not fenced`)
}

export const run = (seed: number, { trace, without = [] }: Pick<RunOptions, "trace" | "without">): Report => {
  const prng = new Prng(seed)
  const drawn = Options.draw(prng)
  const options: Options.Options = {
    ...drawn,
    members: prng.pick([3, 3, 3, 5]),
    millis: 60_000,
    electionTimeoutMillis: 1000,
    heartbeatMillis: 100,
    trailingEntries: prng.pick([0, 5, 50]),
    compactAfterBytes: prng.pick([500, 5000]),
    segmentBytes: prng.pick([4096, 64 * 1024 * 1024]),
    capacity: {},
    witnesses: 0,
    leaderLeases: false,
    clockDrift: 0,
    sockets: { ...drawn.sockets, segmentBytesMax: 65_536, windowBytes: 262_144 }
  }
  const drawnKinds = kinds.filter(() => prng.chance(0.5))
  const meanMillis = new Map(
    drawnKinds.filter((kind) => !without.includes(kind)).map((kind) => [kind, prng.between(3000, 15_000)])
  )
  const cluster = new DkvCluster(seed, options, trace)
  cluster.say(`options ${JSON.stringify({ ...options, meanMillis: Object.fromEntries(meanMillis) })}`)
  cluster.begin(meanMillis)
  const load = new Workload(cluster, options)
  for (const { address } of cluster.members) PinnedWatch.begin(cluster, address)
  const failure = live(cluster, options, load)
  const verdict = failure === undefined ? load.verdict() : { failure, proven: "nothing", picture: undefined }
  const { watch, world } = cluster
  return {
    ...verdict,
    seed,
    virtualMillis: world.now,
    steps: world.steps,
    acknowledged: load.acknowledged,
    outcomes: load.outcomes,
    faults: cluster.hits,
    looks: watch.rules.looks,
    events: watch.events.counts,
    frames: { lost: 0, doubled: 0, overtaking: 0 },
    hash: world.hash
  }
}

/** Runs the whole simulation. Returns what went wrong, or `undefined`. */
const live = (cluster: DkvCluster, options: Options.Options, load: Workload): string | undefined => {
  const { watch, world } = cluster
  const advance = (until: () => boolean): string | undefined => {
    while (!until()) {
      if (!world.step()) return "nothing is runnable, and no timer is set"
      if (watch.rules.violation !== undefined) return watch.rules.violation
    }
    return undefined
  }
  const within = (isThere: () => boolean, complaint: () => string): string | undefined => {
    const since = world.now
    return advance(() => isThere() || world.now - since > recoverMillis) ??
      (isThere() ? undefined : `liveness: ${complaint()}, ${recoverMillis} ms after the last fault`)
  }
  const during = advance(() => world.now >= options.millis)
  if (during !== undefined) return during
  cluster.heal()
  const back = within(() => cluster.trouble === undefined, () => cluster.trouble!)
  if (back !== undefined) return back
  load.probe()
  const served = within(() => load.probed, () => `the load waits for ${load.awaited}`)
  if (served !== undefined) return served
  let unanswered: ReadonlyArray<string> | undefined
  load.askEach(cluster.members, (names) => unanswered = names)
  const asked = advance(() => unanswered !== undefined)
  if (asked !== undefined) return asked
  if (unanswered!.length > 0) return `liveness: without any fault, ${unanswered!.join(" ")} did not serve`
  const converged = within(() => cluster.hasConverged, () => "not all members have applied all entries")
  if (converged !== undefined || cluster.bucket === undefined) return converged
  const { machine, services } = cluster.members[0]!
  const checks = Effect.flatMap(
    Context.get(services!, Client.Client).getMany(["any"]),
    ({ revision }) => Effect.delay(BackupChecks.run(Archive.make(cluster.bucket!.sound), watch, revision), backupMillis)
  )
  let checked: Exit.Exit<void, unknown> | undefined
  machine!.fork(checks).addObserver((exit) => checked = exit)
  const broken = advance(() => checked !== undefined)
  watch.rules.check(
    "a restore equals the history at a committed index",
    checked?._tag !== "Failure",
    () => Cause.pretty((checked as Exit.Failure<void, unknown>).cause)
  )
  return broken ?? watch.rules.violation
}
