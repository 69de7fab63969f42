import type { KeyRing, Members } from "@dkv/gossip"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Stream } from "effect"
import { MemberMeasures, SimMembers, type SimNetwork } from "@dkv/testkit/gossip"

const start = (count: number, options: SimNetwork.Options = { loss: 0.01, duplication: 0.05 }) => {
  const cluster = new SimMembers.SimMembers(1, options)
  const nodes = cluster.grow(count)
  cluster.changes.length = 0
  const names = (state: string) => [
    ...new Set(cluster.changes.filter((each) => each.state === state).map(({ name }) => name))
  ]
  return { cluster, network: cluster.network, nodes, a: nodes[0]!, b: nodes[1]!, names }
}

const addresses = (nodes: ReadonlyArray<SimMembers.Node>) => nodes.map(({ address }) => address)

const key = (byte: number) => new Uint8Array(32).fill(byte)

describe("gossip members", () => {
  it("run the same way for the same seed", () => {
    const [one, two] = [start(8), start(8)].map(({ cluster }) => {
      cluster.advance(5000)
      return cluster.world.hash
    })
    assert.equal(one, two)
  })

  it("join a seed that starts late, whatever their wall clocks show", () => {
    const cluster = new SimMembers.SimMembers(1)
    const early = cluster.start({ seeds: [" late:1 ", ""], wallMillis: 1e12 })
    cluster.advance(60_000)
    assert.lengthOf(early.log, 1)
    early.machine.jump(-2e12)
    cluster.start({ address: "late:1", seeds: [] })
    cluster.settle(6000)
    assert.throws(() => cluster.start({ seeds: ["no-port"] }), /write HOST:PORT/)
  })

  it("tell a member that has left from one that has crashed", () => {
    const { a, b, cluster, names } = start(8)
    cluster.stop(a)
    cluster.settle(1000)
    b.machine.kill()
    cluster.settle(10_000)
    assert.deepEqual([names("left"), names("dead")], [[a.name], [b.name]])
  })

  it("accept a restart under the same name: with a new address, after leaving, and without seeds", () => {
    const { a, b, cluster, names } = start(8)
    b.machine.kill()
    const moved = cluster.start({ name: b.name })
    cluster.settle(2000)
    cluster.stop(moved)
    cluster.start({ name: b.name })
    cluster.settle(2000)
    a.machine.kill()
    cluster.start({ name: a.name, address: a.address })
    cluster.settle(5000)
    cluster.advance(30_000)
    assert.deepEqual(names("dead"), [])
    assert.deepEqual(cluster.nodes.flatMap(({ log }) => log), [])
  })

  it("report a duplicate name, and keep the first holder while it answers", () => {
    const { a, b, cluster } = start(4)
    const twin = cluster.start({ name: b.name })
    cluster.advance(10_000)
    for (const { log } of [a, b, twin]) assert.include(log.join(), `Two gossip members have the name "${b.name}"`)
    assert.isFalse(cluster.changes.some(({ address }) => address === twin.address))
    cluster.stop(b)
    cluster.settle(5000)
  })

  it("merge after a split without their seed, and declare no member dead while they do", () => {
    const { a, cluster, names, network, nodes } = start(11)
    a.machine.kill()
    network.partition(addresses(nodes.slice(0, 6)), addresses(nodes.slice(6)))
    cluster.until(() => cluster.nodes.every(({ members }) => members.peers().length === 4), 60_000)
    cluster.changes.length = 0
    network.heal()
    cluster.settle(5000)
    cluster.advance(30_000)
    assert.deepEqual(names("dead"), [])
  })

  it("take back a paused member, which declares no other dead", () => {
    const { b, cluster, names } = start(5)
    b.machine.pause()
    cluster.advance(30_000)
    b.machine.resume()
    cluster.settle(2000)
    assert.deepEqual(names("dead"), [b.name])
  })

  it("survive the accusations of a member that receives nothing", () => {
    const { b, cluster, network, nodes } = start(5)
    network.cut(addresses(nodes), [b.address])
    cluster.advance(90_000)
    assert.isFalse(
      cluster.changes.some(({ name, observer, state }) => state === "dead" && ![name, observer].includes(b.name))
    )
    network.heal()
    cluster.settle(5000)
  })

  it("stay alive over TCP and warn if UDP is blocked", () => {
    const { a, cluster, names, network } = start(2)
    network.intercept = (_from, _to, bytes, kind) => kind === "stream" ? bytes : undefined
    cluster.advance(40_000)
    assert.deepEqual(names("dead"), [])
    assert.include(a.log.join(), "for UDP")
  })

  it("warn if the others keep suspecting them", () => {
    const { a, b, cluster, network } = start(2)
    cluster.advance(60_000)
    assert.isEmpty(b.log)
    network.intercept = (from, _to, bytes, kind) => kind === "datagram" && from === a.address ? undefined : bytes
    cluster.advance(60_000)
    assert.include(b.log.join(), `check that they reach it at ${b.address}`)
  })

  it("accept restarts and heal a split over TCP, also without their seed", () => {
    const { a, cluster, network, nodes } = start(3)
    let isSplit = false
    network.intercept = (_from, _to, bytes, kind) => kind === "stream" && !isSplit ? bytes : undefined
    const restarted = nodes.slice(1).map(({ address, machine, name }) => {
      machine.kill()
      const again = cluster.start({ name, address, seeds: [a.address] })
      cluster.advance(30_000)
      return again
    })
    const peerCounts = () => restarted.map(({ members }) => members.peers().length)
    assert.deepEqual(peerCounts(), [2, 2])
    a.machine.kill()
    isSplit = true
    cluster.advance(120_000)
    assert.deepEqual(peerCounts(), [0, 0])
    isSplit = false
    cluster.advance(120_000)
    assert.deepEqual(peerCounts(), [1, 1])
  })

  it("rotate their key without a suspicion, and then refuse the old key", () => {
    const cluster = new SimMembers.SimMembers(1)
    const rings: Array<KeyRing.Keys> = [[key(1)], [key(1)], [key(1)]]
    const nodes = rings.map((_, at) => cluster.start({ keys: () => rings[at]! }))
    const channel = cluster.run(nodes[1]!, nodes[1]!.wire.dial(nodes[0]!.address, "members"))
    for (const step of [[1, 2], [2, 1], [2]]) {
      for (const at of rings.keys()) {
        rings[at] = step.map(key)
        cluster.advance(3000)
      }
    }
    assert.isTrue(cluster.changes.every(({ state }) => state === "alive"))
    assert.throws(() => cluster.run(nodes[1]!, channel.send(key(0))), /removed from the ring/)
    const old = cluster.start()
    cluster.advance(1000)
    assert.include(old.log.join(), "another key ring")
  })

  it("estimate round trips within 15 % on average", () => {
    const { cluster, network, nodes } = start(10, { spreadMillis: 100 })
    cluster.advance(90_000)
    const errors = nodes.flatMap(({ address, members }) =>
      members.peers().map((peer) =>
        Math.abs(members.distanceMillis(peer.name)! / 2 / network.delayMillis(address, peer.address) - 1)
      )
    )
    assert.isBelow(errors.reduce((sum, each) => sum + each) / errors.length, 0.15)
  })

  it("are measured: a small cluster meets the bars, and extreme loss shows as deaths", () => {
    const { allDeadMillis, firstSuspicionMillis } = MemberMeasures.detection({ nodes: 8, crashes: 3 })
    assert.closeTo(firstSuspicionMillis, 2000, 1000)
    assert.isBelow(allDeadMillis, 11_000)
    assert.closeTo(MemberMeasures.idleBytesPerSecond({ nodes: 5, seconds: 10 }), 1000, 500)
    assert.equal(MemberMeasures.falseDeaths({ nodes: 8, nodeHours: 1 }).deaths, 0)
    assert.isAbove(MemberMeasures.falseDeaths({ nodes: 2, nodeHours: 0.5, loss: 0.6 }).deaths, 0)
  })
})

describe("events and queries", () => {
  it.each([0, 512, 513, 256 * 1024])("of %i bytes reach each member once at 5 percent loss", (size) => {
    const { a, b, cluster, nodes } = start(8, { loss: 0.05, duplication: 0.2 })
    const payload = Buffer.alloc(size, "abc")
    const got: Array<string> = []
    for (const node of nodes) {
      const record = (event: Members.Event) =>
        Effect.sync(() => got.push(`${node.name} ${event.from} ${payload.equals(event.payload)}`))
      cluster.run(node, Effect.forkScoped(Stream.runForEach(node.members.events, record), { startImmediately: true }))
      cluster.run(node, node.members.onQuery("echo", (query) => Effect.succeed(node === a ? undefined : query.payload)))
    }
    cluster.run(b, b.members.emit("deploy", payload))
    const responses = cluster.run(b, Stream.runCollect(b.members.query("echo", payload)))
    assert.sameMembers(got, nodes.map(({ name }) => `${name} ${b.name} true`))
    assert.sameMembers(responses.map(({ from }) => from), nodes.slice(1).map(({ name }) => name))
    assert.isTrue(responses.every((response) => payload.equals(response.payload)))
  })

  it("are refused if they are too large, too long or too many", () => {
    const { a, cluster } = start(1)
    assert.throws(() => cluster.run(a, a.members.emit("x", new Uint8Array(300_000))), /the limit is/)
    assert.throws(() => cluster.run(a, a.members.emit("", key(0))), /name/)
    assert.throws(
      () => cluster.run(a, Stream.runDrain(a.members.query("x", key(0), { timeoutMillis: NaN }))),
      /timeout/
    )
    assert.throws(() => cluster.run(a, Effect.replicateEffect(a.members.emit("x", key(0)), 100)), /try again/)
    cluster.advance(61_000)
    cluster.run(a, a.members.emit("x", key(0)))
  })
})

describe("a channel", () => {
  const open = () => {
    const cluster = new SimMembers.SimMembers(1)
    const [a, b] = [cluster.start({ seeds: [] }), cluster.start({ seeds: [] })]
    const got: Array<string> = []
    cluster.run(
      b,
      b.wire.onChannel(
        "tree",
        ({ peer, receive }) =>
          Effect.forever(Effect.map(receive, (message) => got.push(`${peer}: ${Buffer.from(message).toString()}`)))
      )
    )
    const send = (from: SimMembers.Node) =>
      Effect.flatMap(from.wire.dial(b.address, "tree"), (channel) => channel.send(Buffer.from("a secret")))
    /** Sends one message while `change` sees each write of the dialer, and returns what has arrived. */
    const attempt = (change: (bytes: Uint8Array, index: number) => Uint8Array) => {
      let index = 0
      cluster.network.intercept = (from, _to, bytes) => from === a.address ? change(bytes, index++) : bytes
      cluster.run(a, Effect.exit(Effect.scoped(send(a))))
      cluster.advance(100)
      return got.splice(0)
    }
    return { a, attempt, cluster, got, send }
  }

  it("is encrypted, and refuses changed, repeated and recorded bytes", () => {
    const { attempt } = open()
    const recorded: Array<Uint8Array> = []
    assert.deepEqual(attempt((bytes, index) => recorded[index] = bytes), ["node-1: a secret"])
    assert.notMatch(Buffer.concat(recorded).toString("latin1"), /secret|node-1/)
    assert.deepEqual(attempt((_bytes, index) => index === 0 ? Buffer.concat(recorded) : Buffer.of()), [])
    assert.lengthOf(attempt((bytes, index) => index === 2 ? Buffer.concat([bytes, bytes]) : bytes), 1)
    for (const [changed, { length }] of recorded.entries()) {
      for (let at = 0; at < length; at++) {
        assert.deepEqual(attempt((bytes, index) => index === changed ? bytes.with(at, bytes[at]! ^ 1) : bytes), [])
      }
    }
  })

  it("opens only between holders of the same ring and root", () => {
    const { cluster, send } = open()
    const [other, none] = [[key(2)], []]
    for (const options of [{ keys: () => other }, { keys: () => none }, { cluster: key(2) }]) {
      const stranger = cluster.start({ seeds: [], ...options })
      assert.throws(() => cluster.run(stranger, send(stranger)), /another key ring or another root key/)
    }
  })

  it("is closed while 32 others of its topic are open", () => {
    const { a, cluster, got, send } = open()
    for (const expected of [32, 64]) {
      cluster.run(a, Effect.scoped(Effect.andThen(Effect.replicateEffect(send(a), 40), Effect.sleep(100))))
      assert.lengthOf(got, expected)
    }
  })
})
