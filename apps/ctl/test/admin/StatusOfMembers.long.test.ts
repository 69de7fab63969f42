import * as ProcessCluster from "@dkv/fixtures/ProcessCluster"
import { assert, it } from "@effect/vitest"
import { Effect, Option } from "effect"
import { dkvctl } from "../Programs.ts"
import { statusWith } from "./RealStatus.ts"

it.live("with one endpoint, status names a frozen member, and then a lost majority", () =>
  Effect.gen(function*() {
    const cluster = yield* ProcessCluster.make({ members: 3 })
    const { directory, seats } = cluster
    const [first, second, third] = [seats[0]!, seats[1]!, seats[2]!]
    yield* Effect.forEach(seats, (seat) => cluster.start(seat))
    const at = [`--endpoint=${first.clientAddress}`]
    assert.strictEqual((yield* dkvctl(directory, [...at, "--timeout=2m", "set", "k", "a-value-to-keep"])).exitCode, 0)
    const healthy = yield* statusWith(directory, at, [])
    assert.sameMembers(healthy.members.map(({ role }) => role), ["Leader", "Follower", "Follower"])

    yield* Option.getOrThrow(third.running).signal("SIGSTOP")
    // If it was the leader, the others first have to elect one.
    const frozen = yield* Effect.repeat(statusWith(directory, at, ["MajorityAtRisk dkv-2", "MemberSilent dkv-2"]), {
      until: ({ exitCode }) => exitCode === 0,
      times: 10
    })
    assert.strictEqual(frozen.exitCode, 0)
    assert.isNumber(frozen.members.find(({ name }) => name === "dkv-2")!.silentMillis)
    assert.strictEqual((yield* dkvctl(directory, [...at, "status", "--check"])).exitCode, 1)
    assert.include(String((yield* dkvctl(directory, [...at, "status", "-w", "table"])).output), "2 of 3")

    yield* cluster.stop(second, "SIGKILL")
    yield* statusWith(directory, at, ["NoMajority dkv-1 dkv-2", "MemberSilent dkv-1", "MemberSilent dkv-2"])
    const listed = yield* dkvctl(directory, [...at, "member-list", "--stale", "-w", "json"])
    assert.lengthOf(JSON.parse(String(listed.output)).members, 3)
    const saved = yield* dkvctl(directory, [...at, "backup", "save", "--stale", "saved"])
    assert.strictEqual(saved.exitCode, 0, saved.error)
    assert.strictEqual((yield* dkvctl(directory, [...at, "backup", "save", "confirmed"])).exitCode, 1)
    const response = yield* Effect.promise(() => fetch(`http://${first.clientAddress}/v1/backup?stale=true`))
    assert.include(yield* Effect.promise(() => response.text()), "a-value-to-keep")
  }), 300_000)

it.live("member-list --stale fails at a member that waits for its cluster", () =>
  Effect.gen(function*() {
    const { directory, seats: [first], start } = yield* ProcessCluster.make({ members: 3 })
    yield* start(first!)
    const listed = yield* dkvctl(directory, [
      `--endpoint=${first!.clientAddress}`,
      "--timeout=2m",
      "member-list",
      "--stale"
    ])
    assert.deepStrictEqual([listed.exitCode, /has no list of members/.test(listed.error)], [1, true])
  }), 300_000)
