/**
 * What needs attention in a cluster, and what to do about it. It is a pure function of the member list and the status of
 * each member, so every program that shows a cluster shows the same. `Limits` has the thresholds.
 */
import { Option } from "effect"
import type { MemberListView, StatusView } from "./Admin.ts"
import * as Limits from "../Limits.ts"
import * as MemberStates from "./MemberStates.ts"
import type { Answers, MemberState } from "./MemberStates.ts"
import * as Phrases from "../text/Phrases.ts"
import * as SpaceLimit from "./SpaceLimit.ts"

export type { Answers, MemberState }

/** From the worst to the mildest. */
const severities = {
  NoMajority: "critical",
  NoLeader: "critical",
  DataDiffers: "critical",
  Damaged: "critical",
  AlarmRaised: "critical",
  StoreFull: "critical",
  CertificateEnded: "critical",
  MajorityAtRisk: "warning",
  MemberSilent: "warning",
  MemberWaiting: "warning",
  MemberRemoved: "warning",
  MemberBehind: "warning",
  RunnerMissing: "warning",
  StoreNearlyFull: "warning",
  StoreFillsUp: "warning",
  DiskNearlyFull: "warning",
  SlowDisk: "warning",
  CertificateEndsSoon: "warning",
  AuthorityEnded: "warning",
  ContinuousBackupBehind: "warning",
  BackupBaseFailing: "warning",
  BackupUrlsDiffer: "warning",
  BackupFailing: "warning",
  BackupOverdue: "warning",
  LevelHeldBack: "warning",
  NoMemberList: "warning",
  NoStatus: "note",
  TwoVoters: "note",
  VersionsDiffer: "note"
} as const

/** A kind keeps its name and its meaning. Later versions may add kinds. */
export type Kind = keyof typeof severities

export interface Finding {
  readonly kind: Kind
  /** `critical`: calls fail, or data is in doubt. `warning`: act before that happens. `note`: nothing is wrong. */
  readonly severity: "critical" | "warning" | "note"
  /** The names of the members that it is about. Empty if it is about the whole cluster. */
  readonly members: ReadonlyArray<string>
  /** What is wrong, in a sentence for people. The wording may change. */
  readonly message: string
  /** What to do. */
  readonly advice: string
}

export interface Report {
  /** In the order of the list. */
  readonly members: ReadonlyArray<MemberState>
  /** The worst first. */
  readonly findings: ReadonlyArray<Finding>
}

/** `answers` need not have all members: the status of the leader alone shows which are silent. */
export const of = (list: MemberListView | { readonly error: string }, answers: Answers): Report => {
  const members = MemberStates.of("error" in list ? [] : list.members, answers)
  const statuses = MemberStates.statusesOf(answers)
  const order = Object.keys(severities)
  const findings = [
    ...ofList(list),
    ...ofMajority(members, statuses),
    ...members.flatMap((state) => ofMember(state, members, statuses)),
    ...[ofState, ofDisk, ofCertificates, ofBackups, ofContinuousBackup].flatMap((find) => statuses.flatMap(find)),
    ...ofAlarms(members, statuses),
    ...[ofSpace, ofBackupUrls, ofLevel, ofVersions].flatMap((find) => find(statuses))
  ]
  return { members, findings: findings.sort((left, right) => order.indexOf(left.kind) - order.indexOf(right.kind)) }
}

type Findings = ReadonlyArray<Finding>

const found = (kind: Kind, members: ReadonlyArray<string>, message: string, advice: string): Findings => [
  { kind, severity: severities[kind], members, message, advice }
]

const namesOf = (states: ReadonlyArray<MemberState>): ReadonlyArray<string> => states.map(({ member }) => member.name)

const hasLeader = ({ leader }: StatusView): boolean => Option.isSome(leader)

const ofList = (list: MemberListView | { readonly error: string }): Findings =>
  "error" in list
    ? found(
      "NoMemberList",
      [],
      `The list of members is not known (${list.error}).`,
      "Try again, or ask another member."
    )
    : []

const ofMajority = (members: ReadonlyArray<MemberState>, statuses: ReadonlyArray<StatusView>): Findings => {
  const voters = members.filter(({ member }) => member.role !== "learner")
  if (voters.length === 0) return []
  const missing = namesOf(voters.filter(({ presence }) => presence === "silent"))
  const spare = voters.length - missing.length - (Math.floor(voters.length / 2) + 1)
  const without = `it has only ${voters.length - missing.length} of ${voters.length} voters, and lacks ${
    Phrases.list(missing)
  }`
  if (spare < 0) {
    // A network that is split looks the same from its smaller side.
    return found(
      "NoMajority",
      missing,
      `As far as the members that answer can tell, the cluster has no majority and takes no writes: ${without}.`,
      "Start the missing voters, or repair the network: they may still run, and have a majority without this side. " +
        "Only if they are stopped and lost for good, run dkvctl backup save --stale, and then dkv recover on a survivor."
    )
  }
  if (!statuses.some(hasLeader)) {
    const unseen = namesOf(voters.filter(({ status }) => status === undefined))
    return found(
      "NoLeader",
      unseen,
      `The cluster has no leader and takes no writes.${
        unseen.length === 0 ? "" : ` There is no status from ${Phrases.list(unseen)}.`
      }`,
      isWitnessAhead(statuses)
        ? "A witness has seen writes that only a missing member has. Start that member with its data. If the data is lost, run dkv recover on a survivor, which loses these writes."
        : "If no leader is elected within seconds, check that the voters run and reach each other."
    )
  }
  if (spare > 0 || voters.length === 1) return []
  return missing.length === 0
    ? found("TwoVoters", [], "The cluster has two voters, and needs both.", "Add a third voter, or a witness.")
    : found(
      "MajorityAtRisk",
      missing,
      `One more loss would cost the cluster its majority: ${without}.`,
      "Do not stop or restart another voter now."
    )
}

/** Such a witness votes for none of the others. */
const isWitnessAhead = (statuses: ReadonlyArray<StatusView>): boolean => {
  const withData = Math.max(...statuses.filter(({ role }) => role !== "Witness").map(({ lastIndex }) => lastIndex))
  return withData >= 0 && statuses.some(({ lastIndex, role }) => role === "Witness" && lastIndex > withData)
}

const ofMember = (
  state: MemberState,
  members: ReadonlyArray<MemberState>,
  statuses: ReadonlyArray<StatusView>
): Findings => {
  const { behindEntries = 0, error, member: { id, name, peerAddress }, presence, status } = state
  if (name === "") {
    return found(
      "MemberWaiting",
      [],
      `A place is reserved for a member at ${peerAddress}, which has not started.`,
      `Start it with that peer address and an empty data directory, or run dkvctl member-leave ${id}.`
    )
  }
  // `ofState` has the cause.
  if (status !== undefined && Option.isSome(status.fenced)) return []
  if (presence === "silent") {
    return found("MemberSilent", [name], ...silenceOf(state, members, statuses))
  }
  const behind = behindEntries + (status === undefined ? 0 : status.commitIndex - status.appliedIndex)
  const lagMillis = Math.max(0, ...statuses.flatMap(({ lags = [] }) => lags.find((lag) => lag.id === id)?.millis ?? []))
  const isBehind = behind >= Limits.behindEntries || lagMillis >= stalledMillis
  const isCutOff = status !== undefined && !hasLeader(status) && statuses.some(hasLeader) &&
    MemberStates.leaderOf(statuses) === undefined
  return [
    ...isCutOff ? found("MemberSilent", [name], `${name} runs, but has no leader.`, checkNetwork(state)) : [],
    ...!isBehind ? [] : found(
      "MemberBehind",
      [name],
      behind === 0
        ? `${name} is at least ${Phrases.time(lagMillis)} behind.`
        : `${name} is ${behind} entries behind${
          lagMillis < stalledMillis ? "" : `, and at least ${Phrases.time(lagMillis)}`
        }.`,
      "If it does not catch up, check its disk and its network."
    ),
    // A runner needs a member that serves. The other findings have that cause.
    ...isBehind || status === undefined || !hasLeader(status) ? [] : ofRunner(status),
    ...error === undefined ? [] : found(
      "NoStatus",
      [name],
      presence === "active"
        ? `${name} takes part in the cluster, but its status is not available from here (${error}).`
        : `The status of ${name} is not available from here (${error}).`,
      "Its disk, certificates and backups were not checked."
    )
  ]
}

/** A member that lacks an entry for this time has stalled, and so has a program whose runner does not work. */
const stalledMillis = 10_000

const ofRunner = ({ name, runnerMissingMillis = 0 }: StatusView): Findings =>
  runnerMissingMillis < stalledMillis ? [] : found(
    "RunnerMissing",
    [name],
    `The program of ${name} has had no working runner for ${Phrases.time(runnerMissingMillis)}.`,
    "Check its log, and its link to the leader. If the program hangs, restart it."
  )

const checkNetwork = ({ member }: MemberState): string =>
  `Check its log, and that it and the leader reach each other. Its peer address is ${member.peerAddress}.`

const silenceOf = (
  state: MemberState,
  members: ReadonlyArray<MemberState>,
  statuses: ReadonlyArray<StatusView>
): readonly [message: string, advice: string] => {
  const { member: { id, name }, silentMillis, status } = state
  const time = silentMillis === undefined ? "" : ` for at least ${Phrases.time(silentMillis)}`
  if (status !== undefined) return [`${name} runs, but has not answered the leader${time}.`, checkNetwork(state)]
  const isLed = statuses.some(hasLeader)
  if (statuses.some((other) => other.name === name && other.waiting !== undefined)) {
    return [
      `${name} runs without its former data, and does not vote.`,
      isLed ? "It returns by itself, as a new member." : "It can return only when the others have a leader."
    ]
  }
  const isRebuilt = members.some(({ member, presence }) =>
    member.name === name && member.id !== id && presence === "active"
  )
  return [
    `${name} has not answered${time}.`,
    isRebuilt
      ? "A new member with its name is catching up, and will take its place."
      // Only a leader can admit a member that has lost its disk.
      : `Start it, or check its machine and network.${
        isLed ? " If its disk is lost, start it with an empty data directory." : ""
      }`
  ]
}

const ofState = ({ differing = [], fenced, isRemoved = false, name, waiting }: StatusView): Findings => [
  ...waiting === undefined ? [] : found(
    "MemberWaiting",
    [name],
    `${name} is in no cluster yet (${waiting}).`,
    "If it waits for other members, start them, or add it with dkvctl member-join."
  ),
  ...!isRemoved ? [] : found(
    "MemberRemoved",
    [name],
    `${name} was removed from its cluster, and takes no part in it.`,
    "Stop it, or add it again with dkvctl member-join."
  ),
  ...Option.isNone(fenced) || isRemoved ? [] : found(
    "Damaged",
    [name],
    `The data of ${name} is damaged (${fenced.value}).`,
    "Check its disk and its log. It repairs itself if the other members have a leader."
  ),
  ...differing.length === 0 ? [] : found(
    "DataDiffers",
    differing,
    `The data of ${Phrases.list(differing)} differs, and no majority agrees on one of them.`,
    "Start any member that is down, or compare them with dkvctl hash and dkvctl range --stale."
  )
]

const ofDisk = ({ diskFreeBytes = Infinity, name, slowestSyncMillis = 0, spaceBytes = 0 }: StatusView): Findings => [
  ...diskFreeBytes >= Math.max(Limits.diskFreeBytesMin, spaceBytes) ? [] : found(
    "DiskNearlyFull",
    [name],
    `The disk of ${name} has only ${Phrases.size(diskFreeBytes)} free.`,
    "Free some space: a member stops when its disk is full, and needs room for a second copy of the store."
  ),
  ...slowestSyncMillis < Limits.slowSyncMillis ? [] : found(
    "SlowDisk",
    [name],
    `The disk of ${name} is slow: a recent sync took ${Phrases.time(slowestSyncMillis)}.`,
    "Move other work off that disk, or use a faster one."
  )
]

const certificateNames: Readonly<Record<string, string>> = {
  peer: "The certificate for members",
  peer_ca: "A certificate in the CA file for members",
  client: "The certificate for clients",
  client_ca: "A certificate in the CA file for clients"
}

const ofCertificates = ({ certificates = [], name }: StatusView): Findings =>
  certificates.filter(({ endsSoon }) => endsSoon).flatMap(({ endsAt, leftMillis, use }) => {
    const subject = `${certificateNames[use] ?? "A certificate"} at ${name}`
    const day = endsAt.slice(0, 10)
    const advice = "Replace the file. The member reads it without a restart."
    // An authority that has ended may just be left over from a renewal.
    if (leftMillis <= 0 && use.endsWith("_ca")) {
      const message = `${subject} has ended on ${day}.`
      return found(
        "AuthorityEnded",
        [name],
        message,
        "Remove it from the file, and replace the certificates that it has signed."
      )
    }
    return leftMillis > 0
      ? found("CertificateEndsSoon", [name], `${subject} ends in ${Phrases.time(leftMillis)}, on ${day}.`, advice)
      : found("CertificateEnded", [name], `${subject} has ended on ${day}.`, advice)
  })

const ofBackups = ({ backups, name }: StatusView): Findings => {
  if (backups === undefined) return []
  const { ageMillis, failures, intervalMillis } = backups
  const last = ageMillis === undefined ? "None has succeeded." : `The last success was ${Phrases.time(ageMillis)} ago.`
  if (failures > 0) {
    const attempts = failures === 1 ? "backup" : `${failures} backups`
    return found("BackupFailing", [name], `The last ${attempts} of ${name} failed. ${last}`, "Its log has the reason.")
  }
  return (ageMillis ?? 0) < 2 * intervalMillis + Limits.backupLateMillis ? [] : found(
    "BackupOverdue",
    [name],
    `The backup of ${name} is overdue. ${last}`,
    "Unless the member has just started, check that its backup directory answers."
  )
}

/** Only the status of the leader can have one. */
export const ofContinuousBackup = ({ continuousBackup, name }: StatusView): ReadonlyArray<Finding> => {
  if (continuousBackup === undefined) return []
  const { baseFailure, failure, lagMillis = 0, url } = continuousBackup
  if (lagMillis <= (failure === undefined ? Limits.backupLagMillisMax : Limits.failingBackupLagMillisMax)) {
    return baseFailure === undefined ? [] : found(
      "BackupBaseFailing",
      [name],
      `The backup in ${url} gets no new base, so deleted data stays there, and a restore takes ever longer: ${baseFailure}.`,
      "It is tried again each minute."
    )
  }
  const behind = `The backup in ${url} is ${
    Phrases.time(lagMillis)
  } behind, so a restore would lack the writes of that time.`
  return failure === undefined
    ? found(
      "ContinuousBackupBehind",
      [name],
      behind,
      "Unless it uploads its first base, check the speed of the bucket."
    )
    : found(
      "ContinuousBackupBehind",
      [name],
      `${behind} Its upload fails: ${failure}.`,
      "It goes on by itself once that is solved."
    )
}

/** Only the leader uploads. One without the URL would report no lag either. */
const ofBackupUrls = (statuses: ReadonlyArray<StatusView>): Findings => {
  const running = statuses.filter(({ fenced, role, waiting }) =>
    role !== "Witness" && waiting === undefined && Option.isNone(fenced)
  )
  const urlOf = ({ continuousBackup }: StatusView): string => continuousBackup?.url ?? "none"
  return new Set(running.map(urlOf)).size <= 1 ? [] : found(
    "BackupUrlsDiffer",
    [],
    `The members differ in their continuous backup: ${
      Phrases.list(running.map((each) => `${each.name} has ${urlOf(each)}`))
    }.`,
    "Only the leader uploads, so start all of them with the same DKV_BACKUP_URL."
  )
}

/** A member that is behind may have an alarm that was disarmed, so the newest state counts. */
const ofAlarms = (members: ReadonlyArray<MemberState>, statuses: ReadonlyArray<StatusView>): Findings => {
  const [newest] = statuses
    .filter(({ role }) => role !== "Witness")
    .sort((left, right) => right.appliedIndex - left.appliedIndex)
  return (newest?.alarms ?? []).flatMap(({ kind, member: id }) => {
    const names = namesOf(members.filter(({ member }) => member.id === id))
    return found(
      "AlarmRaised",
      names,
      `The alarm ${kind} is raised${names.length === 0 ? "" : ` for ${names[0]}`}, so the cluster refuses puts.`,
      `${
        kind === "Corrupt" ? "Compare the members with dkvctl hash, and repair any that differs" : "Make room"
      }. Then run dkvctl alarm disarm ${kind}.`
    )
  })
}

/** A store fills up if it is full within this time, at its present growth. */
const forecastMillis = 3 * 24 * 3_600_000

/** All members have the same store, so the fullest one counts. */
const ofSpace = (statuses: ReadonlyArray<StatusView>): Findings => {
  const [fullest] = statuses
    .flatMap(({ spaceBytes: bytes = 0, spaceBytesMax: max = 0 }) =>
      max === 0 ? [] : [{ share: bytes / max, bytes, max }]
    )
    .sort((left, right) => right.share - left.share)
  if (fullest === undefined) return []
  const fullMillis = Math.min(...statuses.map(({ spaceFullMillis = Infinity }) => spaceFullMillis))
  const forecast = fullMillis > forecastMillis
    ? ""
    : ` At its present growth, it is full in ${Phrases.time(fullMillis)}.`
  const use = `${Math.floor(100 * fullest.share)} % of ${Phrases.size(fullest.max)}`
  const advice = "Delete keys and run dkvctl compact, or raise the limit with dkvctl cluster-settings --space-limit. " +
    "If workflows take the room, shorten their retention, or run dkvctl workflows purge."
  if (fullest.share < Limits.spaceWarningShare) {
    return forecast === "" ? [] : found("StoreFillsUp", [], `The store uses ${use}.${forecast}`, advice)
  }
  const isInReserve = fullest.bytes >= fullest.max - SpaceLimit.reserveOf(fullest.max)
  const refusal = isInReserve ? " An application refuses new runs and messages at this size." : ""
  return !SpaceLimit.isReached(fullest.bytes, fullest.max)
    ? found("StoreNearlyFull", [], `The store is nearly full: it uses ${use}.${refusal}${forecast}`, advice)
    : found("StoreFull", [], `The store is full, and refuses writes that add data: it uses ${use}.`, advice)
}

const ofLevel = (statuses: ReadonlyArray<StatusView>): Findings => {
  const leader = MemberStates.leaderOf(statuses)
  const names = leader?.levelHeldBackBy ?? []
  return names.length === 0 ? [] : found(
    "LevelHeldBack",
    names,
    `The cluster stays at level ${leader?.level} because of ${Phrases.list(names)}.`,
    "To complete the upgrade, run the new version on every member, without --keep-level."
  )
}

const ofVersions = (statuses: ReadonlyArray<StatusView>): Findings => {
  const versions = [...new Set(statuses.map(({ version }) => version))]
  const withNames = (version: string): string =>
    `${version} (${statuses.filter((each) => each.version === version).map(({ name }) => name).join(", ")})`
  return versions.length < 2 ? [] : found(
    "VersionsDiffer",
    [],
    `The members run different versions: ${Phrases.list(versions.map(withNames))}.`,
    "Complete the upgrade."
  )
}
