/** dkv.v1 and dkv.v0 on real processes, with grpc-js, curl and h2load as clients. */
import { GrpcClient, GrpcHealth, Message } from "@dkv/http2"
import { V0, V1 } from "@dkv/protocol/grpc"
import { need } from "@dkv/testing/Programs"
import { assert, describe, expect, it } from "@effect/vitest"
import * as GrpcJs from "@grpc/grpc-js"
import { Effect, Option, Result } from "effect"
import * as Fs from "node:fs"
import { fileURLToPath } from "node:url"
import * as ProcessCluster from "@dkv/fixtures/ProcessCluster"
import * as Driver from "@dkv/fixtures/ProcessDriver"
import { run, webOf } from "@dkv/testing/Web"

const dkvctl = fileURLToPath(new URL("../../../../apps/ctl/bin/dkvctl.mjs", import.meta.url))
const { delete: remove, get, set } = V1.DkvAPI.method
const { getServers, joinServer, leaveServer } = V1.MembershipAPI.method

/** Returns the answer, or the name of the error. */
const call = (
  seat: ProcessCluster.Seat,
  method: Message.Described<any, any>,
  request: object,
  metadata = {},
  millis = 60_000
) =>
  Effect.callback<any>((resume) => {
    const { tls } = seat
    const credentials = tls === undefined
      ? GrpcJs.credentials.createInsecure()
      : GrpcJs.credentials.createSsl(
        Fs.readFileSync(tls.caFile!),
        Fs.readFileSync(tls.keyFile!),
        Fs.readFileSync(tls.certFile!)
      )
    const client = new GrpcJs.Client(seat.clientAddress, credentials, { "grpc.enable_http_proxy": 0 })
    client.makeUnaryRequest(
      Message.pathOf(method),
      (message) => Buffer.from(Message.encode(method.input, message)),
      (bytes) => Result.getOrThrow(Message.decode(method.output, bytes)),
      request,
      GrpcJs.Metadata.fromHttp2Headers(metadata),
      { deadline: Date.now() + millis },
      (error, answer) => {
        client.close()
        resume(Effect.succeed(error === null ? answer : GrpcJs.status[error.code]))
      }
    )
  })

const until = (what: string, check: Effect.Effect<any>, holds = (answer: any) => typeof answer === "object") =>
  Driver.eventually(what, Effect.map(check, Option.liftPredicate(holds)))

const three = Effect.gen(function*() {
  const cluster = yield* ProcessCluster.make({ members: 3 })
  for (const seat of cluster.seats) yield* cluster.start(seat)
  const leader = yield* Driver.leaderOf(cluster)
  const [follower, other] = cluster.seats.filter((seat) => seat !== leader) as [
    ProcessCluster.Seat,
    ProcessCluster.Seat
  ]
  return { cluster, leader, follower, other }
})

describe("three members", () => {
  it.live("each serves every call, and confirms no write without a majority", () =>
    Effect.gen(function*() {
      const { cluster, follower, leader, other } = yield* three
      for (const [writer, reader] of [[follower, other], [leader, follower], [other, leader]] as const) {
        yield* call(writer, set, { key: "k", value: writer.name })
        assert.strictEqual((yield* call(reader, get, { key: "k" })).value, writer.name)
        yield* call(writer, remove, { key: "k" })
        assert.strictEqual(yield* call(reader, get, { key: "k" }), "NOT_FOUND")
      }
      const pair = { key: Buffer.from("bytes"), value: Buffer.of(255, 0) }
      assert.strictEqual((yield* call(follower, V0.KVStore.method.put, pair)).message, "success")
      assert.deepStrictEqual([...(yield* call(other, V0.KVStore.method.get, pair)).value], [255, 0])
      assert.strictEqual(yield* call(other, get, { key: "bytes" }), "FAILED_PRECONDITION")
      assert.strictEqual(yield* call(other, set, { value: "v" }), "INVALID_ARGUMENT")
      expect((yield* call(follower, getServers, {})).servers).toMatchObject(cluster.seats.map((seat) => (
        { id: seat.name, raftAddress: seat.peerAddress, rpcAddress: seat.clientAddress, isLeader: seat === leader }
      )))
      const web = yield* webOf(follower.clientAddress)
      const node = ({ clientAddress, name }: ProcessCluster.Seat) => ({ id: name, addr: clientAddress })
      const followers = { [follower.name]: node(follower), [other.name]: node(other) }
      const status = { nodeId: follower.name, cluster: { leader: node(leader), followers } }
      assert.deepStrictEqual(yield* Effect.promise(() => web.ok("GET /v0/cluster/status")), status)
      expect(yield* call(follower, V0.ClusterService.method.status, {})).toMatchObject(status)

      const ofLeader = yield* webOf(leader.clientAddress, "2")
      const next = yield* Effect.promise(() => ofLeader.watch("key=none"))
      yield* Effect.promise(async () => {
        for (const id of [1, 2]) await ofLeader.ok("POST /v1/leases", { id, ttl: "1h" })
        await ofLeader.ok("POST /v1/locks/held", { lease: 1 })
      })
      const tryOnce = (name: string) =>
        Effect.promise(() => ofLeader.status(`POST /v1/locks/${name}`, { lease: 2, tryOnce: true }))
      for (const seat of [follower, other]) yield* cluster.stop(seat, "SIGKILL")
      // This client times out, and then closes its connection while the put is in the log.
      assert.strictEqual(yield* call(leader, V0.KVStore.method.put, pair, {}, 100), "DEADLINE_EXCEEDED")
      yield* until(
        "no leader",
        call(leader, getServers, {}),
        ({ servers }) => servers.every(({ isLeader }: any) => !isLeader)
      )
      const alone = yield* Effect.all([
        call(leader, V0.KVStore.method.put, pair),
        call(leader, get, { key: "k" }),
        call(leader, get, { key: "k" }, { "dkv-consistency": "stale" }),
        call(leader, GrpcHealth.Health.method.check, {}),
        tryOnce("held"),
        tryOnce("free")
      ], { concurrency: "unbounded" })
      expect(alone).toMatchObject(["UNAVAILABLE", "UNAVAILABLE", "NOT_FOUND", { status: 2 }, 503, 503])
      expect(yield* Effect.promise(() => next().then(next))).toMatchObject({ event: "ended", code: "unavailable" })
      yield* cluster.start(other)
      yield* until("a put succeeds", call(leader, V0.KVStore.method.put, pair))
    }))

  it.live("a follower adds, moves and removes a member", () =>
    Effect.gen(function*() {
      const { cluster, follower, other } = yield* three
      const [added, elsewhere] = [yield* cluster.addSeat, yield* cluster.addSeat]
      const addresses = Effect.map(
        call(follower, getServers, {}),
        ({ servers }) => servers.slice(3).map(({ raftAddress }: any) => raftAddress)
      )
      yield* cluster.start(added)
      const web = yield* webOf(added.clientAddress)
      yield* until("it waits", call(added, GrpcHealth.Health.method.check, {}))
      assert.strictEqual(yield* Effect.promise(() => web.status("GET /key/k")), 503)
      const join = ({ name, peerAddress }: ProcessCluster.Seat) =>
        call(follower, joinServer, { id: name, address: peerAddress })
      yield* until("it joins", join(added))
      assert.isObject(yield* join(added))
      assert.strictEqual(yield* join({ ...other, name: "another" }), "ALREADY_EXISTS")
      assert.deepStrictEqual(yield* addresses, [added.peerAddress])
      yield* until("it serves", call(added, set, { key: "k" }))
      const next = yield* Effect.promise(() => web.watch("key=none"))
      yield* cluster.stop(added, "SIGTERM")
      expect(yield* Effect.promise(async () => [await next(), await next()])).toMatchObject([
        { event: "progress" },
        undefined
      ])
      const moved = { ...added, peerAddress: elsewhere.peerAddress }
      yield* cluster.start(moved)
      yield* until("it moves", join(moved))
      assert.deepStrictEqual(yield* addresses, [moved.peerAddress])
      yield* until("it leaves", call(follower, leaveServer, { id: added.name }))
      assert.deepStrictEqual(yield* addresses, [])
    }))
})

it.live("grpc-js, curl and h2load work on one port, with TLS and without", (test) =>
  Effect.gen(function*() {
    need(test, "curl", "h2load")
    const cluster = yield* ProcessCluster.make({ members: 1 })
    const [seat, certs] = [cluster.seats[0]!, `${cluster.directory}/certs`]
    yield* Effect.promise(() =>
      run(process.execPath, dkvctl, "cert", "create", `--dir=${certs}`, `${seat.name}=127.0.0.1`)
    )
    yield* cluster.start(seat, [`--certs-dir=${certs}/${seat.name}`, "--client-tls=accept", "--client-cert=optional"])
    yield* Driver.leaderOf(cluster)
    const tls = {
      caFile: `${certs}/root/ca.pem`,
      certFile: `${certs}/root/client.pem`,
      keyFile: `${certs}/root/client.key`
    }
    const web = yield* webOf(seat.clientAddress)
    const curl = (...args: Array<string>) =>
      run("curl", "-sS", "--cacert", tls.caFile, "--cert", tls.certFile, "--key", tls.keyFile, ...args)
    yield* Effect.promise(async () => {
      const message = Message.encode(set.input, { key: "k", value: "v" })
      Fs.writeFileSync(`${certs}/body`, Buffer.of(0, 0, 0, 0, message.length, ...message))
      for (const scheme of ["http", "https"]) {
        const url = `${scheme}://${seat.clientAddress}/dkv.v1.DkvAPI/Set`
        assert.include(
          await run(
            "h2load",
            "-n2000",
            "-c4",
            "-m50",
            "-d",
            `${certs}/body`,
            "-H",
            "content-type: application/grpc",
            url
          ),
          "2000 succeeded"
        )
      }
      // h2load does not look at the status of gRPC.
      assert.strictEqual((await web.ok("GET /v1/kv/k")).version, 4000)
      // Without TLS, `--http2` only asks for an upgrade, which RFC 9113 has dropped.
      const ways = [
        ["https", "--http2", "2"],
        ["https", "--http1.1", "1.1"],
        ["http", "--http2-prior-knowledge", "2"],
        ["http", "--http2", "1.1"]
      ] as const
      for (const [scheme, flag, version] of ways) {
        const url = `${scheme}://${seat.clientAddress}/dkv.v1.DkvAPI/Get`
        assert.strictEqual(
          await curl(flag, "-w", " %{http_version}", "-H", "content-type: application/json", "-d", `{"key":"k"}`, url),
          `{"value":"v"} ${version}`
        )
      }
      Fs.writeFileSync(`${certs}/large`, Buffer.alloc(5e6))
      const early = await curl("--data-binary", `@${certs}/large`, `https://${seat.clientAddress}/dkv.v1.DkvAPI/Set`)
      assert.include(early, "set the content type")
      await web.ok("POST /v1/users", { name: "root", password: "" })
      await web.ok("PUT /v1/users/root/roles/root")
      await curl("-XPATCH", "-d", `{"enabled":true}`, `https://${seat.clientAddress}/v1/access`)
      await curl("-o", `${certs}/backup`, `https://${seat.clientAddress}/v1/backup`)
      await run(process.execPath, dkvctl, "backup", "verify", `${certs}/backup`)
    })
    assert.strictEqual((yield* call({ ...seat, tls }, get, { key: "k" })).value, "v")
    const stranger = yield* GrpcClient.make({
      host: "127.0.0.1",
      port: Number(seat.clientAddress.split(":")[1]),
      tls: { ca: Fs.readFileSync(tls.caFile) }
    })
    assert.strictEqual((yield* Effect.flip(stranger.unary(get, { key: "k" }))).code, "Unauthenticated")

    yield* cluster.stop(seat, "SIGTERM")
    yield* cluster.start(seat, [`--certs-dir=${certs}/${seat.name}`])
    yield* until("plain calls are refused", call(seat, get, { key: "k" }), (answer) => answer === "PERMISSION_DENIED")
    const withoutCertificate = () => run("curl", "-sS", "--cacert", tls.caFile, `https://${seat.clientAddress}/key/k`)
    assert.include(yield* Effect.promise(withoutCertificate), "only clients with a certificate")
  }))
