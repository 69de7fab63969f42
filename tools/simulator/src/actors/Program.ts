/**
 * The simulated actors, entities and workflows. All that they do ends as a numbered entry of a _lane_ in a journal. So an entry that
 * is lost, doubled or early shows there.
 */
import { Actor, type Actors, Commit } from "@dkv/actors"
import { Effect, Layer, Option, Random, Schema, Stream } from "effect"
import { ClusterSchema, Entity } from "effect/cluster"
import { Rpc } from "effect/rpc"
import { Activity, DurableClock, DurableDeferred, Workflow } from "effect/workflow"

const { Persisted, WithTransaction } = ClusterSchema
const lane = Schema.String

export class Refused extends Schema.TaggedError<Refused>()("Refused", {}) {}

/** Its state is a text of words `lane=number`. */
export const Journal = Actor.make("Journal", {
  state: Schema.String,
  initial: "",
  calls: [
    Rpc.make("Append", { payload: { lane, number: Schema.Int }, success: Schema.String }),
    Rpc.make("Try", { payload: { lane }, error: Refused }),
    Rpc.make("Later", { payload: { lane, millis: Schema.Int } })
  ]
})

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
const work = Effect.gen(function*() {
  if ((yield* Random.next) < 0.2) yield* Effect.sleep(yield* Random.nextBetween(0, 200))
  const { shardId } = Option.getOrThrow(yield* Effect.serviceOption(Entity.CurrentAddress))
  const { host, port } = Option.getOrThrow(yield* Effect.serviceOption(Entity.CurrentRunnerAddress))
  yield* Commit.put(signatureKey(`${shardId.group}:${shardId.id}`), `${host}:${port}`)
})

const append = (lane: string, number = 1) => Effect.orDie(Journal.send(journalOf(lane)).Append({ lane, number }))

const JournalLive = Journal.toLayer((self) => {
  const add = (entry: string) => Effect.suspend(() => Effect.as(self.set(`${self.state} ${entry}`), entry))
  return {
    Append: Effect.fnUntraced(function*({ lane, number }) {
      // Other handlers change this key, so some commits conflict.
      if ((yield* Random.next) < 0.2) yield* Commit.get(signatureKey("default:1"))
      return yield* Effect.tap(add(`${lane}=${number}`), work)
    }),
    Try: Effect.fnUntraced(function*({ lane }) {
      yield* add(`${lane}=1`)
      yield* work
      if (yield* Random.nextBoolean) return yield* new Refused()
    }),
    Later: ({ lane, millis }) => Effect.andThen(work, self.after(millis).Append({ lane, number: 1 }))
  }
}, { maxIdleTime: "5 seconds" })

const RelayLive = Relay.toLayer((self) => ({
  Forward: Effect.fnUntraced(function*({ count }) {
    for (let sent = 0; sent < count; sent++) {
      yield* self.set(self.state + 1)
      yield* append(self.id, self.state)
    }
    yield* work
  })
}))

const ClerkLive = Clerk.toLayer({
  Write: ({ payload: { lane } }) => append(lane).pipe(Effect.andThen(work), Effect.as(lane)),
  Count: Effect.fnUntraced(function*({ payload: { lane } }) {
    const before = Option.getOrElse(yield* Commit.getString(counterKey), () => "0")
    yield* work
    yield* Commit.put(counterKey, String(Number(before) + 1))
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

export const layer: Layer.Layer<never, never, Actors.Services> = Layer.mergeAll(
  JournalLive,
  RelayLive,
  ClerkLive,
  OrderLive,
  ParcelLive,
  TripLive
)
