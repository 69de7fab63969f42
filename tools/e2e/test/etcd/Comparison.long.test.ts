/**
 * Sends the same random requests to dkv and to a real etcd, and compares every field of the responses and of the events.
 * `DKV_ETCD_OPERATIONS` and `DKV_ETCD_SEED` change their number and the seed.
 */
import { GrpcClient } from "@dkv/http2"
import { KV, Lease, Watch } from "@dkv/protocol/internal/etcd"
import { need } from "@dkv/testing/Programs"
import * as Prng from "@dkv/world/Prng"
import { assert, it } from "@effect/vitest"
import { Deferred, Effect, Stream } from "effect"
import { inspect, isDeepStrictEqual } from "node:util"
import { draw, faultsOf, type Fields, type Request } from "./Requests.ts"
import * as Servers from "./Servers.ts"

const operations = Number(process.env["DKV_ETCD_OPERATIONS"] ?? 5000)
const seed = Number(process.env["DKV_ETCD_SEED"] ?? 1)

const bytes = (text: string): Buffer => Buffer.from(text, "latin1")
const last = bytes("a/last")

/** Each of them gets an event for the key `last`. */
const watchers: ReadonlyArray<Fields> = [
  { key: bytes("\0"), rangeEnd: bytes("\0"), prevKv: true },
  { rangeEnd: bytes("b"), watchId: 7n, fragment: true },
  { key: bytes("a/"), rangeEnd: bytes("a0"), prevKv: true, filters: [0] },
  { key: bytes("a/2"), rangeEnd: bytes("\0"), filters: [1] },
  { key: last }
]

/** A message as plain data, without what names the server. */
const plain = (message: Fields): Fields => {
  if (message instanceof Uint8Array) return Buffer.from(message).toString("latin1")
  if (Array.isArray(message)) return message.map(plain)
  if (typeof message !== "object" || message === null) return message
  const { $typeName: _, clusterId, memberId, raftTerm, ...fields } = message
  const named = clusterId === undefined ? {} : { named: [clusterId, memberId, raftTerm].map((id) => id !== 0n) }
  return {
    ...named,
    ...Object.fromEntries(
      Object.entries(fields).filter(([, value]) => value !== undefined).map(([name, value]) => [name, plain(value)])
    )
  }
}

const ranks = ["key", "version", "createRevision", "modRevision", "value"]

/** Puts the keys with the same rank in one order, in a range and in all ranges of a transaction. */
const settle = (request: Fields, response: Fields): void => {
  const steps = response.succeeded === true ? request.success : request.failure
  for (const [at, step] of (response.responses ?? []).entries()) settle(steps[at].request.value, step.response.value)
  if (response.kvs === undefined) return
  const rankOf = (kv: Fields) => kv[ranks[request.sortTarget]!]
  // Without values, equal ranks cannot be seen.
  const isHidden = request.keysOnly === true && request.sortTarget === 4
  const firstOf = (kv: Fields) => isHidden ? 0 : response.kvs.findIndex((other: Fields) => rankOf(other) === rankOf(kv))
  response.kvs = response.kvs.toSorted((a: Fields, b: Fields) => firstOf(a) - firstOf(b) || (a.key < b.key ? -1 : 1))
}

const ask = (client: GrpcClient.GrpcClient, { fields, method }: Request): Effect.Effect<Fields> =>
  Effect.match(client.unary(method, fields), {
    onFailure: ({ code, message }) => ({ code, message }),
    onSuccess: (message) => {
      const response = plain(message)
      settle(fields, response)
      response.keys?.sort()
      response.leases?.sort((a: Fields, b: Fields) => a.ID < b.ID ? -1 : 1)
      return method === Lease.method.leaseTimeToLive
        ? { ...response, TTL: response.TTL > 0n || response.TTL }
        : response
    }
  })

/** Opens one stream with all watchers. The result waits until each has the key `last`, and returns the events of each. */
const watch = Effect.fnUntraced(function*(client: GrpcClient.GrpcClient, startRevision: bigint) {
  const events = new Map<bigint, Array<Fields>>()
  const [begun, ended] = [yield* Deferred.make<void>(), yield* Deferred.make<void>()]
  const requests = watchers.map((value) => ({
    requestUnion: { case: "createRequest" as const, value: { ...value, startRevision } }
  }))
  const responses = client.streaming(Watch.method.watch, Stream.fromIterable(requests))
  yield* Effect.forkScoped(
    Stream.runForEach(responses, (response) => {
      assert.isFalse(response.canceled, response.cancelReason)
      if (response.created) events.set(response.watchId, [])
      const own = events.get(response.watchId)!
      // A response has all events of its revisions.
      if (own.length > 0) assert.isAbove(Number(response.events[0]!.kv!.modRevision), Number(own.at(-1).kv.modRevision))
      for (const event of response.events) own.push(plain(event))
      if (events.size < watchers.length) return Effect.void
      const isOver = [...events.values()].every((all) => all.slice(-20).some(({ kv }) => kv.key === plain(last)))
      return Deferred.succeed(isOver ? ended : begun, undefined)
    }).pipe(Effect.onError((cause) => Effect.all([begun, ended].map((each) => Deferred.die(each, cause)))))
  )
  yield* Effect.raceFirst(Deferred.await(begun), Deferred.await(ended))
  return Effect.as(Deferred.await(ended), events)
})

const assertSameEvents = (ours: Map<bigint, Array<Fields>>, theirs: typeof ours, from: bigint, compacted: bigint) => {
  assert.deepStrictEqual([...ours.keys()], [...theirs.keys()])
  const comparable = (all: ReadonlyArray<Fields>) =>
    // A compaction of etcd 3.4 drops the deletes of the revision that it keeps. dkv still delivers them.
    all.filter(({ kv, type }) => type === 0 || kv.modRevision !== from)
  for (const id of ours.keys()) {
    const [one, other] = [comparable(ours.get(id)!), comparable(theirs.get(id)!)]
    for (const [at, event] of one.entries()) {
      // What was there before a change may have been compacted before its event was sent.
      const isRace = event.kv.modRevision <= compacted && (!event.prevKv || !other[at]?.prevKv)
      const hidden = isRace ? { prevKv: undefined } : {}
      assert.deepStrictEqual({ ...event, ...hidden }, { ...other[at], ...hidden }, `seed ${seed}, watcher ${id}`)
    }
    assert.strictEqual(one.length, other.length)
  }
}

it.live("dkv answers as etcd does", (test) =>
  Effect.gen(function*() {
    need(test, "etcd")
    const connect = (address: string) => GrpcClient.make({ host: "127.0.0.1", port: Number(address.split(":")[1]) })
    const clients = yield* Effect.forEach([yield* Servers.dkv, yield* Servers.etcd], connect)
    const atBoth = <A, E, R>(use: (client: GrpcClient.GrpcClient) => Effect.Effect<A, E, R>) =>
      Effect.all([use(clients[0]!), use(clients[1]!)], { concurrency: 2 })
    const live = yield* atBoth((client) => watch(client, 0n))
    const prng = new Prng.Prng(seed)
    const errors = new Set<string>()
    let revision = 1
    let compacted = 0n
    for (let count = 0; count < operations; count++) {
      const request = draw(prng, revision)
      const [ours, theirs] = yield* atBoth((client) => ask(client, request))
      const isPossible = ({ message }: Fields) => faultsOf(request, revision).some((fault) => message?.includes(fault))
      if (!isDeepStrictEqual(ours, theirs) && !(isPossible(ours) && isPossible(theirs))) {
        const shown = inspect(plain(request.fields), { depth: null, breakLength: Infinity, compact: true })
        assert.deepStrictEqual(ours, theirs, `seed ${seed}, operation ${count}: ${request.method.name} ${shown}`)
      }
      if (ours.header === undefined) errors.add(ours.message)
      else revision = Number(ours.header.revision)
      if (request.method === KV.method.compact && ours.header !== undefined) compacted = request.fields.revision
    }
    // A delete without an end may follow a put in one transaction, so the last revision has both kinds of event.
    const put = { request: { case: "requestPut" as const, value: { key: last } } }
    const remove = { request: { case: "requestDeleteRange" as const, value: { key: last, rangeEnd: bytes("\0") } } }
    yield* atBoth((client) => client.unary(KV.method.txn, { success: [put, remove] }))
    const [ours, theirs] = yield* Effect.all(live)
    assertSameEvents(ours, theirs, 0n, compacted)
    assert.isAbove(ours.get(0n)!.length, operations / 10)
    assert.isAtLeast(errors.size, 9)
    const late = yield* atBoth((client) => Effect.flatten(watch(client, compacted)))
    assertSameEvents(...late, compacted, compacted)
  }).pipe(Effect.scoped), 30 * 60_000)
