/** Requests at a member that reach their runner in memory. */
import { Client } from "@dkv/client"
import { Tunnels as ClientTunnels } from "@dkv/client/internal"
import { connect } from "@dkv/fixtures/Clients"
import { bytes } from "@dkv/fixtures/Members"
import { type Admin, KeyBounds, Loopback } from "@dkv/protocol"
import { Apis, Backend, Gateways } from "@dkv/server"
import { Caller, CallerPort, Tunnels } from "@dkv/server/internal"
import { MemoryNetwork } from "@dkv/transport"
import { expect } from "@effect/vitest"
import { Effect, Fiber, Layer, Option, Stream } from "effect"
import { hasEmptyInbox } from "../../src/actors/ActorClient.ts"
import * as Limits from "@dkv/shards/base/Limits"
import { Links, Target } from "../../src/http/ExternalCalls.ts"
import { Layout } from "../../src/internal.ts"
import * as Frames from "@dkv/shards/network/Frames"
import * as Runners from "../Runners.ts"
import { millisOf, test } from "../Virtual.ts"
import * as Shop from "./Shop.ts"

const layout = new Layout.Layout("actors/")
const [add, slow] = ["POST /call/Counter/a/Add", "POST /call/Counter/a/Slow"]
const letters = [..."abcdefghijkl"]

/** Members that serve links as their REST API does, except those in `older`. */
const start = Effect.fnUntraced(function*(members: ReadonlyArray<string> = ["a"], older: ReadonlyArray<string> = []) {
  const linksOf = new Map<string, Links.Links>()
  const gatewaysOf = new Map<string, Gateways.Gateways["Service"]>()
  const section = Layer.effectDiscard(Effect.gen(function*() {
    const [{ info }, tunnels] = [yield* Backend.Backend, yield* Tunnels]
    gatewaysOf.set(info.name, yield* Gateways.Gateways)
    if (older.includes(info.name)) return
    const links = yield* Links.make(tunnels)
    linksOf.set(info.name, links)
    yield* tunnels.serve(links.accept)
  })).pipe(Layer.provide(Tunnels.layer)) as Layer.Layer<never>
  const setup = Effect.provideService(Runners.Setup, { members })
  const cluster = yield* Runners.make.pipe(Effect.provide(Apis.layerExtensions(section)), setup)
  yield* Effect.forEach(cluster.members, ({ ready }) => ready)

  const process = (faulty: Runners.Faulty = {}, layer = Shop.layer) =>
    Effect.tap(setup(cluster.process(layer, {}, faulty)), ({ actors }) => actors.ready)

  const clientOf = Effect.fnUntraced(function*(member: string, user?: string) {
    const port = yield* CallerPort.open(gatewaysOf.get(member)!, Caller.of(Caller.proofOf(user), "a test"))
    return yield* Effect.provideService(connect({ endpoints: [CallerPort.address] }), Loopback.Loopback, port)
  })

  /** The requests of one user at one member. */
  const at = Effect.fnUntraced(function*(member: string, user?: string) {
    const { client } = yield* clientOf(member, user)
    let writes = 0
    const transact: Client.Service["transact"] = (transaction, options) =>
      Effect.andThen(Effect.sync(() => writes++), client.transact(transaction, options))
    const links = linksOf.get(member)?.of(user, layout.prefix)
    const caller = Shop.callerOf(yield* Target.remote({ client: { ...client, transact }, layout }, links))
    const linked = Effect.map(
      cluster.keys("exposed/"),
      (ids) => ids.filter((id) => links?.find(layout.relayedRequests(id)) !== undefined).length
    )
    return {
      ...caller,
      linked,
      /** The first request invites the runners. */
      invite: Effect.andThen(caller.ask("POST /call/Counter/first/Echo", 0), Effect.sleep(1000)),
      /** The writes of the member for an effect. */
      writesFor: <E, R>(effect: Effect.Effect<unknown, E, R>) =>
        Effect.suspend(() => {
          const before = writes
          return Effect.map(effect, () => writes - before)
        })
    }
  })
  return { ...cluster, at, clientOf, process }
})

/** Each user has a role of the same name, with all rights on the prefix. */
const addUsers = Effect.fnUntraced(function*(client: Client.Service, ...users: ReadonlyArray<string>) {
  const changes = ["root", ...users].flatMap((user): ReadonlyArray<Admin.AccessChange> => [
    { _tag: "AddUser", user, password: "" },
    ...user === "root" ? [] : [{ _tag: "AddRole", role: user } as const, grant(user, "readwrite")],
    { _tag: "GrantRole", user, role: user }
  ])
  yield* Effect.forEach([...changes, { _tag: "Enable" } as const], (change) => client.changeAccess(change))
})

const grant = (role: string, kind: "read" | "write" | "readwrite"): Admin.AccessChange => ({
  _tag: "GrantPermission",
  role,
  permission: { kind, ...KeyBounds.ofPrefix(bytes(layout.prefix)) }
})

test(
  "after the first request, calls need no write of the member, also with a replica's one link",
  Effect.fnUntraced(function*() {
    const { at, process } = yield* start(["a", "b", "c"])
    for (const member of "abc") yield* process({ client: { endpoints: [member] } })
    const { ask, invite, linked, writesFor } = yield* at("b")
    expect(yield* linked).toBe(0)
    yield* invite
    expect(yield* linked).toBe(1)
    const calls = Effect.forEach(
      letters,
      (id) => Effect.map(ask(`POST /call/Counter/${id}/Add`, { by: 2 }), (answer) => expect(answer).toEqual([200, 2]))
    )
    expect(yield* writesFor(calls)).toBe(0)
    expect(yield* ask(add, { by: -1 })).toMatchObject([422, { error: { by: -1 } }])
    expect(yield* ask(add, {})).toMatchObject([400, { issues: [{ path: ["by"] }] }])
    const large = "ü".repeat(400_000)
    expect(yield* ask("POST /call/Counter/a/Echo", JSON.stringify(large))).toEqual([200, large])
  })
)

test(
  "a call over a link does not overtake a send through another member",
  Effect.fnUntraced(function*() {
    const { at, process } = yield* start(["a", "b", "c"], ["c"])
    for (const member of "abc") yield* process({ client: { endpoints: [member] }, watchDelay: Effect.sleep(200) })
    const all = yield* Effect.forEach(["a", "b", "c"], (member) => Effect.tap(at(member), ({ invite }) => invite))
    for (const [turn, id] of letters.entries()) {
      for (const [step, sender] of all.entries()) {
        yield* sender.ask(`POST /send/Counter/${id}/Add`, { by: 1 })
        const caller = all[(step + 1 + turn % 2) % 3]!
        expect(yield* caller.ask(`POST /call/Counter/${id}/Add`, { by: 0 })).toEqual([200, step + 1])
      }
    }
  })
)

test(
  "a runner whose member is behind asks the leader whether an inbox is empty",
  Effect.fnUntraced(function*() {
    const { client, members, process } = yield* start(["a", "b", "c"])
    const follower = yield* followerOf(members)
    const { actors } = yield* process({ client: { endpoints: [follower] } })
    const other = yield* connect({ endpoints: ["a", "b", "c"].filter((name) => name !== follower) })
    const group = "default"
    const target = { entityType: "Counter", entityId: "a", group }
    const mailbox = layout.mailbox({ ...target, shardId: actors.sharding.getShardId("a" as never, group) })
    yield* Effect.andThen(client.get("any"), isolate(follower))
    const { revision } = yield* other.client.put(`${mailbox}1`, "")
    expect(yield* hasEmptyInbox(actors, target, revision - 1000)).toBe(true)
    expect(yield* Effect.timeoutOption(hasEmptyInbox(actors, target, revision), 500)).toEqual(Option.none())
    yield* Effect.andThen(other.client.delete(`${mailbox}1`), (yield* MemoryNetwork.MemoryNetwork).heal)
  })
)

const followerOf = (members: Effect.Success<typeof Runners.make>["members"]) =>
  Effect.map(
    Effect.filter(
      members.slice(1),
      ({ ready }) => Effect.map(Effect.flatMap(ready, ({ dkv }) => dkv.status), ({ role }) => role !== "Leader")
    ),
    ([first]) => first!.name
  )

const isolate = (member: string) =>
  Effect.flatMap(
    MemoryNetwork.MemoryNetwork,
    ({ partition }) => partition([`${member}:2380`], [..."abc".replace(member, "")].map((name) => `${name}:2380`))
  )

test(
  "a member that is cut off passes no call on, because its rights may be old",
  Effect.fnUntraced(function*() {
    const { at, members, process } = yield* start(["a", "b", "c"])
    const { run } = yield* process()
    const follower = yield* followerOf(members)
    const { invite, linked, status } = yield* at(follower)
    yield* invite
    expect(yield* linked).toBe(1)
    yield* isolate(follower)
    expect(yield* status(`${add}?timeout=3s`, { by: 1 })).toBeGreaterThan(500)
    expect(yield* run(Shop.Counter.state("a"))).toBe(0)
    yield* (yield* MemoryNetwork.MemoryNetwork).heal
  })
)

test(
  "a user needs the right to write for each call, although the link stays open",
  Effect.fnUntraced(function*() {
    const { at, client, process } = yield* start()
    yield* addUsers(client, "ann")
    yield* process()
    const { ask, invite, linked, status, writesFor } = yield* at("a", "ann")
    yield* invite
    expect(yield* writesFor(ask(add, { by: 1 }))).toBe(0)
    yield* client.changeAccess(grant("ann", "read"))
    expect([yield* status(add, { by: 1 }), yield* linked]).toEqual([403, 1])
    yield* client.changeAccess(grant("ann", "readwrite"))
    expect(yield* ask(add, { by: 1 })).toEqual([200, 2])
    yield* client.changeAccess({ _tag: "DeleteUser", user: "ann" })
    expect(yield* status(add, { by: 1 })).toBe(403)
  })
)

test(
  "a link gets requests only while its user may read and write the prefix",
  Effect.fnUntraced(function*() {
    const { at, client, clientOf, keys, process } = yield* start()
    yield* addUsers(client, "eve")
    yield* process()
    const [[id], { ask, linked }] = [yield* keys("exposed/"), yield* at("a")]
    const eve = yield* clientOf("a", "eve")
    const open = Effect.gen(function*() {
      const lines = yield* Frames.open(yield* ClientTunnels.of(eve.client)!.open(CallerPort.address))
      yield* lines.write(JSON.stringify({ version: 1, prefix: layout.prefix, id, leaseMillis: 3000 }))
      return yield* Effect.as(Effect.sleep(100), lines)
    })
    for (const kind of ["read", "write"] as const) {
      yield* client.changeAccess(grant("eve", kind))
      yield* Effect.flip((yield* open).read)
    }
    yield* client.changeAccess(grant("eve", "readwrite"))
    const first = yield* open
    const call = yield* Effect.forkChild(ask(add, { by: 1 }))
    expect(yield* first.read).toContain("Counter")
    yield* client.changeAccess(grant("eve", "read"))
    yield* first.write(JSON.stringify({ items: [{ number: 1, value: 7 }] }))
    expect(yield* Fiber.join(call)).toMatchObject([504, { message: expect.stringContaining("rights") }])

    yield* client.changeAccess(grant("eve", "readwrite"))
    const second = yield* open
    expect(yield* linked).toBe(1)
    yield* client.changeAccess(grant("eve", "write"))
    expect(yield* ask(add, { by: 1 })).toEqual([200, 1])
    yield* Effect.flip(second.read)
  })
)

test(
  "when a link breaks, its calls are unknown and take effect once, and a call with a key goes to another runner",
  Effect.fnUntraced(function*() {
    const { at, process } = yield* start()
    const runners = [yield* process(), yield* process()]
    const { ask, invite, linked, status } = yield* at("a")
    const before = runners.flatMap(({ connections }) => connections())
    yield* invite
    const calls = yield* Effect.forkChild(
      Effect.all([status(slow), ask("POST /call/Counter/b/Slow", "", "key")], { concurrency: 2 })
    )
    yield* Effect.sleep(100)
    for (const line of runners.flatMap(({ connections }) => connections("watch"))) {
      if (!before.includes(line)) line.cut()
    }
    expect(yield* Fiber.join(calls)).toEqual([504, [200, 1]])
    expect(yield* Effect.delay(ask(add, { by: 0 }), Limits.inviteMillis)).toEqual([200, 1])
    expect(yield* Effect.delay(linked, 100)).toBeGreaterThan(0)
  })
)

test(
  "a silent link gets no further calls, and ends after the time of its runner's lease",
  Effect.fnUntraced(function*() {
    const { at, process } = yield* start()
    const { connections } = yield* process()
    const { ask, invite, status } = yield* at("a")
    const before = connections()
    yield* invite
    for (const line of connections("watch")) line.isDeaf = !before.includes(line)
    const lost = yield* Effect.forkChild(millisOf(Effect.map(status(add, { by: 1 }), (code) => expect(code).toBe(504))))
    const silence = (Limits.linkSilentTicksMax + 1) * Limits.tickMillis
    expect(yield* Effect.delay(ask(add, { by: 10 }), silence + 100)).toEqual([200, 10])
    expect(yield* Fiber.join(lost)).toBeLessThanOrEqual(Limits.pingMillis + Limits.tickMillis)
  })
)

test(
  "a slow call keeps its link open, and an idle link closes",
  Effect.fnUntraced(function*() {
    const { at, process } = yield* start()
    yield* process()
    const { ask, invite, linked } = yield* at("a")
    yield* invite
    const answers = yield* Effect.replicateEffect(ask(slow), 3, { concurrency: 3 })
    expect(answers).toEqual([[200, 1], [200, 2], [200, 3]])
    expect(yield* linked).toBe(1)
    expect(yield* Effect.delay(linked, Limits.relayIdleMillis + 2 * Limits.tickMillis)).toBe(0)
  }),
  2 * Limits.relayIdleMillis
)

test(
  "a runner that stops answers the calls on its link, and gets no new ones",
  Effect.fnUntraced(function*() {
    const { at, process } = yield* start()
    yield* process({}, Shop.hidden)
    const { stop } = yield* process()
    const { ask, invite, status } = yield* at("a")
    yield* invite
    const call = yield* Effect.forkChild(ask(slow))
    const stopping = yield* Effect.forkChild(Effect.delay(millisOf(stop), 500))
    expect(yield* Effect.delay(status(add, { by: 1 }), 1000)).toBe(503)
    expect(yield* Fiber.join(call)).toEqual([200, 1])
    expect(yield* Fiber.join(stopping)).toBeLessThan(Limits.relayDrainMillis)
  })
)

test(
  "a member that stops waits for the answers on its link, and no longer",
  Effect.fnUntraced(function*() {
    const { at, members, process } = yield* start(["a", "b", "c"])
    yield* process()
    const follower = yield* followerOf(members)
    const { ask, invite } = yield* at(follower)
    yield* invite
    const call = yield* Effect.forkChild(ask(slow))
    const stop = members.find(({ name }) => name === follower)!.stop
    expect(yield* Effect.delay(millisOf(stop), 2000)).toBeLessThan(2000)
    expect(yield* Fiber.join(call)).toEqual([200, 1])
  })
)

test(
  "under an alarm a call is refused as before, and nothing takes effect",
  Effect.fnUntraced(function*() {
    const { at, client, process } = yield* start()
    yield* process()
    const { ask, invite, status } = yield* at("a")
    yield* Effect.andThen(invite, client.raiseAlarm({ kind: "NoSpace" }))
    expect(yield* status(add, { by: 1 })).toBe(503)
    yield* client.disarmAlarm({ kind: "NoSpace" })
    expect(yield* ask(add, { by: 1 })).toEqual([200, 1])
  })
)

test(
  "a runner that cannot link is invited once in a while, and gets its requests through the store",
  Effect.fnUntraced(function*() {
    const { at, client, process } = yield* start()
    const { connections } = yield* process({ hasNoTunnels: true })
    const { ask, invite, linked, writesFor } = yield* at("a")
    const invitations = yield* client.watch({ prefix: "actors/relay/request/", only: "puts" }).pipe(
      Stream.filter(({ changes }) => changes.some((put) => "value" in put && Client.text(put.value) === "[]")),
      Stream.interruptWhen(Effect.sleep(Limits.inviteMillis - 1)),
      Stream.runCount,
      Effect.forkChild
    )
    const before = connections().length
    yield* Effect.delay(invite, 100)
    expect(yield* writesFor(Effect.replicateEffect(ask(add, { by: 1 }), 5))).toBe(5)
    expect([yield* linked, yield* Fiber.join(invitations)]).toEqual([0, 1])
    expect(connections().length).toBeLessThanOrEqual(before)
  })
)

test(
  "callers share a confirmation only if it begins after their call",
  Effect.fnUntraced(function*() {
    let runs = 0
    const confirm = yield* Links.shared(Effect.suspend(() => Effect.as(Effect.sleep(100), ++runs)))
    const after = (millis: number) => Effect.delay(confirm, millis)
    expect(yield* Effect.forEach([1, 10, 20, 150], after, { concurrency: "unbounded" })).toEqual([1, 2, 2, 3])
  })
)
