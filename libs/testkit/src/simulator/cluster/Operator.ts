/**
 * The operator of a simulated cluster. Members join, leave and are replaced. A member that lost its disk, or has damage
 * on it, is replaced by one with a new id.
 */
import type { Prng } from "@dkv/world/Prng"
import type { World } from "@dkv/world/World"
import { Configuration, Limits, RaftNode } from "@dkv/raft"
import type { MemberId, MembershipError } from "@dkv/raft"
import { Cause, Context, Exit, Option } from "effect"
import type { Effect } from "effect"
import * as Deadline from "../rules/Deadline.ts"
import { memberOf, name, numberOf } from "../Names.ts"
import type { Options } from "./Options.ts"
import type { Watch } from "../rules/Watch.ts"
import type { SimDisk } from "../devices/SimDisk.ts"
import type { SimMember } from "./SimMember.ts"

/** The part of a cluster that its operator uses. */
interface Operated<Services> {
  readonly world: World
  readonly prng: Prng
  readonly watch: Watch
  readonly members: ReadonlyArray<SimMember<Services>>
  readonly leader: SimMember<Services> | undefined
  add(founding: Option.Option<never>, witness: boolean): SimMember<Services>
  retire(member: SimMember<Services>): void
  say(line: string): void
}

/** The most members of a cluster, and the interval at which the operator repeats a request. */
const membersMax = 7
const retryMillis = 500

/** After this time, a requested change no longer takes effect. */
const changeMillis = 15_000

/**
 * A repeated copy of a forwarded request may still arrive so long after the reply. Without a leader, the request waits
 * for one until its deadline.
 */
const echoMillis = (said: Answer) => 500 + (said === "NoLeader" ? 2 * Limits.callTimeoutMillis : 0)

/** Members check deadlines only at intervals, so a reply may be late by this much. */
const lateMillis = 200

/** `done`, or the reason of the error. */
type Answer = "done" | MembershipError["reason"] | "Defect"

export class Operator<Services> {
  private readonly cluster: Operated<Services>
  private readonly options: Options
  private readonly restarting = new Set<MemberId>()
  /**
   * Whether a lost or damaged disk is not replaced yet. A second one must wait, or there may be no quorum with the
   * acknowledged entries.
   */
  private isRebuilding = false
  /** The member whose disk was damaged, and its number of starts at that time. */
  private damaged: { readonly member: SimMember<Services>; readonly boots: number } | undefined
  private isOver = false
  private readonly changesUnderWay = new Set<RaftNode.MembershipChange>()
  private readonly tally = new Map<string, number>()

  constructor(cluster: Operated<Services>, options: Options) {
    this.cluster = cluster
    this.options = options
  }

  /** Makes no more requests. */
  stop(): void {
    this.isOver = true
  }

  /** Restarts members that have stopped by themselves, after a while, like a process supervisor. */
  restart(members: ReadonlyArray<SimMember<Services>>): void {
    for (const member of members) {
      if (member.stopped === undefined || this.restarting.has(member.id)) continue
      this.restarting.add(member.id)
      this.cluster.world.after(retryMillis, () => {
        this.restarting.delete(member.id)
        if (member.stopped === undefined) return
        member.kill()
        member.boot()
      })
    }
  }

  /** How many requested changes ended in each way. */
  get changes(): ReadonlyMap<string, number> {
    return this.tally
  }

  /** Asks for a transfer of leadership. This and the other changes return false if no request was made. */
  transfer(to: MemberId): boolean {
    return this.ask("Transfer", (node) => node.transferLeadership(Option.some(to)), (said) => {
      this.cluster.say(`Transfer ${name(to)}: ${said}`)
    })
  }

  /** Asks a leader to transfer leadership to any member. */
  handOver(leader: SimMember<Services>): void {
    this.askOf(leader, "Transfer", (node) => node.transferLeadership(Option.none()), () => {})
  }

  /** Adds a new member. In most cases the leader promotes it, otherwise `promote` does. */
  join(): boolean {
    if (this.isRebuilding || this.cluster.members.length >= membersMax) return false
    const witness = this.options.witnesses > 0 && this.cluster.prng.chance(0.3)
    const member = this.cluster.add(Option.none(), witness)
    member.boot()
    const autoPromote = this.cluster.prng.chance(0.7)
    return this.enroll(member, Option.none(), autoPromote)
  }

  /** Promotes a learner that the leader does not promote. Returns false if there is none. */
  promote(): boolean {
    const { configuration } = this.leading ?? {}
    const waiting =
      configuration?.members.filter(({ autoPromote, id }) =>
        !autoPromote && !Configuration.isVoter(configuration, id)
      ) ?? []
    if (this.isRebuilding || waiting.length === 0) return false
    return this.change({
      _tag: "Promote",
      id: this.cluster.prng.pick(waiting).id,
      force: this.cluster.prng.chance(0.3)
    })
  }

  /** Turns leases on or off, if the clocks allow them. */
  configure(leaderLeases: boolean): boolean {
    return this.options.leaderLeases && this.change({ _tag: "Configure", settings: { leaderLeases } })
  }

  leave(id: MemberId): boolean {
    return !this.isRebuilding && this.change({ _tag: "Leave", id, force: false })
  }

  /** Adds a learner that only `promote` promotes. */
  standBy(): void {
    if (this.cluster.members.length >= membersMax) return
    const member = this.cluster.add(Option.none(), false)
    member.boot()
    this.enroll(member, Option.none(), false)
  }

  /** Replaces a voter that works by a new member. */
  swap(): void {
    const { configuration } = this.leading ?? {}
    if (configuration === undefined || configuration.members.length > configuration.voters.length) return
    // A new member that could not join before tries again.
    const waiting = this.cluster.members.find(({ hasTakenPart }) => !hasTakenPart)
    const member = waiting ?? this.cluster.add(Option.none(), false)
    member.boot()
    this.enroll(member, Option.some(this.cluster.prng.pick(configuration.voters)))
  }

  /** Removes the member's disk, and replaces the member. Returns false if the cluster cannot survive this now. */
  loseDisk(member: SimMember<Services>): boolean {
    if (!this.canSpareDiskOf(member)) return false
    this.isRebuilding = true
    this.replace(member)
    return true
  }

  /**
   * Damages the member's disk in a way that it may or may not detect. Returns false if the cluster cannot survive this
   * now. The disk counts as lost until the member detects the damage, or restarts without finding any. So a quorum
   * always has a good copy of everything. TigerBeetle's fault atlas does the same.
   */
  damage(member: SimMember<Services>, strike: (disk: SimDisk) => boolean): boolean {
    const { disk, services } = member
    if (!this.canSpareDiskOf(member) || services === undefined || disk === undefined || !strike(disk)) return false
    this.isRebuilding = true
    this.damaged = { member, boots: member.boots }
    return true
  }

  /** Restarts the member that may have damage, because it reads its whole log at the start. */
  scrub(): void {
    const { damaged } = this
    if (damaged === undefined || damaged.member.boots > damaged.boots) return
    damaged.member.kill()
    damaged.member.boot()
  }

  /** Restarts the member that may have damage, and removes all other faults of its disk. */
  findOut(): void {
    this.damaged?.member.kill()
    this.damaged?.member.healDisk()
  }

  /** Whether a member's damage has not been detected yet. */
  get isDamaged(): boolean {
    return this.damaged !== undefined
  }

  /**
   * A cluster survives the loss of one disk. There are exceptions: clusters with fewer than three voters, where an
   * acknowledgement does not guarantee a second copy, and membership changes in progress, which may need the lost
   * member.
   */
  private canSpareDiskOf(member: SimMember<Services>): boolean {
    const { configuration, copies = 0 } = this.leading ?? {}
    const isSettled = configuration !== undefined && !Configuration.isJoint(configuration) &&
      this.changesUnderWay.size === 0
    return !this.isRebuilding && isSettled && configuration.voters.length >= 3 && (member.witness || copies >= 2)
  }

  /** Replaces the damaged member when it has detected its damage. Call it after each step. */
  attend(): void {
    if (this.damaged === undefined) return
    const { boots, member } = this.damaged
    if (member.isDamaged || member.isLost) {
      this.damaged = undefined
      this.replace(member)
    } else if (member.isRetired || (member.boots > boots && member.services !== undefined)) {
      this.cluster.say(`${name(member.id)} finds no damage`)
      this.damaged = undefined
      this.isRebuilding = false
    }
  }

  /** Replaces a lost member by a new one, as operators do. */
  private replace(member: SimMember<Services>): void {
    this.cluster.retire(member)
    this.cluster.watch.lost(member.id)
    const fresh = this.cluster.add(Option.none(), member.witness)
    fresh.boot()
    const isReplaced = () =>
      this.cluster.members.some((other) => {
        const status = other.status()
        return status?.role === "Leader" && status.configuration.voters.includes(fresh.id) &&
          Configuration.find(status.configuration, member.id) === undefined &&
          !Configuration.isJoint(status.configuration)
      })
    const attempt = (): void => {
      if (this.isOver || isReplaced()) {
        this.isRebuilding = false
        return
      }
      this.enroll(fresh, Option.some(member.id))
      this.cluster.world.after(retryMillis, attempt)
    }
    attempt()
  }

  /** The status of the leader. */
  private get leading(): RaftNode.Status | undefined {
    return this.cluster.leader?.status()
  }

  private enroll(member: SimMember<Services>, replaces: Option.Option<MemberId>, autoPromote = true): boolean {
    return this.change({
      _tag: "Join",
      member: { ...memberOf(numberOf(member.id), member.witness), autoPromote },
      replaces
    })
  }

  private change(request: RaftNode.MembershipChange): boolean {
    const { cluster: { world }, changesUnderWay } = this
    const what = request._tag === "Configure"
      ? JSON.stringify(request.settings)
      : name("id" in request ? request.id : request.member.id)
    changesUnderWay.add(request)
    const over = () => void changesUnderWay.delete(request)
    const isAsked = this.ask(request._tag, (node) => node.changeMembership(request), (said) => {
      this.cluster.say(`${request._tag} ${what}: ${said}`)
      if (isOver(request, said)) world.after(echoMillis(said), over)
    })
    if (isAsked) world.after(changeMillis, over)
    else over()
    return isAsked
  }

  /** Sends a request to any member that runs. Returns false if there is none. */
  private ask<A>(what: string, use: Use<A>, answered: (said: Answer) => void): boolean {
    const member = this.cluster.prng.shuffled(this.cluster.members).find(({ machine, services }) =>
      machine?.isPaused === false && services !== undefined
    )
    return member !== undefined && this.askOf(member, what, use, answered)
  }

  /** Sends a request to a member, counts the reply, and checks its deadline. */
  private askOf<A>(
    member: SimMember<Services>,
    what: string,
    use: Use<A>,
    answered: (said: Answer) => void
  ): boolean {
    const { watch: { rules }, world } = this.cluster
    const { machine, services } = member
    if (machine === undefined || services === undefined) return false
    const rule = "a membership call returns by its deadline"
    // The member's clock, which may be slow, decides about the deadline.
    const limitMillis = (Limits.callTimeoutMillis + lateMillis) / (1 - this.options.clockDrift)
    const endWatch = Deadline.watch(world, machine, limitMillis, () => {
      // A member that has stopped does not have to reply.
      if (!machine.isDead && member.services === services) {
        rules.check(rule, false, () => `${what} at ${name(member.id)}`)
      }
    })
    machine.fork(use(Context.get(services, RaftNode.RaftNode))).addObserver((exit) => {
      endWatch()
      rules.check(rule, true, () => "")
      const said = answerOf(exit)
      const counted = said === "done" ? "done" : said === "Unknown" ? "unknown" : `refused: ${said}`
      this.tally.set(`${what} ${counted}`, (this.tally.get(`${what} ${counted}`) ?? 0) + 1)
      answered(said)
    })
    return true
  }
}

type Use<A> = (node: RaftNode.RaftNode["Service"]) => Effect.Effect<A, MembershipError>

const answerOf = <A>(exit: Exit.Exit<A, MembershipError>): Answer =>
  Exit.isSuccess(exit) ? "done" : exit.cause.reasons.find(Cause.isFailReason)?.error.reason ?? "Defect"

/**
 * Returns whether a change with this reply cannot take effect any more. When a member is replaced, the new one joins
 * first, and the old one leaves later.
 */
const isOver = (request: RaftNode.MembershipChange, said: Answer): boolean =>
  said === "done" ? request._tag !== "Join" || Option.isNone(request.replaces) : said !== "Unknown" && said !== "Defect"
