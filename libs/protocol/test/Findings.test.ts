import { assert, describe, it } from "@effect/vitest"
import { Option } from "effect"
import { Admin, Findings, Limits } from "../src/index.ts"

type Fields = Partial<Admin.StatusView>
type Role = Admin.MemberView["role"]

/** The id of a member is its name, unless it has a suffix after `#`. */
const listOf = (roles: Readonly<Record<string, Role>>): Admin.MemberListView =>
  new Admin.MemberListView({
    members: Object.entries(roles).map(([id, role]) =>
      new Admin.MemberView({
        id,
        name: id.split("#")[0]!,
        peerAddress: `${id}:2380`,
        clientAddress: `${id}:3000`,
        role,
        autoPromote: true,
        priority: 0,
        isLeader: false
      })
    ),
    leader: Option.none(),
    isJoint: false
  })

const three = listOf({ a: "voter", b: "voter", c: "voter" })

const follower = (id: string, fields: Fields = {}): Admin.StatusView =>
  new Admin.StatusView({
    id,
    name: id,
    version: "1.0.0",
    clientAddress: `${id}:3000`,
    peerAddress: `${id}:2380`,
    role: "Follower",
    term: 5,
    leader: Option.some("a"),
    leaderName: "a",
    commitIndex: 100_000,
    appliedIndex: 100_000,
    lastIndex: 100_000,
    previousIndex: 0,
    members: 3,
    voters: 3,
    copies: 2,
    peers: [],
    fenced: Option.none(),
    ...fields
  })

/** For each other member, how long it has been silent; 0 if it answers. */
type Silences = Readonly<Record<string, number>>

const contactsOf = (silences: Silences): NonNullable<Fields["contacts"]> =>
  Object.entries(silences).map(([id, silentMillis]) => silentMillis === 0 ? { id } : { id, silentMillis })

const peersOf = (silences: Silences, matchIndex = 100_000): ReadonlyArray<Admin.PeerView> =>
  Object.entries(silences).map(([id, millis]) => new Admin.PeerView({ id, name: id, matchIndex, active: millis === 0 }))

const leader = (silences: Silences = { b: 0, c: 0 }, fields: Fields = {}): Admin.StatusView =>
  follower("a", { role: "Leader", peers: peersOf(silences), contacts: contactsOf(silences), ...fields })

const leaderless = (id: string, fields: Fields): Admin.StatusView =>
  follower(id, { role: "PreCandidate", leader: Option.none(), ...fields })

/** A string is the id of a member that could not be asked. */
const report = (list: Admin.MemberListView, ...answers: ReadonlyArray<Admin.StatusView | string>): Findings.Report =>
  Findings.of(
    list,
    new Map<string, Admin.StatusView | { readonly error: string }>(
      answers.map((each) => typeof each === "string" ? [each, { error: "refused" }] : [each.id, each])
    )
  )

const kinds = ({ findings }: Findings.Report): ReadonlyArray<string> =>
  findings.map(({ kind, members }) => [kind, ...members].join(" "))

const ofLeader = (fields: Fields): Findings.Report => report(three, leader(undefined, fields))

describe("members that are missing", () => {
  it("a healthy cluster has no findings, with one voter as with three", () => {
    assert.isEmpty(report(three, leader(), follower("b"), follower("c")).findings)
    assert.isEmpty(report(listOf({ a: "voter" }), leader({})).findings)
  })

  it("the status of the leader alone shows who is silent since when, and that the majority is at risk", () => {
    const found = report(three, leader({ b: 0, c: 200_000 }))
    assert.deepStrictEqual(kinds(found), ["MajorityAtRisk c", "MemberSilent c"])
    assert.strictEqual(found.findings[1]!.message, "c has not answered for at least 3 min.")
    assert.deepInclude(found.members[2], { presence: "silent", silentMillis: 200_000 })
  })

  it("five voters can lose one more after the first, and learners do not count", () => {
    const five = listOf({ a: "voter", b: "voter", c: "voter", d: "voter", e: "witness", f: "learner" })
    const kindsWith = (e: number) => kinds(report(five, leader({ b: 0, c: 0, d: 5000, e, f: 5000 })))
    assert.deepStrictEqual(kindsWith(0), ["MemberSilent d", "MemberSilent f"])
    assert.strictEqual(kindsWith(5000)[0], "MajorityAtRisk d e")
  })

  it("a reserved place is named by its address, and by the id that removes it", () => {
    const { findings } = report(listOf({ a: "voter", "#1": "learner" }), leader({ "#1": 5000 }))
    assert.deepStrictEqual(findings.map(({ kind }) => kind), ["MemberWaiting"])
    assert.match(findings[0]!.message + findings[0]!.advice, /at #1:2380, which has not started.*member-leave #1/)
  })

  it("two voters that both answer are a note", () => {
    const { findings } = report(listOf({ a: "voter", b: "voter" }), leader({ b: 0 }))
    assert.deepStrictEqual(findings.map(({ kind, severity }) => [kind, severity]), [["TwoVoters", "note"]])
  })

  it("a member that the caller cannot reach is not silent while it answers the leader", () => {
    const found = report(three, leader(), "b", "c")
    assert.deepStrictEqual(kinds(found), ["NoStatus b", "NoStatus c"])
    assert.isTrue(found.findings.every(({ severity }) => severity === "note"))
  })

  it("a follower's connections decide if the caller cannot reach the leader", () => {
    const kindsWith = (c: number) =>
      kinds(report(three, "a", follower("b", { contacts: contactsOf({ a: 0, c }) }), "c"))
    assert.deepStrictEqual(kindsWith(0), ["NoStatus a", "NoStatus c"])
    assert.deepStrictEqual(kindsWith(9000), ["MajorityAtRisk c", "MemberSilent c", "NoStatus a"])
  })

  it("a member that answers the caller but not the leader is cut off", () => {
    const cutOff = leaderless("c", { contacts: contactsOf({ a: 9000, b: 9000 }) })
    const found = report(three, leader({ b: 0, c: 9000 }), cutOff)
    assert.deepStrictEqual(kinds(found), ["MajorityAtRisk c", "MemberSilent c"])
    assert.strictEqual(found.findings[1]!.message, "c runs, but has not answered the leader for at least 9 s.")
    assert.deepStrictEqual(kinds(report(three, follower("b"), cutOff)), ["MemberSilent c"])
  })

  it("a deposed leader is no evidence", () => {
    const later = { term: 6, leader: Option.some("b"), contacts: contactsOf({ a: 0, b: 0 }) }
    assert.isEmpty(report(three, leader({ b: 1500, c: 1500 }), follower("c", later)).findings)
  })

  it("without a majority, the survivor names who is missing since when", () => {
    const found = report(three, leaderless("a", { contacts: contactsOf({ b: 7_200_000, c: 4000 }) }), "b", "c")
    assert.deepStrictEqual(kinds(found), ["NoMajority b c", "MemberSilent b", "MemberSilent c"])
    assert.deepStrictEqual(found.members.map(({ silentMillis }) => silentMillis), [undefined, 7_200_000, 4000])
  })

  it("without a leader, no advice gives up data, and a member that waits is not told to start", () => {
    const contacts = contactsOf({ a: 9000, b: 0, c: 0 })
    const list = listOf({ a: "voter", b: "voter", c: "witness" })
    const others = [leaderless("b", { contacts }), leaderless("c", { contacts, role: "Witness", lastIndex: 100_001 })]
    const [noLeader, silent] = report(list, "a", ...others).findings
    assert.match(noLeader!.advice, /writes that only a missing member has. Start that member with its data/)
    assert.notInclude(silent!.advice, "empty")
    const emptied = leaderless("a#new", { name: "a", lastIndex: 0, waiting: "for a leader" })
    assert.match(report(list, "a", ...others, emptied).findings[1]!.message, /a runs without its former data/)
  })

  it("a fenced voter does not count for the majority", () => {
    const fenced = leaderless("b", { role: "Learner", fenced: Option.some("its log is damaged") })
    const found = report(three, leaderless("a", { contacts: contactsOf({ b: 0, c: 4000 }) }), fenced, "c")
    assert.deepStrictEqual(kinds(found), ["NoMajority b c", "Damaged b", "MemberSilent c"])
  })

  it("members of an older version report no times, and without a leader prove no loss", () => {
    const old = follower("a", { role: "Leader", peers: peersOf({ b: 0, c: 1 }) })
    assert.strictEqual(report(three, old).findings[1]!.message, "c has not answered.")
    assert.deepStrictEqual(kinds(report(three, leaderless("a", {}), "b", "c")), [
      "NoLeader b c",
      "NoStatus b",
      "NoStatus c"
    ])
  })

  it("a member that is being replaced needs no action", () => {
    const list = listOf({ a: "voter", b: "voter", c: "voter", "c#new": "learner" })
    assert.include(report(list, leader({ b: 0, c: 9000, "c#new": 0 })).findings[1]!.advice, "will take its place")
  })

  it("a member is behind by what it lacks and what it has not applied", () => {
    const peers = peersOf({ b: 0, c: 0 }, 100_000 - Limits.behindEntries + 1)
    const found = report(three, leader(undefined, { peers }), follower("b"), follower("c", { appliedIndex: 99_999 }))
    assert.deepStrictEqual(kinds(found), ["MemberBehind c"])
  })

  it("a member is behind if it has lacked one entry for 10 s, by its own report or by that of the leader", () => {
    const lagging = (millis: number): Fields => ({ lags: [{ id: "c", millis }] })
    assert.deepStrictEqual(kinds(report(three, leader(undefined, lagging(9999)))), [])
    assert.deepStrictEqual(kinds(report(three, leader(undefined, lagging(10_000)))), ["MemberBehind c"])
    const stalled = follower("c", { ...lagging(10_000), runnerMissingMillis: 10_000 })
    assert.deepStrictEqual(kinds(report(three, leader(), stalled)), ["MemberBehind c"], "it names only the cause")
  })

  it("a missing list and a member without a cluster are findings", () => {
    assert.deepStrictEqual(kinds(Findings.of({ error: "refused" }, new Map([["a", leader()]]))), ["NoMemberList"])
    assert.deepStrictEqual(kinds(report(listOf({}), leaderless("a", { waiting: "waiting for b" }))), [
      "MemberWaiting a"
    ])
  })
})

describe("what members report of themselves", () => {
  it("a member with data that lacks the URL of the continuous backup is a finding", () => {
    const on = { continuousBackup: { url: "s3://b" } }
    const withThird = (fields: Fields) => report(three, leader(undefined, on), follower("b", on), follower("c", fields))
    assert.isEmpty(withThird(on).findings)
    assert.isEmpty(withThird({ role: "Witness" }).findings)
    assert.deepStrictEqual(kinds(withThird({})), ["BackupUrlsDiffer"])
  })

  const day = 86_400_000
  const certificate = (leftMillis: number, endsSoon: boolean, use = "peer_ca"): Fields => ({
    certificates: [{ use, endsAt: "2030-01-02T03:04:05.000Z", leftMillis, endsSoon }]
  })
  const overdueMillis = 2 * day + Limits.backupLateMillis
  const table: ReadonlyArray<readonly [kind: string, fine: Fields, wrong: Fields, message: RegExp]> = [
    ["RunnerMissing a", { runnerMissingMillis: 9999 }, { runnerMissingMillis: 10_000 }, /no working runner for 10 s/],
    ["SlowDisk a", { slowestSyncMillis: 499 }, { slowestSyncMillis: 500 }, /took 500 ms/],
    ["DiskNearlyFull a", { diskFreeBytes: 2 ** 29 }, { diskFreeBytes: 2 ** 28 }, /256.0 MiB free/],
    ["DiskNearlyFull a", { diskFreeBytes: 2 ** 31 }, { diskFreeBytes: 2 ** 31, spaceBytes: 2 ** 32 }, /2.0 GiB free/],
    [
      "StoreNearlyFull",
      { spaceBytes: 79, spaceBytesMax: 100 },
      { spaceBytes: 80, spaceBytesMax: 100 },
      /80 % of 100 B/
    ],
    [
      "StoreFillsUp",
      { spaceBytes: 10, spaceBytesMax: 100, spaceFullMillis: 4 * day },
      { spaceBytes: 10, spaceBytesMax: 100, spaceFullMillis: 2 * day },
      /10 % of 100 B.* full in 2 days/
    ],
    ["StoreFull", { spaceBytes: 100, spaceBytesMax: 0 }, { spaceBytes: 100, spaceBytesMax: 100 }, /refuses writes/],
    ["CertificateEndsSoon a", certificate(day, false), certificate(12 * day, true), /CA file.* 12 days, on 2030-01-02/],
    ["CertificateEnded a", {}, certificate(0, true, "peer"), /has ended on 2030-01-02/],
    ["AuthorityEnded a", {}, certificate(0, true), /CA file.* has ended/],
    ["MemberRemoved a", {}, { fenced: Option.some("removed"), isRemoved: true }, /was removed/],
    ["LevelHeldBack b c", { level: 1, levelHeldBackBy: [] }, { level: 1, levelHeldBackBy: ["b", "c"] }, /b and c/],
    ["DataDiffers a b", { differing: [] }, { differing: ["a", "b"] }, /a and b differs/],
    ["AlarmRaised", {}, { alarms: [{ kind: "Corrupt", member: "0000000000000000" }] }, /Corrupt is raised/],
    ["Damaged a", {}, { fenced: Option.some("a bad row") }, /a bad row/],
    [
      "ContinuousBackupBehind a",
      { continuousBackup: { url: "s3://b", lagMillis: 60_000 } },
      { continuousBackup: { url: "s3://b", lagMillis: 60_001 } },
      /s3:..b is 60 s behind/
    ],
    [
      "ContinuousBackupBehind a",
      { continuousBackup: { url: "s3://b", lagMillis: 15_000, failure: "no answer" } },
      { continuousBackup: { url: "s3://b", lagMillis: 15_001, failure: "no answer" } },
      /15 s behind.* fails: no answer/
    ],
    [
      "BackupBaseFailing a",
      { continuousBackup: { url: "s3://b", lagMillis: 0 } },
      { continuousBackup: { url: "s3://b", lagMillis: 0, baseFailure: "too large" } },
      /gets no new base.*too large/
    ],
    [
      "BackupFailing a",
      { backups: { intervalMillis: day, failures: 0 } },
      { backups: { intervalMillis: day, failures: 3, ageMillis: day } },
      /last 3 backups of a failed. The last success was 24 h ago/
    ],
    [
      "BackupOverdue a",
      { backups: { intervalMillis: day, failures: 0, ageMillis: overdueMillis - 1 } },
      { backups: { intervalMillis: day, failures: 0, ageMillis: overdueMillis } },
      /2 days ago/
    ]
  ]
  for (const [kind, fine, wrong, message] of table) {
    it(`${kind} begins at its threshold: ${message.source}`, () => {
      assert.isEmpty(ofLeader(fine).findings)
      assert.deepStrictEqual(kinds(ofLeader(wrong)), [kind])
      assert.match(ofLeader(wrong).findings[0]!.message, message)
    })
  }

  it("a fact about the cluster appears once, and the worst finding comes first", () => {
    const full = { spaceBytes: 100, spaceBytesMax: 100 }
    const found = report(
      three,
      leader(undefined, { ...full, slowestSyncMillis: 900 }),
      follower("b", { ...full, version: "1.1.0" })
    )
    assert.deepStrictEqual(kinds(found), ["StoreFull", "SlowDisk a", "VersionsDiffer"])
  })
})
