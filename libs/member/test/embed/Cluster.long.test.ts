import { Client, Store } from "@dkv/client"
import { Cluster, NodeRestore } from "@dkv/member/node"
import { NodeFileSystem, NodeSocket, NodeSocketServer } from "@effect/platform-node"
import { assert, describe, it } from "@effect/vitest"
import { Cause, Deferred, Effect, Logger, Option, Queue, Stream } from "effect"
import type { Scope } from "effect"
import { NetAddress } from "effect/net"
import { SocketServer } from "effect/socket"
import * as Fs from "node:fs"
import { duplexPair } from "node:stream"
import type { Duplex } from "node:stream"
import * as Tls from "node:tls"
import { certified, eventually, fast, freeAddress, quiet, temporary } from "../Durable.ts"

interface Network {
  readonly listen: Effect.Effect<Pick<Cluster.Options, "address" | "listener">, never, Scope.Scope>
  readonly dial: Store.Dial
}

const pipes = Effect.sync((): Network => {
  const running = new Map<string, Queue.Queue<Duplex>>()
  let count = 0
  const socketOf = (pipe: Duplex) =>
    NodeSocket.fromDuplex(Effect.acquireRelease(Effect.succeed(pipe), () => Effect.sync(() => pipe.destroy())))
  return {
    listen: Effect.map(Queue.unbounded<Duplex>(), (arrivals) => {
      const address = `pipe-${++count}`
      const run: Cluster.Options["listener"]["run"] = (handler) =>
        Effect.sync(() => running.set(address, arrivals)).pipe(
          Effect.andThen(Effect.forever(
            Effect.flatMap(Queue.take(arrivals), (pipe) => Effect.forkChild(Effect.flatMap(socketOf(pipe), handler)))
          )),
          Effect.ensuring(Effect.sync(() => running.delete(address)))
        )
      return { address, listener: { address: NetAddress.unixPathAddress(address), run } }
    }),
    dial: (address) => {
      const arrivals = running.get(address)
      if (arrivals === undefined) return Effect.fail(new Cause.NoSuchElementError(`nothing listens at ${address}`))
      const [near, far] = duplexPair()
      near.once("close", () => far.destroy())
      far.once("close", () => near.destroy())
      return Effect.as(Queue.offer(arrivals, far), near)
    }
  }
})

const tls = Effect.map(Effect.flatMap(temporary, (path) => certified(path, "all")), (files): Network => {
  const [cert, key, ca] = [files.certFile, files.keyFile, files.trustedCaFile].map((path) => Fs.readFileSync(path))
  const at = (address: string) => ({
    host: "127.0.0.1",
    port: Number(address.split(":")[1]),
    noDelay: true,
    cert,
    key,
    ca
  })
  return {
    listen: Effect.flatMap(
      freeAddress,
      (address) =>
        Effect.map(Effect.orDie(NodeSocketServer.makeTls({ ...at(address), requestCert: true })), (listener) => ({
          address,
          listener
        }))
    ),
    dial: (address) => Effect.sync(() => Tls.connect(at(address)))
  }
})

const placeIn = Effect.fnUntraced(
  function*({ dial, listen }: Network): Effect.fn.Return<Cluster.Options, never, Scope.Scope> {
    return { ...fast, ...yield* listen, dial, home: `${yield* temporary}/home` }
  }
)

const read = (store: Store.Store["Service"], key: string) =>
  Effect.map(store.get(key), ({ value }) => Client.text(value))

const voters = ({ client }: Cluster.Cluster, count: number) =>
  eventually(
    client.members(),
    ({ members }) => members.length === count && members.every(({ role }) => role === "voter")
  )

/** The leader refuses a removal until the other voters have answered it. An earlier attempt may have taken effect. */
const remove = ({ client }: Cluster.Cluster, name: string) =>
  eventually(Effect.catchIf(client.leaveMember(name), ({ detail }) => detail === "NotFound", () => Effect.void))

describe("Cluster", () => {
  it.live("a founder that has lost its data founds no second cluster while the first one dials it", () =>
    Effect.gen(function*() {
      const network = yield* pipes
      const place = yield* placeIn(network)
      const founder = yield* Cluster.make(place)
      for (const _ of [1, 2]) yield* Cluster.make({ ...yield* placeIn(network), peer: founder.address })
      yield* Effect.andThen(voters(founder, 3), founder.shutdown)
      const error = yield* Effect.flip(Cluster.make({ ...place, home: `${place.home}-empty`, joinTimeout: 100 }))
      assert.include(error.message, "begins no second cluster")
    }).pipe(quiet))

  for (const [name, making] of [["pipes in memory", pipes], ["TLS", tls]] as const) {
    it.live(`over ${name}, three members join, serve clients, restart and leave`, () =>
      Effect.gen(function*() {
        const network = yield* making
        const places = yield* Effect.all([placeIn(network), placeIn(network), placeIn(network)])
        const a = yield* Cluster.make(places[0])
        yield* a.store.put("/alone", "1")
        const b = yield* Cluster.make({ ...places[1], peer: a.address })
        const c = yield* Cluster.make({ ...places[2], peer: b.address })
        yield* voters(a, 3)
        for (const { address } of [a, b, c]) {
          const remote = yield* Store.makeRemote({ endpoints: [address], dial: network.dial })
          assert.strictEqual(yield* read(remote, "/alone"), "1")
          yield* remote.put("/last", address)
          yield* remote.close
        }
        yield* c.shutdown
        yield* b.store.put("/meanwhile", "2")
        const back = yield* Cluster.make(places[2])
        yield* eventually(back.client.getString("meanwhile", { consistency: "stale" }), Option.contains("2"))
        yield* remove(back, a.address)
        assert.deepStrictEqual((yield* Stream.runCollect(a.errors)).map(({ reason }) => reason), ["Removed"])
        yield* voters(b, 2)
        assert.strictEqual(yield* read(b.store, "/last"), c.address)
      }).pipe(quiet))
  }

  it.live("the result has store, address, home, errors and a notice of shutdown, and the logger gets the log", () =>
    Effect.gen(function*() {
      const place = yield* placeIn(yield* pipes)
      const lines: Array<unknown> = []
      const cluster = yield* Cluster.make({
        ...place,
        peer: "",
        logger: Logger.make(({ message }) => lines.push(message))
      })
      assert.deepStrictEqual([cluster.address, cluster.home], [place.address, place.home])
      const notice = yield* Effect.forkChild(cluster.awaitShutdown)
      yield* cluster.store.put("/k", "v")
      assert.isUndefined(notice.pollUnsafe())
      assert.match(lines.join(), /runs in cluster/)
      yield* Effect.all([cluster.shutdown, cluster.shutdown, cluster.awaitShutdown], { concurrency: 3 })
      assert.isEmpty(yield* Stream.runCollect(cluster.errors))
      assert.strictEqual((yield* Effect.flip(cluster.store.get("/k"))).reason, "NotReachable")

      const broken = yield* Deferred.make<never, SocketServer.SocketServerError>()
      const again = yield* Cluster.make({
        ...place,
        listener: { ...place.listener, run: () => Deferred.await(broken) }
      })
      const reason = new SocketServer.SocketServerUnknownError({ cause: "broken" })
      yield* Deferred.fail(broken, new SocketServer.SocketServerError({ reason }))
      yield* again.awaitShutdown
      assert.match((yield* Stream.runCollect(again.errors)).join(), /the listener of pipe-1 has failed/)
    }).pipe(quiet))

  it.live("a failed join has a reason, and frees home and listener", () =>
    Effect.gen(function*() {
      const place = yield* placeIn(yield* pipes)
      const failure = Effect.flip(Cluster.make({ ...place, peer: "absent", joinTimeout: 100 }))
      yield* eventually(failure, ({ message }) => message.includes("nothing listens at absent"))
      yield* (yield* Cluster.make(place)).store.put("/k", "v")
    }).pipe(quiet))

  it.live("a home that once started alone does not report a join", () =>
    Effect.gen(function*() {
      const network = yield* pipes
      const { address } = yield* Cluster.make(yield* placeIn(network))
      const place = yield* placeIn(network)
      yield* Effect.scoped(Cluster.make(place))
      for (const peer of [address, "absent"]) {
        assert.match((yield* Effect.flip(Cluster.make({ ...place, peer }))).message, /has no member there/)
      }
    }).pipe(quiet))

  it.live("a member restarts although its peer is gone, but after its removal only if it is added again", () =>
    Effect.gen(function*() {
      const network = yield* pipes
      const a = yield* Cluster.make(yield* placeIn(network))
      const place = { ...yield* placeIn(network), peer: a.address }
      yield* Effect.scoped(Cluster.make(place))
      const b = yield* Cluster.make({ ...place, peer: "absent" })
      yield* voters(a, 2)
      yield* remove(a, b.address)
      yield* b.awaitShutdown
      assert.match((yield* Effect.flip(Cluster.make({ ...place, joinTimeout: 100 }))).message, /was removed/)
      yield* Effect.forkChild(eventually(a.client.joinMember({ name: b.address, peerAddress: b.address })))
      yield* eventually((yield* Cluster.make(place)).store.put("k", "v"))
    }).pipe(quiet))

  it.live("a client of the listener needs a login once authorization is on", () =>
    Effect.gen(function*() {
      const place = yield* placeIn(yield* pipes)
      const { client, store } = yield* Cluster.make(place)
      yield* client.changeAccess({ _tag: "AddUser", user: "root", password: "secret" })
      yield* client.changeAccess({ _tag: "GrantRole", user: "root", role: "root" })
      yield* client.changeAccess({ _tag: "Enable" })
      yield* store.put("/k", "v")
      const options = { endpoints: [place.address], dial: place.dial }
      assert.match((yield* Effect.flip((yield* Store.makeRemote(options)).get("/k"))).message, /log in|login/)
      const root = yield* Store.makeRemote({ ...options, login: { user: "root", password: "secret" } })
      assert.strictEqual(yield* read(root, "/k"), "v")
    }).pipe(quiet))

  it.live("the log and the last five copies persist in private directories, and a copy can be restored", () =>
    Effect.gen(function*() {
      const network = yield* pipes
      const [place, other] = yield* Effect.all([placeIn(network), placeIn(network)])
      const cluster = yield* Cluster.make({ ...place, backupInterval: 100 })
      const copies = () => Fs.readdirSync(`${place.home}/backups`).filter((name) => name.endsWith(".dkv")).sort()
      yield* eventually(cluster.store.put("/k", "saved"), () => copies().some((name) => name > "pipe-1-000007"))
      yield* eventually(Effect.sync(copies), ({ length }) => length === 5)
      yield* cluster.store.put("/last", "in the log")
      yield* cluster.shutdown
      assert.isAtLeast(copies().length, 5)
      const newest = `${place.home}/backups/${copies().at(-1)}`
      assert.strictEqual(Fs.statSync(newest).mode & 0o777, 0o600)
      for (const name of ["", "log", "state", "backups"]) {
        assert.strictEqual(Fs.statSync(`${place.home}/${name}`).mode & 0o777, 0o700)
      }
      assert.strictEqual(yield* read((yield* Cluster.make(place)).store, "/last"), "in the log")
      const restored = {
        name: "restored",
        dataDirectory: other.home,
        peerAddress: other.address,
        clientAddress: other.address
      }
      yield* Effect.provide(NodeRestore.run(newest, restored), NodeFileSystem.layer)
      assert.strictEqual(yield* read((yield* Cluster.make(other)).store, "/k"), "saved")
    }).pipe(quiet))
})
