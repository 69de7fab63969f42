import { KV, Watch } from "@dkv/protocol/internal/etcd"
import type { WatchResponse } from "@dkv/protocol/internal/etcd"
import { assert, it } from "@effect/vitest"
import { Effect, Stream } from "effect"
import { bytes, member, text } from "./Clients.ts"

const all = { key: bytes("k"), rangeEnd: bytes("l") }
const keysOf = ({ events }: WatchResponse) => events.map(({ kv }) => text(kv!.key))

it.live("requests are answered in their order, and a watcher that is refused does not end the stream", () =>
  Effect.gen(function*() {
    const { put, watch } = yield* member
    const revision = yield* put("other")
    const { next, send } = yield* watch()
    const requests = [
      { ...all, watchId: 1n },
      all,
      { ...all, watchId: 1n },
      { key: bytes("l"), rangeEnd: bytes("k") },
      { key: new Uint8Array(9000) },
      { ...all, startRevision: -1n },
      { ...all, startRevision: 1000n }
    ]
    for (const request of requests) yield* send("createRequest", request)
    for (const watchId of [0n, 0n, 99n]) yield* send("cancelRequest", { watchId })
    const answers = yield* Effect.replicateEffect(next, requests.length + 1)
    assert.deepStrictEqual(answers.map(({ canceled, created, watchId }) => `${watchId} ${created} ${canceled}`), [
      "1 true false",
      "0 true false",
      ...Array.from({ length: 4 }, () => "-1 true true"),
      "2 true false",
      "0 false true"
    ])
    assert.isTrue(answers.every(({ header }) => header!.revision === revision))
    assert.deepStrictEqual([2, 3, 5].map((at) => answers[at]!.cancelReason), [
      "mvcc: duplicate watch ID provided on the WatchStream",
      "mvcc: watcher range is empty",
      "etcdserver: mvcc: required revision has been compacted"
    ])
    yield* put("k")
    assert.deepInclude(yield* next, { watchId: 1n })
  }))

it.live("a watcher from a compacted revision is created and then cancelled", () =>
  Effect.gen(function*() {
    const { put, unary, watch } = yield* member
    // While a stream is open, the member keeps recent changes in memory.
    yield* (yield* watch()).ask("createRequest", { key: bytes("other") })
    yield* put("k")
    const revision = yield* put("k")
    yield* unary(KV.method.compact, { revision, physical: true })
    const { ask, next } = yield* watch()
    assert.deepInclude(yield* ask("createRequest", { ...all, startRevision: revision - 1n }), {
      created: true,
      canceled: false
    })
    assert.deepInclude(yield* next, { watchId: 0n, canceled: true, compactRevision: revision })
  }))

it.live("progress comes after the events of its revision, and never while a watcher is ahead", () =>
  Effect.gen(function*() {
    const { put, watch } = yield* member
    for (let count = 0; count < 50; count++) yield* put("k")
    const revision = yield* put("other")
    const { ask, next, send } = yield* watch()
    yield* send("createRequest", { ...all, startRevision: 1n })
    yield* send("progressRequest")
    let events = 0
    let response = yield* next
    for (; response.watchId !== -1n; response = yield* next) events += response.events.length
    assert.deepStrictEqual([events, response.header!.revision], [50, revision])
    yield* ask("createRequest", { key: bytes("later"), startRevision: revision + 10n })
    yield* send("progressRequest")
    assert.deepInclude(yield* ask("createRequest", { key: bytes("marker") }), { created: true })
  }))

it.live("only an idle watcher that has asked for it gets progress by itself", () =>
  Effect.gen(function*() {
    const { put, watch } = yield* member
    const { ask, next } = yield* watch()
    yield* ask("createRequest", all)
    yield* ask("createRequest", { ...all, progressNotify: true, startRevision: 1000n })
    yield* ask("createRequest", { ...all, progressNotify: true })
    const revision = yield* put("other")
    const { events, header, watchId } = yield* next
    assert.deepStrictEqual([watchId, events, header!.revision], [2n, [], revision])
  }))

it.live("a large revision is one response for each watcher, or fragments that follow each other", () =>
  Effect.gen(function*() {
    const { put, unary, watch } = yield* member
    const keys = Array.from({ length: 30 }, (_, at) => `k${10 + at}`)
    for (const key of keys) yield* put(key, "x".repeat(120_000))
    const { ask, next } = yield* watch()
    for (const fragment of [true, false, true]) yield* ask("createRequest", { ...all, prevKv: true, fragment })
    yield* unary(KV.method.deleteRange, all)
    const responses = yield* Effect.replicateEffect(next, 7)
    for (const watchId of [0n, 1n, 2n]) {
      const first = responses.findIndex((response) => response.watchId === watchId)
      const own = responses.slice(first, first + (watchId === 1n ? 1 : 3))
      assert.deepStrictEqual(own.flatMap(keysOf), keys)
      assert.deepStrictEqual(own.map(({ fragment }) => fragment), watchId === 1n ? [false] : [true, true, false])
      assert.isTrue(own.every(({ events }) => events.every(({ prevKv }) => prevKv!.value.length === 120_000)))
    }
  }))

it.live("revisions that are small alone do not make a response above the 4 MiB that many clients take", () =>
  Effect.gen(function*() {
    const { put, unary, watch } = yield* member
    const keys = Array.from({ length: 6 }, (_, at) => `k${at}`)
    let revision = 0n
    for (const key of keys) revision = yield* put(key, "x".repeat(1_000_000))
    for (const key of keys) yield* unary(KV.method.deleteRange, { key: bytes(key) })
    const { ask, next } = yield* watch()
    yield* ask("createRequest", { ...all, prevKv: true, startRevision: revision + 1n })
    for (const key of keys) assert.deepStrictEqual(keysOf(yield* next), [key])
  }))

it.live("a stream ends when it has no more requests and no watcher, so closed watchers of jetcd hold no stream", () =>
  Effect.gen(function*() {
    const { put, streaming, unary } = yield* member
    const create = { requestUnion: { case: "createRequest", value: { ...all, startRevision: 1n } } } as const
    const cancel = { requestUnion: { case: "cancelRequest", value: { watchId: 0n } } } as const
    const answersTo = (...requests: Array<typeof create | typeof cancel>) =>
      Stream.runCollect(Stream.map(streaming(Watch.method.watch, Stream.make(...requests)), (each) => each.canceled))
    assert.deepStrictEqual(yield* answersTo(create, cancel), [false, true])
    yield* unary(KV.method.compact, { revision: yield* put("other") })
    assert.deepStrictEqual(yield* answersTo(create), [false, true])
  }))
