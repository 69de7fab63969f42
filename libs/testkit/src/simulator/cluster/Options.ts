/**
 * The options of a run. All of them are drawn from the seed. A run may have none of a kind of fault, or no faults at
 * all, so each fault is also tested without the others (swarm testing; Groce et al., ISSTA 2012).
 */
import { ClusterLevel } from "@dkv/raft"
import type { ClusterSettings, RaftNode } from "@dkv/raft"
import { clockDriftMax } from "@dkv/raft/core/Lease"
import type { Prng } from "@dkv/world/Prng"
import type { NetworkOptions } from "../devices/SimNetwork.ts"
import type { SocketOptions } from "@dkv/world/SimSockets"

export interface Options {
  readonly members: number
  readonly millis: number
  readonly operations: number
  readonly clients: number
  /** Callers per client. Each waits for its reply before it calls again. */
  readonly callers: number
  /** The share of clients that know only one endpoint. */
  readonly loyal: number
  readonly keys: number
  readonly shuffle: boolean
  readonly electionTimeoutMillis: number
  readonly heartbeatMillis: number
  readonly trailingEntries: number
  readonly compactAfterBytes: number
  /** Limits of a member's queues, where they are smaller than the defaults. */
  readonly capacity: NonNullable<RaftNode.Options["capacity"]>
  /** The most entries in one append message. */
  readonly messageEntriesMax: number
  readonly segmentBytes: number
  /** Whether the cluster starts with leader leases. If not, they stay off. */
  readonly leaderLeases: boolean
  readonly deadMembers: ClusterSettings.DeadMembers
  /** Whether the first members have different priorities. */
  readonly priorities: boolean
  /** The largest deviation of a member's clock from the world's time, as a share. Leases depend on such a bound. */
  readonly clockDrift: number
  /** Duration of a sync. */
  readonly syncMillis: number
  readonly network: NetworkOptions
  readonly sockets: SocketOptions
  /**
   * Mean time between two faults of a kind, for all members together. Infinity means none. For `topple`, `seesaw`,
   * `freeze` and `revote` it is the time from an election to the fault, and for `reform` the time from the start of a
   * joint configuration to the cut.
   */
  readonly meanMillis: { readonly [Kind in FaultKind]: number }
  /** How many of the first members are witnesses. If there are any, some members that join later are witnesses too. */
  readonly witnesses: number
  /** Whether the first members begin with a program that knows only a lower level. A restart upgrades a member. */
  readonly upgrade: boolean
  /** The level of that program, and of the cluster at its beginning. Default: the lowest one. */
  readonly olderLevel?: number
}

export const faultKinds = [
  "crash",
  "kill",
  "pause",
  "partition",
  "isolate",
  "oneWay",
  "clog",
  "swizzle",
  "slowDisk",
  "failSync",
  "failDisk",
  "slowState",
  "failState",
  "wallJump",
  "transfer",
  "join",
  "leave",
  "lostDisk",
  "fullDisk",
  "crashLoop",
  "blackout",
  "configure",
  "stop",
  "cutClient",
  "clogClient",
  "resetClient",
  "pauseClient",
  "killClient",
  "crashClient",
  "closeClient",
  "topple",
  "seesaw",
  "revote",
  "freeze",
  "reform",
  "promote",
  "rot",
  "misdirect"
] as const
export type FaultKind = (typeof faultKinds)[number]

/**
 * Faults that strike only members that repair themselves (`DkvRun`): a log that lost its end, a row of the state that
 * cannot be read, one member that returns with another peer address, and all of them at once.
 */
export const memberFaultKinds = ["cutLog", "rotState", "move", "moveAll"] as const
export type MemberFaultKind = (typeof memberFaultKinds)[number]

/** Kinds of fault that follow an event, such as an election. */
export type FollowUp = "topple" | "seesaw" | "revote" | "freeze" | "reform"
export const isFollowUp = (kind: FaultKind): kind is FollowUp =>
  kind === "topple" || kind === "seesaw" || kind === "revote" || kind === "freeze" || kind === "reform"

const none = Object.fromEntries(faultKinds.map((kind) => [kind, Infinity])) as Options["meanMillis"]

/** The default capacity of a member. */
const plenty: Options["capacity"] = {}

/** Parts of a run that `--without` and `--shrink` can leave out. */
export const parts = [
  ...faultKinds,
  ...memberFaultKinds,
  "loss",
  "duplicate",
  "reorder",
  "shuffle",
  "leases",
  "witnesses",
  "littleRoom"
] as const
export type Part = (typeof parts)[number]

/** Returns the same run without some parts. */
export const without = (options: Options, left: ReadonlyArray<Part>): Options => {
  const { loss, duplicate, reorder } = options.network
  const unless = (part: Part, value: number) => left.includes(part) ? 0 : value
  const meanMillis = Object.fromEntries(
    faultKinds.map((kind) => [kind, left.includes(kind) ? Infinity : options.meanMillis[kind]])
  ) as Options["meanMillis"]
  return {
    ...options,
    shuffle: options.shuffle && !left.includes("shuffle"),
    leaderLeases: options.leaderLeases && !left.includes("leases"),
    network: {
      ...options.network,
      loss: unless("loss", loss),
      duplicate: unless("duplicate", duplicate),
      reorder: unless("reorder", reorder)
    },
    meanMillis,
    witnesses: unless("witnesses", options.witnesses),
    capacity: left.includes("littleRoom") ? plenty : options.capacity
  }
}

/** Returns whether queues are so small that calls may be refused. */
export const hasLittleRoom = (capacity: Options["capacity"]): boolean => capacity !== plenty

/** Returns whether a run has no faults. Then every call must succeed. */
export const isCalm = ({ capacity, meanMillis, network: { duplicate, loss, reorder } }: Options): boolean =>
  !hasLittleRoom(capacity) && loss === 0 && duplicate === 0 && reorder === 0 &&
  faultKinds.every((kind) => meanMillis[kind] === Infinity)

/** The share of the independent kinds of fault in a run that is not turbulent. */
const shares = [0, 0.05, 0.15, 0.4, 0.4]

/** The share of runs that begin with an older program. */
const upgradeShare = 0.3

export const draw = (prng: Prng): Options => {
  const steady = drawSteady(prng)
  const options = prng.chance(0.5) ? turbulent(prng, steady) : steady
  const roomy = prng.chance(0.2) ? { ...options, capacity: littleRoom(prng) } : options
  const roll = prng.next()
  const olderLevel = ClusterLevel.lowest + Math.floor(roll / upgradeShare * (ClusterLevel.known - ClusterLevel.lowest))
  return roll < upgradeShare ? { ...roomy, upgrade: true, olderLevel } : { ...roomy, upgrade: false }
}

/** Makes the queues so small that a few callers reach limits that are otherwise reached by a hundred thousand. */
const littleRoom = (prng: Prng): Options["capacity"] => ({
  proposalsMax: 2 + prng.below(3),
  readsMax: 1 + prng.below(3),
  peerFramesMax: 1 + prng.below(3),
  pendingAppendsMax: 1 + prng.below(3),
  windowMessagesMax: 1 + prng.below(8)
})

/**
 * Options that lead to one kind of hard case, with hardly any other faults. Many faults at once make such cases rare.
 *
 * - `topple`: one leader after another fails shortly after its election, with entries on few members (figure 8 of the
 *   Raft paper).
 * - `seesaw`: the entries of a leader reach only one other member, often a former leader. So entries are replaced in
 *   one log and stay in another.
 * - `freeze`: deposed leaders still believe that they lead, while many clients read.
 * - `revote`: voters restart right after their vote, and all members forget their leader at once.
 * - `reform`: voters are replaced. During a joint configuration, a cut separates a majority of the old half from one of
 *   the new half.
 * - `decay`: disks rot, the leader's disk most often, and a new member gets its log from them.
 */
const turbulent = (prng: Prng, options: Options): Options => {
  const regime = prng.pick(["topple", "seesaw", "freeze", "revote", "reform", "decay"] as const)
  const hopMillis = options.network.delayMeanMillis + options.syncMillis
  const hops = (counts: ReadonlyArray<number>) => hopMillis * prng.pick(counts)
  // A lease must last longer than a restart and an election.
  const electionTimeoutMillis = regime === "revote" ? 1000 : 300
  // A leader that has lost its majority and one follower are a majority of three.
  const members = regime === "revote" ? 5 : prng.pick(regime === "freeze" ? [3, 5, 5] : [3, 3, 5])
  const calm = {
    ...options,
    millis: 60_000,
    operations: 300,
    clients: 1 + prng.below(2),
    members,
    witnesses: 0,
    electionTimeoutMillis,
    heartbeatMillis: electionTimeoutMillis / 10,
    messageEntriesMax: 1
  }
  const means = { ...none, kill: prng.chance(0.2) ? 5000 : Infinity }
  // Witnesses leave fewer candidates, and fewer copies of the data.
  const withWitnesses = { ...calm, witnesses: prng.chance(0.25) ? 1 + prng.below((members - 1) / 2) : 0 }
  switch (regime) {
    case "topple":
      return { ...withWitnesses, meanMillis: { ...means, topple: hops([1, 3, 10]) } }
    case "seesaw": {
      // With three members, two are a majority, so it takes five.
      const writers = { operations: 900, clients: 4, callers: 3, members: 5 }
      return { ...calm, ...writers, meanMillis: { ...means, seesaw: hops([10, 30]) } }
    }
    case "freeze": {
      const readers = { millis: 30_000, operations: 900, clients: 4, callers: 3, keys: 2 }
      return { ...withWitnesses, ...readers, meanMillis: { ...means, freeze: prng.pick([300, 1000]) } }
    }
    case "revote":
      // With three members, no leader is elected in a term in which the third member has voted for another one.
      return { ...withWitnesses, meanMillis: { ...means, revote: hops([3, 10, 30]) } }
    case "reform":
      return { ...calm, meanMillis: { ...means, reform: hops([0.1, 0.3, 1]) } }
    case "decay":
      return {
        ...withWitnesses,
        // The only copy of an entry must not be damaged.
        witnesses: members === 5 ? Math.min(1, withWitnesses.witnesses) : 0,
        millis: 30_000,
        meanMillis: { ...means, rot: 2000, misdirect: 4000, promote: 4000 }
      }
  }
}

/** The options of a run in which a leader is deposed after about `meanMillis`, and still believes that it leads. */
export const withDeposedLeaders = (options: Options, meanMillis: number): Options => ({
  ...options,
  members: Math.max(3, options.members),
  witnesses: 0,
  meanMillis: { ...none, freeze: meanMillis }
})

const drawSteady = (prng: Prng): Options => {
  const orNone = (value: number) => prng.chance(0.5) ? value : 0
  const share = prng.pick(shares)
  const noise = share === 0 ? 0.3 : 0.5
  const orQuiet = (value: number) => prng.chance(noise) ? value : 0
  const electionTimeoutMillis = prng.pick([300, 1000, 1000])
  const delayMinMillis = prng.between(0.05, 5)
  const meanMillis = Object.fromEntries(
    faultKinds.map((kind) => [kind, !isFollowUp(kind) && prng.chance(share) ? prng.between(1500, 15_000) : Infinity])
  ) as Options["meanMillis"]
  const members = prng.pick([1, 3, 3, 3, 4, 5, 5])
  return {
    members,
    millis: 30_000,
    operations: 300 + prng.below(200),
    clients: 1 + prng.below(4),
    callers: 1 + prng.below(3),
    loyal: orNone(prng.next()),
    keys: 1 + prng.below(6),
    shuffle: prng.chance(0.7),
    electionTimeoutMillis,
    heartbeatMillis: electionTimeoutMillis / 10,
    trailingEntries: prng.pick([0, 5, 50, 10_000]),
    compactAfterBytes: prng.pick([500, 5000, 64 * 1024 * 1024]),
    capacity: plenty,
    messageEntriesMax: prng.pick([1, 4, 65_536, 65_536]),
    segmentBytes: prng.pick([4096, 65_536, 64 * 1024 * 1024]),
    syncMillis: prng.pick([0, 0.2, 1, 5]),
    network: {
      delayMinMillis,
      delayMeanMillis: delayMinMillis + prng.between(0.1, 20),
      loss: orQuiet(prng.between(0, 0.1)),
      duplicate: orQuiet(prng.between(0, 0.1)),
      reorder: orQuiet(prng.between(0, 0.2))
    },
    sockets: {
      delayMinMillis: prng.between(0.05, 5),
      delayMeanMillis: prng.between(5, 15),
      segmentBytesMax: prng.pick([8, 64, 1460, 1460, 1460, 1460, 1460, 1460]),
      windowBytes: prng.pick([64, 4096, 65_536])
    },
    meanMillis,
    ...clocks(prng),
    witnesses: members > 1 && prng.chance(0.4) ? prng.pick([1, 1, 1 + prng.below(members - 1)]) : 0,
    deadMembers: prng.pick(["off", "warn", "replace"]),
    priorities: prng.chance(0.3),
    upgrade: false
  }
}

/** Leases need clocks with little drift. Without leases, more drift is allowed. */
const clocks = (prng: Prng): Pick<Options, "leaderLeases" | "clockDrift"> => {
  const leaderLeases = prng.chance(0.5)
  return { leaderLeases, clockDrift: prng.between(0, leaderLeases ? clockDriftMax : 0.2) }
}
