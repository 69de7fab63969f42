/** `/metrics` of real processes. */
import * as ProcessCluster from "@dkv/fixtures/ProcessCluster"
import * as Driver from "@dkv/fixtures/ProcessDriver"
import { assert, it } from "@effect/vitest"
import { Effect, Option } from "effect"
import * as Fs from "node:fs"

const manual = Fs.readFileSync(new URL("../../../../docs/reference/metrics.md", import.meta.url), "utf8")
const listed = new Set([...manual.matchAll(/`((?:etcd|dkv|process|os|grpc_server)_\w+)/g)].map(([, name]) => name!))

/** Their own tests turn these parts on. */
const optional = /^dkv_(actors|workflows|schedules|gossip|backup|certificate|spans)_/

const textOf = (url: string, init?: RequestInit) => Effect.promise(() => fetch(url, init).then((reply) => reply.text()))

const scrape = (address: string) =>
  Effect.map(textOf(`http://${address}/metrics`), (text) => ({
    text,
    names: [...text.matchAll(/^# TYPE (\S+)/gm)].map(([, name]) => name!),
    /** Takes a name with its labels. */
    value: (series: string) => Number(text.split("\n").find((line) => line.startsWith(`${series} `))?.split(" ").at(-1))
  }))

it.live(
  "members show what the manual lists, count calls, and show a member that is lost",
  () =>
    Effect.gen(function*() {
      const cluster = yield* ProcessCluster.make({ members: 3 })
      const health = (yield* ProcessCluster.freePorts(3)).map((port) => `127.0.0.1:${port}`)
      for (const [at, seat] of cluster.seats.entries()) {
        yield* cluster.start(seat, [`--listen-health-address=${health[at]}`])
      }
      const leader = yield* Driver.leaderOf(cluster)
      const [follower, lost] = cluster.seats.filter((seat) => seat !== leader) as [
        ProcessCluster.Seat,
        ProcessCluster.Seat
      ]
      const client = yield* Driver.clientOf([follower])
      yield* Effect.forEach([1, 2, 3], (at) => client.put(`secret/${at}`, "secret"), { concurrency: "unbounded" })
      yield* client.members()
      const base = `http://${follower.clientAddress}`
      yield* textOf(`${base}/v1/kv/secret?revision=99`)
      const post = { method: "POST", headers: { "content-type": "application/json" } }
      yield* textOf(`${base}/dkv.v0.KVStore/Get`, { ...post, body: `{"key":"YQ=="}` })
      yield* textOf(`${base}/v1/leases`, { ...post, body: `{"ttl":"1h"}` })

      const { text, value } = yield* scrape(health[cluster.seats.indexOf(follower)]!)
      const calls = (protocol: string, kind: string, result = "ok") =>
        value(`dkv_calls_total{protocol="${protocol}",kind="${kind}",result="${result}"}`)
      assert.deepEqual(
        [
          calls("native", "keys.put"),
          calls("native", "members.list"),
          calls("rest", "keys.range", "FutureRevision"),
          calls("grpc", "keys.range"),
          calls("rest", "leases.grant"),
          calls("rest", "keys.transaction")
        ],
        [3, 1, 1, 1, 1, 0]
      )
      const get = `grpc_type="unary",grpc_service="dkv.v0.KVStore",grpc_method="Get"`
      assert.strictEqual(value(`grpc_server_started_total{${get}}`), 1)
      assert.strictEqual(value(`grpc_server_handled_total{${get},grpc_code="NotFound"}`), 1)
      const exact = [
        "etcd_server_has_leader",
        "etcd_server_is_leader",
        "etcd_mvcc_put_total",
        "etcd_server_proposals_pending"
      ]
      assert.deepEqual(exact.map(value), [1, 0, 3, 0])
      assert.isAbove(value("etcd_network_client_grpc_received_bytes_total"), 100)
      assert.notInclude(text, "secret")

      yield* textOf(`http://${leader.clientAddress}/dkv.v0.KVStore/Get`, { ...post, body: `{"key":"YQ=="}` })
      const atLeader = (what: string, holds: (found: Effect.Success<ReturnType<typeof scrape>>) => boolean) =>
        Driver.eventually(what, Effect.map(scrape(leader.clientAddress), Option.liftPredicate(holds)))
      const first = yield* atLeader(
        "the lease, and the first measurement of the disk",
        ({ value }) => value("dkv_leases") === 1 && value("dkv_disk_free_bytes") > 0
      )
      assert.strictEqual(first.value("etcd_debugging_lease_granted_total"), 1)
      assert.sameMembers(first.names, [...listed].filter((name) => !optional.test(name)))
      assert.isAbove(first.value(`dkv_write_stage_duration_seconds_count{stage="commit"}`), 0)
      assert.isAbove(first.value("etcd_disk_wal_fsync_duration_seconds_count"), 0)

      const { id } = yield* Driver.statusOf(lost)
      yield* atLeader(
        "a round trip",
        ({ value }) => value(`etcd_network_peer_round_trip_time_seconds_count{To="${id}"}`) > 0
      )
      yield* cluster.stop(lost, "SIGKILL")
      yield* client.put("after", "1")
      yield* atLeader(
        "the loss",
        ({ value }) =>
          value(`dkv_peer_active{member="${lost.name}"}`) === 0 &&
          value(`dkv_peer_lag_entries{member="${lost.name}"}`) > 0 &&
          value(`etcd_network_peer_sent_failures_total{To="${id}"}`) > 0
      )
      yield* client.leaveMember(lost.name)
      yield* atLeader("the end of its series", ({ text }) => !text.includes(id) && !text.includes(`"${lost.name}"`))
    }),
  120_000
)

it.live(
  "a write that waits for a frozen majority is logged with the stage that took the time",
  () =>
    Effect.gen(function*() {
      const cluster = yield* ProcessCluster.make({ members: 2, args: ["--election-timeout=5s"] })
      for (const seat of cluster.seats) yield* cluster.start(seat)
      const leader = yield* Driver.leaderOf(cluster)
      const other = Option.getOrThrow(cluster.seats.find((seat) => seat !== leader)!.running)
      const client = yield* Driver.clientOf([leader])
      yield* client.put("a", "1")
      const isLogged = () =>
        /a write took \d+ ms: for \d+ ms it waited for the disks of other members/.test(cluster.logTail(leader))
      const slowWrite = other.signal("SIGSTOP").pipe(
        Effect.andThen(
          Effect.all([client.put("a", "2"), Effect.delay(other.signal("SIGCONT"), 1000)], { concurrency: 2 })
        ),
        Effect.map(() => Option.liftPredicate(true, isLogged))
      )
      yield* Driver.eventually("the line in the log", slowWrite)
    }),
  120_000
)

it.live("a member that waits for its cluster shows that it has no leader", () =>
  Effect.gen(function*() {
    const cluster = yield* ProcessCluster.make({ members: 3 })
    yield* cluster.start(cluster.seats[0]!)
    const isUp = Effect.sandbox(Effect.asSome(scrape(cluster.seats[0]!.clientAddress)))
    assert.strictEqual((yield* Driver.eventually("the port", isUp)).value("etcd_server_has_leader"), 0)
  }), 120_000)
