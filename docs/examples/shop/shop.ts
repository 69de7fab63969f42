/** The shop: accounts, orders and a nightly job. Nothing here knows on which process it runs. */
import { Actor, ActorError } from "dkv/actors"
import { Config, Cron, Effect, Layer, Schema } from "effect"
import { ClusterCron } from "effect/cluster"
import { Rpc } from "effect/rpc"
import { Activity, DurableClock, Workflow } from "effect/workflow"

export class Refused extends Schema.TaggedError<Refused>()("Refused", { reason: Schema.String }) {}

export const Account = Actor.make("Account", {
  state: Schema.Int, // the balance
  initial: 0,
  calls: [
    Rpc.make("Deposit", { payload: { amount: Schema.Int } }),
    Rpc.make("Withdraw", { payload: { amount: Schema.Int }, error: Refused }),
    Rpc.make("MoveAll", { payload: { to: Schema.String } })
  ]
})

const AccountLive = Account.toLayer((self) => ({
  Deposit: ({ amount }) => self.set(self.state + amount),
  Withdraw: ({ amount }) =>
    amount > self.state ? Effect.fail(new Refused({ reason: "too little money" })) : self.set(self.state - amount),
  // The message and the new balance are one commit, so the money is never in both accounts, or in neither.
  MoveAll: ({ to }) => Effect.andThen(Account.send(to).Deposit({ amount: self.state }), self.set(0))
}))

export const Order = Workflow.make("Order", {
  payload: { id: Schema.Int, customer: Schema.String, item: Schema.String, amount: Schema.Int },
  error: Refused,
  idempotencyKey: ({ id }) => String(id)
})

const OrderLive = Order.toLayer(Effect.fnUntraced(function*({ amount, customer, item }) {
  yield* Order.withCompensation(
    step("pay", (once) => Account.call(customer).Withdraw({ amount }, once)),
    // runs if the order fails later
    () => Effect.orDie(step("refund", (once) => Account.call(customer).Deposit({ amount }, once)))
  )
  // The timer is in the store, so it could also be a month.
  yield* DurableClock.sleep({ name: "packing", duration: "3 seconds", inMemoryThreshold: 0 })
  if (item === "cake") return yield* new Refused({ reason: "sold out" })
  yield* step("book", (once) => Account.call("till").Deposit({ amount }, once))
}))

/** An activity runs again if its process dies before the result is stored. With the key, its call still takes effect once. */
const step = <R>(name: string, call: (once: Actor.CallOptions) => Effect.Effect<void, Refused | ActorError, R>) =>
  Activity.make({
    name,
    error: Refused,
    execute: Activity.idempotencyKey(name).pipe(
      Effect.flatMap((idempotencyKey) => call({ idempotencyKey })),
      Effect.retry({ while: Schema.is(ActorError) }) // the call had no answer in time
    )
  })

/** One of the processes takes the money to the bank each night. */
const NightlyLive = Layer.unwrap(Effect.gen(function*() {
  const night = yield* Config.withDefault(Config.String("NIGHT"), "0 3 * * *")
  const execute = Account.call("till").MoveAll({ to: "bank" })
  return ClusterCron.make({ name: "nightly", cron: Cron.parseUnsafe(night), execute })
}))

export const ShopLive = Layer.mergeAll(AccountLive, OrderLive, NightlyLive)
