/** Commits and calls that fail, or arrive late, at a chosen moment. */
import { ClientError } from "@dkv/client"
import { assert, it } from "@effect/vitest"
import { Deferred, Effect, Fiber, Option, Schema, Stream } from "effect"
import { ClusterSchema, Entity } from "effect/cluster"
import { Rpc } from "effect/rpc"
import { Socket } from "effect/socket"
import { Actor, Commit } from "../src/index.ts"
import type { Transport } from "../src/internal.ts"
import * as Runners from "./Runners.ts"
import { inVirtualTime } from "./Virtual.ts"

const { Persisted, WithTransaction } = ClusterSchema

const Worker = Entity.make("Worker", [
  Rpc.make("Numbers", { success: Schema.Int, stream: true }).annotate(Persisted, true),
  Rpc.make("Hang").annotate(Persisted, true),
  Rpc.make("Append", { payload: { text: Schema.String } }).annotate(Persisted, true).annotate(WithTransaction, true)
])

/** `onEvent` gets what the handlers do. */
const workers = (onEvent: (event: string) => void = () => {}) => {
  const note = (event: string) => Effect.sync(() => onEvent(event))
  return Worker.toLayer({
    Numbers: () => Stream.tap(Stream.rechunk(Stream.range(1, 3), 1), (number) => note(`chunk ${number}`)),
    Hang: () => Effect.onInterrupt(Effect.andThen(note("begun"), Effect.never), () => note("interrupted")),
    Append: Effect.fnUntraced(function*({ payload: { text } }) {
      if (text === "a") yield* Effect.sleep(500)
      yield* Commit.put("text", Option.getOrElse(yield* Commit.getString("text"), () => "") + text)
      yield* note(text)
    })
  })
}

const worker = Effect.map(Worker.client, (make) => make("one"))

/** The next `count` commits fail. With `Unknown`, they have taken effect. */
const outage = (reason: "Unavailable" | "Unknown") => {
  const state = { count: 0 }
  const failure = Effect.delay(Effect.fail(new ClientError({ reason, message: "no answer" })), 500)
  const around: Runners.Faulty["around"] = (commit) =>
    Effect.suspend(() => {
      if (state.count === 0) return commit
      state.count--
      return reason === "Unknown" ? Effect.andThen(commit, failure) : failure
    })
  return { state, around }
}

const secondsMax = 20

it.effect("a stream goes on after a chunk whose commit had no answer", () =>
  inVirtualTime(
    Effect.gen(function*() {
      const { process } = yield* Runners.make
      const { around, state } = outage("Unknown")
      yield* process(workers((event) => state.count = Number(event === "chunk 2")), {}, { around })
      const client = yield* (yield* process(undefined, {}, { around: Effect.delay(1000) })).run(worker)
      assert.deepStrictEqual(yield* Stream.runCollect(client.Numbers()), [1, 2, 3])
    }),
    secondsMax
  ))

it.effect("an acknowledgement and an interrupt outlast an outage, so that the entity does not wait for ever", () =>
  inVirtualTime(
    Effect.gen(function*() {
      const { process } = yield* Runners.make
      const { around, state } = outage("Unavailable")
      const seen: Array<string> = []
      const sees = (event: string) => Runners.until(Effect.sync(() => seen.includes(event)), Boolean)
      yield* process(workers((event) => {
        seen.push(event)
        if (event === "chunk 2" || event === "begun") state.count = 3
      }))
      const client = yield* (yield* process(undefined, {}, { around })).run(worker)
      assert.deepStrictEqual(yield* Stream.runCollect(client.Numbers()), [1, 2, 3])
      yield* Effect.race(client.Hang(), sees("begun"))
      yield* sees("interrupted")
    }),
    secondsMax
  ))

it.effect("a stream whose request was stored without an answer does not block its entity", () =>
  inVirtualTime(
    Effect.gen(function*() {
      const { process } = yield* Runners.make
      const { around, state } = outage("Unknown")
      yield* process(workers(), { sharding: { entityTerminationTimeout: 0 } })
      const client = yield* (yield* process(undefined, {}, { around })).run(worker)
      state.count = 1
      assert.strictEqual((yield* Effect.flip(Stream.runDrain(client.Numbers())))._tag, "PersistenceError")
      assert.isTrue(Option.isSome(yield* Effect.timeoutOption(client.Append({ text: "b" }), 10_000)))
    }),
    secondsMax
  ))

it.effect("the transactions of an entity keep their order in an outage", () =>
  inVirtualTime(
    Effect.gen(function*() {
      const { client: store, process } = yield* Runners.make
      const { around, state } = outage("Unavailable")
      let commits = 0
      yield* process(workers(() => state.count = Number(++commits === 1)), {}, { around })
      const client = yield* (yield* process()).run(worker)
      yield* client.Append({ text: "a" }, { discard: true })
      yield* client.Append({ text: "b" })
      assert.deepStrictEqual(yield* store.getString("text"), Option.some("ab"))
    }),
    secondsMax
  ))

class Empty extends Schema.TaggedError<Empty>()("Empty", {}) {}

const Jar = Actor.make("Jar", {
  state: Schema.Int,
  initial: 0,
  calls: [Rpc.make("Fill"), Rpc.make("Take", { error: Empty })]
})

const jars = Jar.toLayer((self) => ({
  Fill: () => self.set(self.state + 1),
  Take: () => self.state === 0 ? Effect.fail(new Empty()) : self.set(self.state - 1)
}))

for (const when of ["before", "after"]) {
  it.effect(`a call takes effect once if its connection breaks ${when} its commit`, () =>
    inVirtualTime(
      Effect.gen(function*() {
        const { process } = yield* Runners.make
        const broken = yield* Deferred.make<never, Socket.SocketError>()
        const cut = Effect.andThen(
          Deferred.fail(broken, new Socket.SocketError({ reason: new Socket.SocketCloseError({ code: 1006 }) })),
          Effect.sleep(500)
        )
        let isArmed = false
        const around: Runners.Faulty["around"] = (commit) =>
          Effect.suspend(() =>
            !isArmed ? commit : when === "before" ? Effect.andThen(cut, commit) : Effect.tap(commit, cut)
          )
        yield* process(jars, {}, { around })
        const transport = (sound: Transport.Transport): Transport.Transport => ({
          ...sound,
          connect: (address, secret) =>
            Effect.map(sound.connect(address, secret), (socket) =>
              isArmed ? socket : Socket.make({
                reader: Effect.map(socket.reader, (reader) => ({
                  ...reader,
                  pull: Effect.raceFirst(reader.pull, Deferred.await(broken))
                })),
                writer: socket.writer
              }))
        })
        const { run } = yield* process(undefined, {}, { transport })
        yield* run(Effect.flip(Jar.call("one").Take()))
        isArmed = true
        yield* run(Jar.call("one").Fill())
        assert.strictEqual(yield* Effect.delay(run(Jar.state("one")), 2000), 1)
      }),
      secondsMax
    ))
}

it.effect("a call and a message take effect once after a commit that had no answer", () =>
  inVirtualTime(
    Effect.gen(function*() {
      const { process } = yield* Runners.make
      const { around, state } = outage("Unknown")
      yield* process(jars, {}, { around })
      const { run } = yield* process()
      for (const way of ["call", "send"] as const) {
        yield* run(Jar.call("one").Fill())
        state.count = 1
        yield* run(Jar[way]("one").Fill())
      }
      assert.strictEqual(yield* Effect.delay(run(Jar.state("one")), 3000), 4)
    }),
    secondsMax
  ))

it.effect("a runner that learns from a timer that its lock has moved stops reading the timers", () =>
  inVirtualTime(
    Effect.gen(function*() {
      const { client, process } = yield* Runners.make
      let transactions = 0
      const around: Runners.Faulty["around"] = (commit) => Effect.tap(commit, Effect.sync(() => transactions++))
      const { run } = yield* process(jars, {}, { around })
      yield* run(Jar.send("one").Fill(undefined, { delay: 2000 }))
      const waiting = yield* Effect.forkChild(Effect.sleep(4000))
      yield* run(Jar.call("one").Fill())
      for (const { key } of (yield* client.page({ prefix: "actors/lock/" })).kvs) {
        yield* client.delete(key)
        yield* client.put(key, "another runner")
      }
      yield* Fiber.join(waiting)
      const before = transactions
      yield* Effect.sleep(2000)
      assert.strictEqual(transactions, before)
    }),
    secondsMax
  ))

it.effect("a runner that has not noticed the loss of its locks commits no message of an actor", () =>
  inVirtualTime(
    Effect.gen(function*() {
      const { client, owners, process } = yield* Runners.make
      const { run } = yield* process(jars)
      yield* owners
      yield* client.deleteRange({ prefix: "actors/lock/" })
      for (let shard = 1; shard <= 12; shard++) yield* client.put(`actors/lock/default:${shard}`, "another runner")
      yield* run(Jar.send("one").Fill())
      assert.strictEqual(yield* Effect.delay(run(Jar.state("one")), 2000), 0)
    }),
    secondsMax
  ))

it.effect("a call takes effect once if its commit has no answer, and its runner loses the lock meanwhile", () =>
  inVirtualTime(
    Effect.gen(function*() {
      const { process } = yield* Runners.make
      const { around, state } = outage("Unknown")
      const { actors: { session } } = yield* process(jars, {}, { around })
      // The caller learns late that the lease has ended.
      let lateMillis = 0
      const { run } = yield* process(undefined, {}, { followDelay: Effect.suspend(() => Effect.sleep(lateMillis)) })
      yield* run(Jar.call("one").Fill())
      state.count = 1
      lateMillis = 3000
      yield* Effect.forkChild(Effect.delay(session.end((yield* session.tenure).lease, "a test"), 100))
      yield* run(Jar.call("one").Fill())
      assert.strictEqual(yield* run(Jar.state("one")), 2)
    }),
    secondsMax
  ))
