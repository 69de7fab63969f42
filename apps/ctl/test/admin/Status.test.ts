/** How `status` finds the members, and where it prints them. `Findings` of `@dkv/protocol` has its own tests. */
import { Admin } from "@dkv/protocol"
import { assert, it } from "@effect/vitest"
import { Effect, Option } from "effect"
import { ClusterError } from "../../src/cluster/Cluster.ts"
import { FakeCluster, memberView, statusView, type } from "../FakeCluster.ts"

type Answer = Effect.Effect<Admin.StatusView, ClusterError>

const members = [0, 1, 2].map((index) => memberView(index, index === 0))

/** `dkv-0` leads, and `silent` has not answered it for five minutes. */
const statusOf = (index: number, silent?: number, fields: Partial<Admin.StatusView> = {}): Answer => {
  const { id, name } = members[index]!
  const others = index === 0 ? members.slice(1) : []
  const isSilent = (member: Admin.MemberView): boolean => members.indexOf(member) === silent
  return Effect.succeed(
    new Admin.StatusView({
      ...statusView,
      id,
      name,
      role: index === 0 ? "Leader" : "Follower",
      peers: others.map((each) =>
        new Admin.PeerView({ id: each.id, name: each.name, matchIndex: 40, active: !isSilent(each) })
      ),
      contacts: others.map((each) => ({ id: each.id, ...isSilent(each) && { silentMillis: 300_000 } })),
      ...fields
    })
  )
}

/** Nothing listens at other endpoints. */
const clusterOf = (
  answers: Readonly<Record<string, Answer>>,
  listAt: (endpoint: string | undefined) => ReadonlyArray<Admin.MemberView> = () => members
): Parameters<typeof type>[0] => {
  const { service, settings } = new FakeCluster()
  return {
    settings,
    service: {
      ...service,
      status: (endpoint) =>
        answers[endpoint] ?? Effect.fail(new ClusterError({ reason: "Failed", message: "nothing listens" })),
      staleMembers: (at) =>
        Effect.succeed(
          new Admin.MemberListView({ members: listAt(at?.endpoint), leader: Option.none(), isJoint: false })
        )
    }
  }
}

const oneDead = () => clusterOf({ "localhost:3000": statusOf(0, 2), "localhost:3001": statusOf(1) })

it.effect("a dead member that was not given changes neither the output nor the exit code, except with --check", () =>
  Effect.gen(function*() {
    const ran = yield* type(oneDead(), ["status"])
    assert.strictEqual(ran.exitCode, 0)
    assert.match(ran.text, /^localhost:3000\tdkv-0\tleader\tterm 7\t[^\n]*\n$/)
    assert.match(
      ran.error,
      /^localhost:3001\tdkv-1\tfollower.*behind 2.*\nlocalhost:3002\tdkv-2\tno answer for 5 min\n/
    )
    assert.include(ran.error, "warning: One more loss would cost the cluster its majority")
    assert.strictEqual((yield* type(oneDead(), ["status", "--check"])).exitCode, 1)
  }))

it.effect("the JSON array has the given endpoints, and its first element has the other members and the findings", () =>
  Effect.gen(function*() {
    const ran = yield* type(oneDead(), ["status", "-w", "json", "--endpoint=localhost:3002,localhost:3001"])
    const [dead, second, ...more] = JSON.parse(ran.text)
    assert.deepInclude(dead, { error: "nothing listens", name: "dkv-2", presence: "silent", silentMillis: 300_000 })
    assert.deepInclude(second, { name: "dkv-1", presence: "active", behindEntries: 2 })
    assert.deepStrictEqual([more, dead.others.length, dead.others[0].name], [[], 1, "dkv-0"])
    assert.deepInclude(dead.findings[0], { kind: "MajorityAtRisk", severity: "warning", members: ["dkv-2"] })
    assert.deepStrictEqual([ran.exitCode, ran.error], [1, ""])
  }))

it.effect("the table has all members, and the findings below it", () =>
  Effect.gen(function*() {
    const ran = yield* type(oneDead(), ["status", "-w", "table"])
    assert.match(ran.text, /dkv-0.*\n.*dkv-1.*\n.*dkv-2 .* no answer for 5 min .*\n\+-.*\nwarning: One more loss/)
    assert.strictEqual(ran.error, "")
  }))

it.effect("members without a usable client address pass --check while they answer the leader", () =>
  Effect.gen(function*() {
    const at = (index: number, clientAddress: string) => new Admin.MemberView({ ...members[index]!, clientAddress })
    const cluster = clusterOf(
      { "localhost:3000": statusOf(0) },
      () => [members[0]!, at(1, "localhost:3000"), at(2, "")]
    )
    const ran = yield* type(cluster, ["status", "--check"])
    assert.strictEqual(ran.exitCode, 0)
    assert.match(ran.error, /note: dkv-1 takes part .*another member answers at localhost:3000: dkv-0/)
    assert.match(ran.error, /note: dkv-2 takes part .*no client address/)
  }))

it.effect("an advertised address that hangs is not waited for once its member has answered at a given endpoint", () =>
  Effect.gen(function*() {
    const later = (answer: Answer) => Effect.andThen(Effect.repeat(Effect.yieldNow, { times: 20 }), answer)
    const cluster = clusterOf({
      ...Object.fromEntries(members.map(({ clientAddress }) => [clientAddress, Effect.never])),
      "a:1": statusOf(0),
      "b:1": later(statusOf(1)),
      "c:1": later(statusOf(2))
    })
    const ran = yield* type(cluster, ["status", "--check", "--endpoint=a:1,b:1,c:1"])
    assert.deepStrictEqual([ran.exitCode, ran.error], [0, ""])
  }))

it.effect("the list of the leader counts if that of the given member is old", () =>
  Effect.gen(function*() {
    const cluster = clusterOf(
      {
        "localhost:3000": statusOf(0),
        "localhost:3001": statusOf(1, undefined, { commitIndex: 41 }),
        "localhost:3002": statusOf(2)
      },
      (endpoint) => endpoint === "localhost:3001" ? members.slice(0, 2) : members
    )
    assert.include((yield* type(cluster, ["status", "--endpoint=localhost:3001"])).error, "dkv-2\tfollower")
  }))
