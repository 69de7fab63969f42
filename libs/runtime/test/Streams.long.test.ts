/** Persisted streams whose callers are slow or gone. */
import { ClientError } from "@dkv/client"
import { assert, it } from "@effect/vitest"
import { Effect, Fiber, Latch, Logger, Schema, Stream } from "effect"
import { ClusterSchema, Entity } from "effect/cluster"
import { Rpc } from "effect/rpc"
import { MessageRepairs, type Store } from "../src/admin.ts"
import * as Limits from "@dkv/shards/base/Limits"
import * as Records from "@dkv/shards/storage/Records"
import * as Runners from "./Runners.ts"
import { failureOf, inVirtualTime } from "./Virtual.ts"

const Source = Entity.make("Source", [
  Rpc.make("Numbers", { success: Schema.Int, stream: true }),
  Rpc.make("Ping")
]).annotateRpcs(ClusterSchema.Persisted, true)

const sources = Source.toLayer({ Numbers: () => Stream.rechunk(Stream.range(1, 5), 1), Ping: () => Effect.void })
const source = Effect.map(Source.client, (make) => make("one"))
const options = { sharding: { entityTerminationTimeout: 0 } }
const endMillis = Limits.streamSilenceMillis + 2 * Limits.streamHeartbeatMillis

/** A caller that reads nothing until the gate opens, so that a chunk waits for its acknowledgement. */
const stalled = Effect.gen(function*() {
  const cluster = yield* Runners.make
  const owner = yield* cluster.process(sources, options)
  const caller = yield* cluster.process()
  const gate = yield* Latch.make()
  const numbers = (yield* caller.run(source)).Numbers(undefined, { streamBufferSize: 1 })
  const reading = yield* Effect.forkChild(Stream.runCollect(Stream.tap(numbers, () => gate.await)))
  yield* Effect.sleep(2000)
  return { ...cluster, owner, caller, read: Effect.andThen(gate.open, Fiber.join(reading)) }
})

it.effect("a stream whose caller is gone ends with a defect, and its entity goes on", () =>
  inVirtualTime(Effect.gen(function*() {
    const { caller, owner, read } = yield* stalled
    yield* caller.setCut(true)
    yield* Effect.timeout((yield* owner.run(source)).Ping(), endMillis)
    yield* caller.setCut(false)
    assert.match(yield* failureOf(read), /Numbers of Source "one" was ended, because its caller has sent no/)
  })))

it.effect("the next owner ends a stream whose caller is gone", () =>
  inVirtualTime(Effect.gen(function*() {
    const { caller, keys, owner, process } = yield* stalled
    yield* caller.setCut(true)
    yield* owner.stop
    yield* process(sources, options)
    yield* Effect.sleep(endMillis)
    assert.isEmpty(yield* keys("shard/"))
    assert.lengthOf(yield* keys("finished/failed/"), 1)
  })))

it.effect("an acknowledgement that arrives while a stream is being ended does not block its entity", () =>
  inVirtualTime(Effect.gen(function*() {
    const given = yield* stalled
    const { caller, client, owner, process } = given
    yield* caller.setCut(true)
    yield* owner.stop
    const { pending, record } = yield* operator(given)
    const { replies } = Records.decode<Records.Replies>((yield* client.page({ prefix: "actors/reply/" })).kvs[0]!)
    const acknowledged = Records.encode({ ...record, ack: { id: "1", replyId: replies.at(-1)!.id } })
    let isNextLate = false
    // The pause lets the owner start the handler before its final reply is stored.
    const around: Runners.Faulty["around"] = (commit) =>
      Effect.gen(function*() {
        if (isNextLate) {
          isNextLate = false
          yield* Effect.andThen(client.put(pending.key, acknowledged), Effect.sleep(1000))
        }
        return yield* commit
      })
    const next = yield* process(sources, options, { around })
    yield* Effect.sleep(Limits.streamSilenceMillis / 2)
    isNextLate = true
    yield* Runners.until(given.keys("finished/failed/"), (keys) => keys.length === 1)
    assert.isFalse(isNextLate)
    yield* Effect.timeout((yield* next.run(source)).Ping(), 5000)
  })))

it.effect("a caller warns once that its heartbeats fail", () =>
  Effect.gen(function*() {
    const lines: Array<string> = []
    const logger = Logger.make(({ message }) => void lines.push(String(message)))
    const cut = Effect.gen(function*() {
      yield* (yield* stalled).caller.setCut(true)
      yield* Effect.sleep(Limits.streamSilenceMillis)
    })
    yield* inVirtualTime(Effect.provideService(cut, Logger.CurrentLoggers, new Set([logger])))
    assert.lengthOf(lines.filter((line) => line.startsWith("could not send the heartbeat of a stream")), 1)
  }))

it.effect("a slow caller keeps its stream beyond the limit, also after it has lost its lease", () =>
  inVirtualTime(Effect.gen(function*() {
    const { caller, client, read } = yield* stalled
    yield* client.revokeLease((yield* caller.actors.session.tenure).lease)
    yield* Effect.sleep(endMillis)
    assert.deepStrictEqual(yield* read, [1, 2, 3, 4, 5])
  })))

/** The request of the stream in its inbox, and a store that has another `transact`. */
const operator = Effect.fnUntraced(function*({ client, owner }: Effect.Success<typeof stalled>) {
  const pending = (yield* client.page({ prefix: "actors/shard/" })).kvs[0]!
  const record = Records.decode<Records.Request>(pending)
  const storeWith = (transact: typeof client.transact): Store => ({
    ...owner.actors.store,
    client: { ...client, transact }
  })
  return { pending, record, storeWith }
})

it.effect("a cancel interrupts the handler of a stream although its caller writes at the same time", () =>
  inVirtualTime(Effect.gen(function*() {
    const given = yield* stalled
    const { client, owner } = given
    const { pending, record, storeWith } = yield* operator(given)
    const heartbeat = yield* Effect.cached(client.put(pending.key, pending.value))
    const store = storeWith((transaction) => Effect.andThen(heartbeat, client.transact(transaction)))
    assert.isTrue(yield* MessageRepairs.end(store, record, "cancelled"))
    yield* Effect.timeout((yield* owner.run(source)).Ping(), 5000)
  })))

it.effect("a second cancel completes one that has only interrupted the handler", () =>
  inVirtualTime(Effect.gen(function*() {
    const given = yield* stalled
    const { client, keys } = given
    const { record, storeWith } = yield* operator(given)
    const busy = Effect.delay(Effect.fail(new ClientError({ reason: "Busy", message: "busy" })), 1000)
    let commits = 0
    const failing = storeWith((transaction) => commits++ === 1 ? client.transact(transaction) : busy)
    yield* Effect.flip(MessageRepairs.end(failing, record, "cancelled"))
    assert.lengthOf(yield* keys("finished/replies/"), 1)
    assert.isTrue(yield* MessageRepairs.end(storeWith(client.transact), record, "cancelled"))
    assert.lengthOf(yield* keys("finished/failed/"), 1)
  })))

it.effect("seed 8009: a stream loses no chunk if its entity restarts during the commit of one", () =>
  inVirtualTime(Effect.gen(function*() {
    let [isStuck, pings] = [false, 0]
    const around: Runners.Faulty["around"] = (commit) =>
      Effect.suspend(() => isStuck ? (isStuck = false, Effect.never) : commit)
    const resuming = Source.toLayer(
      {
        Numbers: (
          { nextSequence }
        ) => (isStuck = nextSequence === 0, Stream.rechunk(Stream.range(nextSequence + 1, 3), 1)),
        Ping: () => pings++ === 0 ? Effect.die("a restart") : Effect.void
      },
      { concurrency: 2 }
    )
    const { process } = yield* Runners.make
    yield* Effect.andThen(process(resuming, options, { around }), Effect.sleep(2000))
    const client = yield* (yield* process()).run(source)
    const [numbers] = yield* Effect.all([Stream.runCollect(client.Numbers()), Effect.delay(client.Ping(), 1000)], {
      concurrency: 2
    })
    assert.deepStrictEqual(numbers, [1, 2, 3])
  })))
