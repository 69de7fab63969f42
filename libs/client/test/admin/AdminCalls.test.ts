/** Admin calls of the client, byte by byte. */
import { Client } from "@dkv/client"
import { Admin, Hello, Loopback, RpcWire } from "@dkv/protocol"
import { inVirtualTime } from "@dkv/fixtures/Members"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Layer, Option, Stream } from "effect"
import { NetAddress } from "effect/net"
import { RpcServer } from "effect/rpc"
import { Socket, SocketServer } from "effect/socket"

describe("an admin call", () => {
  it.effect("has the same bytes, whatever the process has called before", () =>
    Effect.gen(function*() {
      const loopback = Loopback.make()
      const calls: Array<ReadonlyArray<number>> = []
      yield* loopback.serve("a", (socket) =>
        Effect.gen(function*() {
          const writer = yield* socket.writer
          const pull = yield* Socket.readerBytes(socket)
          yield* pull
          yield* writer.write(Hello.encodeServer("rpc", { _tag: "Accepted", version: Hello.versionMax }))
          calls.push((yield* pull).flatMap((chunk) => [...chunk]))
        }).pipe(Effect.ignore))
      const layer = Client.layerLoopback({ endpoints: ["a"] }).pipe(
        Layer.provide(Layer.succeed(Loopback.Loopback, loopback))
      )
      const list = Effect.flatMap(Client.Client, (client) => Effect.exit(client.members({ timeout: 1000 })))
      for (let client = 0; client < 2; client++) {
        yield* Effect.provide(list, layer)
      }
      assert.strictEqual(calls.length, 2)
      assert.deepStrictEqual(calls[1], calls[0])
    }).pipe(inVirtualTime))

  it.effect("that changes nothing goes to the next member if one does not reply, well before its deadline", () =>
    Effect.gen(function*() {
      const loopback = Loopback.make()
      for (const name of ["silent", "mute"]) yield* loopback.serve(name, served(listing(Effect.never)))
      yield* loopback.serve("lively", served(listing(Effect.succeed(updated))))
      const ask = (endpoints: ReadonlyArray<string>) =>
        Effect.flatMap(Client.Client, (client) => client.members({ timeout: 5000 })).pipe(
          Effect.provide(Client.layerLoopback({ endpoints })),
          Effect.provideService(Loopback.Loopback, loopback)
        )
      assert.isTrue((yield* ask(["silent", "mute", "lively"])).isJoint)
      const error = yield* Effect.flip(ask(["silent", "mute"]))
      assert.match(error.message, /silent: no answer within 2500 ms; mute: no answer within 2500 ms/)
    }).pipe(inVirtualTime))

  it.effect("begins with other members if the first ones were silent in the last call", () =>
    Effect.gen(function*() {
      const loopback = Loopback.make()
      const frozen = ["a", "b", "c"]
      for (const name of frozen) yield* loopback.serve(name, () => Effect.never)
      yield* loopback.serve("d", served(fresh))
      const update = Effect.flatMap(
        Client.Client,
        (client) => Effect.result(client.updateMember("a", { priority: 1 }, { timeout: 5000 }))
      )
      const [first, second] = yield* Effect.all([update, update]).pipe(
        Effect.provide(Client.layerLoopback({ endpoints: [...frozen, "d"] })),
        Effect.provideService(Loopback.Loopback, loopback)
      )
      assert.strictEqual(first._tag, "Failure")
      assert.strictEqual(second._tag, "Success")
    }).pipe(inVirtualTime))

  it.effect("reaches a member in time although the first three of seven do not answer", () =>
    Effect.gen(function*() {
      const loopback = Loopback.make()
      const frozen = ["a", "b", "c"]
      for (const name of frozen) yield* loopback.serve(name, () => Effect.never)
      yield* loopback.serve("d", served(fresh))
      const update = Effect.flatMap(Client.Client, (client) => client.updateMember("a", { priority: 1 })).pipe(
        Effect.provide(Client.layerLoopback({ endpoints: [...frozen, "d", "e", "f", "g"] })),
        Effect.provideService(Loopback.Loopback, loopback)
      )
      assert.isTrue((yield* update).isJoint)
    }).pipe(inVirtualTime))

  it.effect("that an old member does not know goes to the next one, and fails with this message if there is none", () =>
    Effect.gen(function*() {
      const loopback = Loopback.make()
      yield* loopback.serve("old", served(old))
      yield* loopback.serve("new", served(fresh))
      const update = (endpoints: ReadonlyArray<string>) =>
        Effect.flatMap(Client.Client, (client) => client.updateMember("a", { priority: 1 })).pipe(
          Effect.provide(Client.layerLoopback({ endpoints, timeout: 1000 })),
          Effect.provideService(Loopback.Loopback, loopback)
        )
      assert.isTrue((yield* update(["old", "new"])).isJoint)
      const error = yield* Effect.flip(update(["old"]))
      assert.deepInclude(error, { reason: "Incompatible" })
      assert.match(error.message, /old: this member has an older version/)
    }).pipe(inVirtualTime))

  it.effect("that reads a backup fails with a clear message if the member hangs", () =>
    Effect.gen(function*() {
      const loopback = Loopback.make()
      yield* loopback.serve("silent", (socket) =>
        Effect.gen(function*() {
          const writer = yield* socket.writer
          yield* yield* Socket.readerBytes(socket)
          yield* writer.write(Hello.encodeServer("rpc", { _tag: "Accepted", version: Hello.versionMax }))
          return yield* Effect.never
        }).pipe(Effect.ignore))
      const backup = Effect.flatMap(Client.Client, (client) => Stream.runDrain(client.backup)).pipe(
        Effect.provide(Client.layerLoopback({ endpoints: ["silent"] })),
        Effect.provideService(Loopback.Loopback, loopback)
      )
      assert.strictEqual(
        (yield* Effect.flip(backup)).message,
        "silent: the member has stopped answering"
      )
    }).pipe(inVirtualTime))

  it.effect("that sets a limit names the limit if its value is not valid", () =>
    Effect.gen(function*() {
      const set = (changes: Client.SettingsChanges) =>
        Effect.flatMap(Client.Client, (client) => Effect.flip(client.clusterSettings(changes))).pipe(
          Effect.provide(Client.layerLoopback({ endpoints: ["none"] })),
          Effect.provideService(Loopback.Loopback, Loopback.make())
        )
      assert.match((yield* set({ spaceBytesMax: -1 })).message, /^spaceBytesMax is -1: it must be an integer/)
      assert.match((yield* set({ historyRevisions: 0.5 })).message, /^historyRevisions is 0.5: it must be an integer/)
    }).pipe(inVirtualTime))
})

const accounts = ["AccessParts", "AccessChange", "Login", "LoginTicket", "Logout"] as const
const leases = ["LeaseList", "LeaseLook", "LeaseRenew", "LeaseListWide", "LeaseLookWide", "LeaseRenewWide"] as const
const maintenance = ["Compact", "SkipTo", "Erase", "AlarmList", "AlarmRaise", "AlarmDisarm", "Hash"] as const
const common = [
  ...accounts,
  "Backup",
  ...maintenance,
  ...leases,
  "MemberList",
  "MemberJoin",
  "MemberLeave",
  "MemberPromote",
  "LeaderTransfer",
  "ClusterSettings"
] as const

/** A member of an old version without updates of members, and one that knows no other call. */
const oldGroup = Admin.group.omit("MemberUpdate", "SessionOpen", ...common)
const listGroup = Admin.group.omit(
  ...accounts,
  "Backup",
  ...maintenance,
  ...leases,
  "ClusterSettings",
  "LeaderTransfer",
  "MemberJoin",
  "MemberLeave",
  "MemberPromote",
  "MemberUpdate",
  "SessionOpen",
  "Status"
)
const freshGroup = Admin.group.omit("Status", "SessionOpen", ...common)
const updated = new Admin.MemberListView({ members: [], leader: Option.none(), isJoint: true })
const old = RpcServer.layer(oldGroup).pipe(Layer.provide(oldGroup.toLayer({ Status: () => Effect.never })))
const fresh = RpcServer.layer(freshGroup).pipe(
  Layer.provide(freshGroup.toLayer({ MemberUpdate: () => Effect.succeed(updated) }))
)

const listing = (list: Effect.Effect<Admin.MemberListView>) =>
  RpcServer.layer(listGroup).pipe(Layer.provide(listGroup.toLayer({ MemberList: () => list })))

/** Serves the admin calls of one connection. */
const served = (server: Layer.Layer<never, never, RpcServer.Protocol>) => (socket: Socket.Socket) =>
  Effect.gen(function*() {
    const writer = yield* socket.writer
    const pull = yield* Socket.readerBytes(socket)
    yield* pull
    yield* writer.write(Hello.encodeServer("rpc", { _tag: "Accepted", version: Hello.versionMax }))
    const rest = Socket.make({
      reader: Effect.succeed({ pull, upgrade: Socket.SocketUpgradeError.unsupported }),
      writer: Effect.succeed(writer)
    })
    const sockets = SocketServer.SocketServer.of({
      address: NetAddress.unixPathAddress("the client port"),
      run: (handler) => Effect.andThen(Effect.orDie(handler(rest)), Effect.never)
    })
    const protocol = RpcServer.layerProtocolSocketServer.pipe(
      Layer.provide([Layer.succeed(SocketServer.SocketServer, sockets), RpcWire.layerSerialization])
    )
    return yield* Layer.launch(Layer.provide(server, protocol))
  }).pipe(Effect.ignore)
