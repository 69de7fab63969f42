/** The commands for counters, many keys, alarms, hashes and erasure. */
import { Admin } from "@dkv/protocol"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { ClusterError } from "../../src/cluster/Cluster.ts"
import { FakeCluster, statusView, type } from "../FakeCluster.ts"
import { dkvctl, member } from "../Programs.ts"

const onMember = Effect.map(member, ({ cwd, endpoint }) => (line: string, input = "") =>
  Effect.map(
    dkvctl(cwd, [`--endpoint=${endpoint}`, "--timeout=1m", ...line.split(" ")], Buffer.from(input)),
    ({ error, exitCode, output }) => `${exitCode}: ${output}${error}`
  ))

it.live("counters and keys keep a wide lease, which JSON shows as a string", () =>
  Effect.gen(function*() {
    const run = yield* onMember
    yield* run("lease grant 1h --id=-5")
    assert.strictEqual(yield* run("increment n 4 --lease=-5"), "0: 4\n")
    assert.match(yield* run("set none --keep-value"), /^3: /)
    assert.strictEqual(yield* run("set n 7 --keep-lease"), "0: OK\n")
    assert.strictEqual(yield* run("txn", "\nincrement n -2\nget --revision=2 n\n"), "0: SUCCESS\n5\nn\t4\n")
    assert.match(
      yield* run("txn -w json", "\nput --keep-value --keep-lease n\nget n\n"),
      /^0: .*"value":"5".*"wideLease":"-5"/
    )
    assert.match(yield* run("get-many none n -w json"), /^3: .*"wideLease":"-5".*\ndkvctl: there is no key none\n$/)
    assert.match(yield* run("export"), /"key":"n","value":"5"/)
  }), 300_000)

it.live("an alarm names the command that disarms it", () =>
  Effect.gen(function*() {
    const run = yield* onMember
    assert.match(yield* run("alarm raise Corrupt --member dkv-0"), /^0: Corrupt\t[0-9a-f]{16}\traised\n$/)
    assert.match(yield* run("set a 1"), /^1: .*run dkvctl alarm disarm Corrupt/)
    assert.match(yield* run("status --check"), /^1: .*Corrupt is raised for dkv-0.*dkvctl alarm disarm Corrupt/s)
    assert.match(yield* run("hash"), /^0: dkv-0\t[0-9a-f]{32}\nall members agree at revision 1\n$/)
    assert.strictEqual(yield* run("alarm disarm NoSpace"), "0: ")
    assert.match(yield* run("alarm disarm Corrupt"), /^0: Corrupt/)
    assert.strictEqual(yield* run("alarm list"), "0: ")
  }), 300_000)

it.effect("only a transaction that does not write may be stale", () =>
  Effect.gen(function*() {
    const cluster = new FakeCluster()
    const run = (input: string) => type(cluster, ["txn", "--stale"], { input: Buffer.from(input) })
    assert.strictEqual((yield* run("\nget a\n\nput a 1")).exitCode, 2)
    assert.isEmpty(cluster.calls)
    assert.strictEqual((yield* run("\nget a")).exitCode, 0)
    assert.strictEqual(cluster.transactionConsistency, "stale")
  }))

it.effect("hash fails if a member differs, or has not answered", () =>
  Effect.gen(function*() {
    const cluster = new FakeCluster()
    const run = Effect.map(
      Effect.suspend(() => type(cluster, ["hash"])),
      ({ error, exitCode }) => `${exitCode}: ${error}`
    )
    cluster.hashes.set("localhost:3000", { name: "dkv-0", hash: "aa" })
    assert.match(yield* run, /^1: .*there is no hash from dkv-1/)
    cluster.hashes.set("localhost:3001", { name: "dkv-0", hash: "aa" })
    assert.match(yield* run, /^1: .*there is no hash from dkv-1/)
    cluster.hashes.set("localhost:3001", { name: "dkv-1", hash: "bb" })
    assert.match(yield* run, /^1: .*the members differ at revision 1/)
    cluster.hashes.set("localhost:3001", { name: "dkv-1", hash: "aa" })
    assert.strictEqual(yield* run, "0: ")
  }))

it.effect("erase begins with the leader, and succeeds only if all are done under that leader", () =>
  Effect.gen(function*() {
    const run = Effect.fnUntraced(function*(names: ReadonlyArray<string | undefined>, terms = [7, 7, 7, 7]) {
      const { service, settings } = new FakeCluster()
      const asked: Array<string> = []
      const faked: typeof service = {
        ...service,
        status: () => Effect.sync(() => new Admin.StatusView({ ...statusView, term: terms.shift() ?? 7 })),
        erase: (endpoint) => {
          const name = names[Number(endpoint.at(-1))]
          return Effect.andThen(
            Effect.sync(() => asked.push(endpoint.slice(-1))),
            name === undefined ? new ClusterError({ reason: "Failed", message: "no answer" }) : Effect.succeed(name)
          )
        }
      }
      const { error, exitCode } = yield* type({ service: faked, settings }, ["erase"])
      return `${asked.join("")} ${exitCode}: ${error}`
    })
    assert.strictEqual(yield* run(["dkv-0", "dkv-1"]), "01 0: ")
    assert.match(yield* run([undefined, "dkv-1"]), /^0 1: .*the leader dkv-0 is not done/)
    assert.match(yield* run(["dkv-0", undefined]), /^01 1: .*dkv-1 may still have the data/)
    assert.match(yield* run(["dkv-0", "dkv-0"]), /^01 1: .*dkv-1 may still have the data/)
    assert.match(yield* run(["dkv-0", "dkv-1"], [7, 7, 7, 8]), /^01 1: .*the leader has changed/)
  }))
