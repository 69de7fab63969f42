/**
 * The simulated actors, entities and workflows. All that they do ends as a numbered entry of a _lane_ in a journal. So an entry that
 * is lost, doubled or early shows there.
 */
import { Actor, type Actors, Commit } from "@dkv/hosting"
import { Simulation } from "@dkv/hosting/simulation"
import { Effect, Layer, Option, Random, Schema, Stream } from "effect"
import { ClusterSchema, Entity } from "effect/cluster"
import { Rpc } from "effect/rpc"
import { Activity, DurableClock, DurableDeferred, Workflow } from "effect/workflow"

const { Persisted, WithTransaction } = ClusterSchema
const lane = Schema.String

export class Refused extends Schema.TaggedError<Refused>()("Refused", {}) {}

const entry = { payload: { lane, number: Schema.Int }, success: Schema.String }

const firstCalls = [
  Rpc.make("Append", entry),
  Rpc.make("Flaky", entry),
  Rpc.make("Count", { payload: { lane } }),
  Rpc.make("Try", { payload: { lane }, error: Refused }),
  Rpc.make("Later", { payload: { lane, millis: Schema.Int } }),
  Rpc.make("Move", { payload: { lane, millis: Schema.Int } })
]

const FirstJournal = Actor.make("Journal", { state: Schema.String, initial: "", calls: firstCalls })

/** Its state is a text of words `lane=number`. The first release lacks `Extend`, which does the same as `Append`. */
export const Journal = Actor.make("Journal", {
  state: Schema.String,
  initial: "",
  calls: [...firstCalls, Rpc.make("Extend", entry)]
})

const Visit = Rpc.make("Visit", { payload: { lane } })

const FirstGuest = Actor.make("Guest", {
  state: Schema.Struct({ visits: Schema.Int }),
  initial: { visits: 0 },
  calls: [Visit]
})

/** The first release lacks the field `stars`, which only grows. */
export const Guest = Actor.make("Guest", {
  state: Schema.Struct({ visits: Schema.Int, stars: Schema.optionalKey(Schema.Int) }),
  initial: { visits: 0 },
  calls: [Visit]
})

export const guests = ["g0", "g1", "g2"]

/** Counts the calls that have shown a state of a relay before its commit. */
export const Witness = Actor.make("Witness", {
  state: Schema.Int,
  initial: 0,
  calls: [Rpc.make("See", { payload: { relay: Schema.String, count: Schema.Int } })]
})

export const Bomb = Actor.make("Bomb", { state: Schema.Null, initial: null, calls: [Rpc.make("Explode")] })

/** Numbers its messages to a journal by its state. */
export const Relay = Actor.make("Relay", {
  state: Schema.Int,
  initial: 0,
  calls: [Rpc.make("Forward", { payload: { count: Schema.Int } })]
})

export const Clerk = Entity.make("Clerk", [
  Rpc.make("Write", { payload: { lane }, primaryKey: ({ lane }) => lane, success: Schema.String })
    .annotate(Persisted, true).annotate(WithTransaction, true),
  Rpc.make("Count", { payload: { lane } }).annotate(Persisted, true).annotate(WithTransaction, true),
  Rpc.make("Sign").annotate(Persisted, true),
  Rpc.make("Numbers", { payload: { count: Schema.Int }, success: Schema.Int, stream: true }).annotate(Persisted, true)
])

const ofWorkflow = {
  payload: { id: Schema.String },
  success: Schema.String,
  idempotencyKey: ({ id }: { readonly id: string }) => id
}
export const Order = Workflow.make("Order", ofWorkflow)
const Parcel = Workflow.make("Parcel", ofWorkflow)
export const Trip = Workflow.make("Trip", {
  payload: { id: Schema.String, fails: Schema.Boolean, hasChild: Schema.Boolean },
  error: Refused,
  idempotencyKey: ({ id }) => id
})
export const Approval = DurableDeferred.make("Approval", { success: Schema.String })

export const journals = ["j0", "j1", "j2", "j3", "j4"]

export const journalOf = (lane: string): string =>
  journals[[...lane].reduce((sum, character) => sum + character.charCodeAt(0), 0) % journals.length]!

/** Each `Count` adds one to this key, so that transactions conflict. */
export const counterKey = "counter"

/** A handler writes the address of its runner here. */
export const signatureKey = (shard: string): string => `signature/${shard}`

/** Some handlers take long, so that faults meet them at work. */
const pause = Effect.gen(function*() {
  if ((yield* Random.next) < 0.2) yield* Effect.sleep(yield* Random.nextBetween(0, 200))
})

const work = Effect.gen(function*() {
  yield* pause
  const { shardId } = Option.getOrThrow(yield* Effect.serviceOption(Entity.CurrentAddress))
  const { host, port } = Option.getOrThrow(yield* Effect.serviceOption(Entity.CurrentRunnerAddress))
  yield* Commit.put(signatureKey(`${shardId.group}:${shardId.id}`), `${host}:${port}`)
})

const append = (lane: string, number = 1) => Effect.orDie(Journal.send(journalOf(lane)).Append({ lane, number }))

/** An actor that signs has a transaction of its own, so most do not. */
const act = Effect.flatMap(Random.next, (chance) => chance < 0.25 ? work : pause)

const count = Effect.gen(function*() {
  const before = Option.getOrElse(yield* Commit.getString(counterKey), () => "0")
  yield* work
  yield* Commit.put(counterKey, String(Number(before) + 1))
})

const journal = (self: Parameters<Parameters<typeof FirstJournal.toLayer>[0]>[0]) => {
  let flakyAttempts = 0
  const add = (entry: string) => Effect.suspend(() => Effect.as(self.set(`${self.state} ${entry}`), entry))
  return {
    Append: Effect.fnUntraced(function*({ lane, number }) {
      // Other handlers change this key, so some commits conflict.
      if ((yield* Random.next) < 0.2) yield* Commit.get(signatureKey("default:1"))
      return yield* Effect.tap(add(`${lane}=${number}`), act)
    }),
    // After a few defects, the pause is so long that the later messages leave the memory.
    Flaky: Effect.fnUntraced(function*({ lane, number }) {
      const entry = yield* add(`${lane}=${number}`)
      if (++flakyAttempts % 5 !== 0) return yield* Effect.die("a service is down")
      return entry
    }),
    Count: ({ lane }) => Effect.andThen(add(`${lane}=1`), count),
    Try: Effect.fnUntraced(function*({ lane }) {
      yield* add(`${lane}=1`)
      yield* act
      if (yield* Random.nextBoolean) return yield* new Refused()
    }),
    Later: ({ lane, millis }) => Effect.andThen(act, self.after(millis).Append({ lane, number: 1 })),
    Move: ({ lane, millis }) =>
      self.state.includes(` ${lane}=`)
        ? Effect.void
        : Effect.andThen(act, self.timer(lane).after(millis).Append({ lane, number: 1 }))
  } satisfies Actor.Handlers<(typeof firstCalls)[number]>
}

const relays = (options: Actor.LayerOptions) =>
  Relay.toLayer((self) => ({
    Forward: Effect.fnUntraced(function*({ count }) {
      // The witness may be down, and the relay goes on without it.
      if (count === 1) {
        yield* Effect.ignore(Witness.call("one").See({ relay: self.id, count: self.state }, { timeout: 1000 }))
      }
      for (let sent = 0; sent < count; sent++) {
        yield* self.set(self.state + 1)
        yield* append(self.id, self.state)
      }
      yield* act
    })
  }), options)

const WitnessLive = Witness.toLayer((self) => ({
  See: ({ count, relay }) =>
    Effect.flatMap(
      Effect.option(Relay.state(relay)),
      (stored) => Option.exists(stored, (sent) => sent < count) ? self.set(self.state + 1) : Effect.void
    )
}))

const BombLive = Bomb.toLayer(() => ({ Explode: () => Effect.andThen(pause, Simulation.endProcess) }))

const ClerkLive = Clerk.toLayer({
  Write: ({ payload: { lane } }) => append(lane).pipe(Effect.andThen(work), Effect.as(lane)),
  Count: Effect.fnUntraced(function*({ payload: { lane } }) {
    yield* count
    yield* append(lane)
  }),
  Sign: () => work,
  Numbers: (request) => {
    const from = Option.getOrElse(request.lastSentChunkValue, () => 0) + 1
    const numbers = Array.from({ length: request.payload.count - from + 1 }, (_, at) => from + at)
    return Stream.tap(Stream.rechunk(Stream.fromIterable(numbers), 1), () => Effect.sleep(50))
  }
})

const step = (name: string, lane: string, number: number) =>
  Activity.make({ name, execute: Effect.andThen(work, append(lane, number)) }).annotate(WithTransaction, true)

/** The lane of an order gets these many entries. */
export const orderSteps = 3

const OrderLive = Order.toLayer(Effect.fnUntraced(function*({ id }) {
  yield* step("pay", id, 1)
  const parcel = yield* Parcel.execute({ id })
  const approval = yield* DurableDeferred.await(Approval)
  yield* step("close", id, 3)
  return `${parcel} ${approval}`
}))

const ParcelLive = Parcel.toLayer(Effect.fnUntraced(function*({ id }) {
  yield* Activity.make({ name: "weigh", execute: work })
  yield* DurableClock.sleep({ name: "packing", duration: 700, inMemoryThreshold: 0 })
  yield* step("pack", id, 2)
  return id
}))

/** The lanes of the steps of a trip. Each gets the entry 1 when its step is done, and 2 when it is undone. */
export const bookingsOf = (id: string): ReadonlyArray<string> =>
  ["flight", "hotel", "car"].map((step) => `${id}.${step}`)

export const childOf = (id: string): string => `${id}.child`

const TripLive = Trip.toLayer(Effect.fnUntraced(function*({ fails, hasChild, id }) {
  const [flight, hotel, car] = bookingsOf(id).map((lane) =>
    Trip.withCompensation(step(lane, lane, 1), () => step(`undo ${lane}`, lane, 2))
  )
  yield* flight!
  if (hasChild) yield* Trip.execute({ id: childOf(id), fails: false, hasChild: false })
  yield* hotel!
  yield* DurableClock.sleep({ name: "waiting", duration: 300, inMemoryThreshold: 0 })
  yield* car!
  if (id.endsWith(childOf(""))) return
  yield* DurableDeferred.await(Approval)
  if (fails) yield* Activity.make({ name: "pay", error: Refused, execute: Effect.andThen(work, new Refused()) })
}))

/** With `pauses`, a flaky message needs more attempts than it has. So it pauses its inbox until the operator retries it. */
export const releases = (
  runAhead: boolean,
  pauses: boolean
): Record<"first" | "next", Layer.Layer<never, never, Actors.Services>> => {
  const options = { runAhead, maxIdleTime: 5000, attempts: pauses ? 4 : undefined }
  const both = Layer.mergeAll(relays(options), WitnessLive, BombLive, ClerkLive, OrderLive, ParcelLive, TripLive)
  return {
    first: Layer.mergeAll(
      both,
      FirstJournal.toLayer(journal, options),
      FirstGuest.toLayer(
        (self) => ({ Visit: ({ lane }) => Effect.andThen(self.set({ visits: self.state.visits + 1 }), append(lane)) }),
        options
      )
    ),
    next: Layer.mergeAll(
      both,
      Journal.toLayer((self) => ({ ...journal(self), Extend: journal(self).Append }), options),
      Guest.toLayer((self) => ({
        Visit: ({ lane }) =>
          Effect.andThen(self.set({ visits: self.state.visits + 1, stars: (self.state.stars ?? 0) + 1 }), append(lane))
      }), options)
    )
  }
}
