/** A simulated cluster: the world, the members, the network between them, and their operator. */
import { ClusterLevel, Configuration } from "@dkv/raft"
import type { MemberId, RaftNode, Term } from "@dkv/raft"
import { Option } from "effect"
import { idOf, memberOf, name } from "../Names.ts"
import { Operator } from "./Operator.ts"
import { hasLittleRoom, type Options } from "./Options.ts"
import type { Prng } from "@dkv/world/Prng"
import type { SimClient } from "./SimClient.ts"
import { SimMember } from "./SimMember.ts"
import { SimNetwork } from "../devices/SimNetwork.ts"
import { SimSockets } from "@dkv/world/SimSockets"
import type { Load } from "./Load.ts"
import type { Parts } from "./Parts.ts"
import { Watch } from "../rules/Watch.ts"
import type { Machine } from "@dkv/world/World"
import { World } from "@dkv/world/World"

/** `Services` are the services that the load uses besides `RaftNode`. */
export interface Stack<Services = never> extends Parts<Services> {
  readonly load: (cluster: SimCluster<Services>, options: Options) => Load<Services>
  /** Changes the options that a seed has drawn, for a hard case of this load. */
  readonly adapt?: (options: Options, prng: Prng) => Options
}

/** Mean time that a removed member still runs. */
const removalMeanMillis = 1000

export class SimCluster<Services = never> {
  readonly world: World
  readonly network: SimNetwork
  readonly sockets: SimSockets
  readonly watch = new Watch()
  readonly operator: Operator<Services>
  readonly prng: Prng
  /** All members that were not retired, running or not. */
  members: Array<SimMember<Services>> = []
  /** The clients of the load, if it has any. */
  clients: ReadonlyArray<SimClient> = []
  /** Called with each new leader of a later term. */
  onLeader: (member: SimMember<Services>, term: Term) => void = () => {}
  /** Called with each joint configuration that a leader uses. */
  onJoint: (configuration: Configuration.Configuration, leader: MemberId) => void = () => {}
  private readonly stack: Stack<Services>
  private readonly options: Options
  private readonly trace: ((line: string) => void) | undefined
  private readonly removed = new WeakSet<SimMember<Services>>()
  private readonly roles = new Map<MemberId, string>()
  /** The steps of each machine at its last check. */
  private readonly seen = new WeakMap<Machine, number>()
  private count = 0
  private termSeen: Term = 0
  /** The latest term with a leader when the leases were checked last. */
  private termLooked: Term = 0
  private jointSeen: Configuration.Configuration | undefined

  constructor(
    seed: number,
    stack: Stack<Services>,
    options: Options,
    trace: ((line: string) => void) | undefined
  ) {
    this.world = new World(seed, options)
    this.prng = this.world.prng.fork()
    this.operator = new Operator(this, options)
    this.stack = stack
    this.options = options
    this.trace = trace
    if (trace !== undefined) this.watch.trace = (line) => this.say(line)
    this.network = new SimNetwork(this.world, options.network)
    this.sockets = new SimSockets(this.world, options.sockets)
    const numbers = Array.from({ length: options.members }, (_, position) => position + 1)
    const isWitness = (number: number) => number > options.members - options.witnesses
    const level = options.upgrade ? options.olderLevel ?? ClusterLevel.lowest : ClusterLevel.lowest
    this.watch.levelSeen = level
    const founding: Configuration.Configuration = {
      ...Configuration.empty,
      ...level > ClusterLevel.lowest && { level },
      members: numbers.map((number) => ({
        ...memberOf(number, isWitness(number)),
        priority: options.priorities ? this.prng.pick([0, 0, 1]) : 0
      })),
      voters: numbers.map(idOf),
      settings: {
        leaderLeases: options.leaderLeases,
        deadMembers: options.deadMembers,
        deadMemberMillis: 10 * options.electionTimeoutMillis
      }
    }
    for (const number of numbers) this.add(Option.some(founding), isWitness(number))
    const { events } = this.watch
    if (options.witnesses > 0) events.add("runs with witnesses")
    if (hasLittleRoom(options.capacity)) events.add("runs with small queues")
    if (options.leaderLeases) events.add("runs with leader leases")
    if (options.priorities) events.add("runs with priorities")
    if (options.deadMembers === "replace") events.add("runs in which dead members are replaced")
    if (options.shuffle) events.add("runs with fibers in random order")
    if (options.clockDrift > 0) events.add("runs with clocks that drift")
    if (options.upgrade) events.add("runs that begin with an older program")
  }

  say(line: string): void {
    this.trace?.(`${this.world.now.toFixed(3).padStart(10)} ${line}`)
  }

  /** Checks every member. Call it after each step. */
  look(): void {
    this.operator.attend()
    for (const member of this.members) {
      const { machine } = member
      if (machine === undefined || this.seen.get(machine) === machine.steps) continue
      const status = member.status()
      if (status === undefined) continue
      this.seen.set(machine, machine.steps)
      this.watch.status(member.id, status)
      this.watch.gauges(member.id, member.gauges())
      if (this.termSeen < this.watch.termLed && status.role === "Leader" && status.term === this.watch.termLed) {
        this.termSeen = status.term
        this.onLeader(member, status.term)
      }
      if (status.role === "Leader" && Configuration.isJoint(status.configuration)) this.begun(status)
      if (status.removed && !goesBy(status, member.id)) this.retireSoon(member)
      if (this.trace === undefined) continue
      const role = `${status.role} in term ${status.term}, ${describe(status.configuration)}`
      if (this.roles.get(member.id) === role) continue
      this.roles.set(member.id, role)
      this.say(`${name(member.id)} ${role}`)
    }
    this.lookAtLeases()
  }

  /**
   * Checks all leases after an election. A lease may depend on the clock alone, so its leader may have had no step
   * since its last check.
   */
  private lookAtLeases(): void {
    const { termLed } = this.watch
    if (this.termLooked === termLed) return
    this.termLooked = termLed
    for (const member of this.members) {
      const status = member.status()
      if (status !== undefined) this.watch.lease(member.id, status)
    }
  }

  private begun({ configuration, id }: RaftNode.Status): void {
    if (configuration === this.jointSeen) return
    this.jointSeen = configuration
    this.onJoint(configuration, id)
  }

  /** The leader of the latest term, if it runs. */
  get leader(): SimMember<Services> | undefined {
    return this.members.find((member) => {
      const status = member.status()
      return status?.role === "Leader" && status.term === this.watch.termLed
    })
  }

  /**
   * Ends a removed member after a while: a real member notices its removal with some delay (`removalCheckMillis` in
   * `@dkv/member`).
   */
  private retireSoon(member: SimMember<Services>): void {
    if (this.removed.has(member)) return
    this.removed.add(member)
    this.say(`${name(member.id)} was removed`)
    this.world.after(this.prng.exponential(removalMeanMillis), () => {
      if (member.isRetired) return
      // An operator may have added it again, and the leader may be down. If so, it is checked again later.
      if (this.members.some((other) => goesBy(other.status(), member.id))) this.removed.delete(member)
      else this.retire(member)
    })
  }

  /** Ends the member forever. */
  retire(member: SimMember<Services>): void {
    this.say(`${name(member.id)} is retired`)
    member.kill()
    member.isRetired = true
    this.members = this.members.filter((other) => other !== member)
  }

  /** Adds a member, which is not started yet. */
  add(founding: Option.Option<Configuration.Configuration>, witness: boolean): SimMember<Services> {
    const number = ++this.count
    const member = new SimMember(this.world, this.network, this.sockets, this.watch, this.stack, {
      ...this.options,
      upgrade: this.options.upgrade && Option.isSome(founding),
      id: idOf(number),
      witness,
      address: memberOf(number, witness).clientAddress,
      founding,
      clockRate: 1 + this.drift(),
      wallMillis: 1_700_000_000_000 + this.prng.between(-10_000, 10_000),
      onLog: (message) => this.say(`m${number} ${message}`)
    })
    this.members.push(member)
    return member
  }

  /**
   * Returns the drift of a clock. Half of the clocks have the largest drift, because there leases are most likely to
   * fail.
   */
  private drift(): number {
    const { options: { clockDrift }, prng } = this
    return prng.chance(0.5) ? prng.pick([-clockDrift, clockDrift]) : prng.between(-clockDrift, clockDrift)
  }
}

/** Returns whether a member has `id` in its configuration. */
const goesBy = (status: RaftNode.Status | undefined, id: MemberId): boolean =>
  status !== undefined && Configuration.find(status.configuration, id) !== undefined

const describe = ({ members, outgoing, voters }: Configuration.Configuration): string => {
  const names = (ids: ReadonlyArray<MemberId>) => ids.map(name).join(" ")
  const learners = members.map(({ id }) => id).filter((id) => !voters.includes(id) && !outgoing.includes(id))
  return `voters ${names(voters)}${outgoing.length === 0 ? "" : ` from ${names(outgoing)}`}${
    learners.length === 0 ? "" : `, learners ${names(learners)}`
  }`
}
