/** The shop: accounts, orders and a nightly job. Nothing here knows on which process it runs. */
import { Actor, Workflows } from "dkv/actors"
import { Config, Cron, Effect, Layer, Option, Schema } from "effect"
import { ClusterCron } from "effect/cluster"
import { Rpc } from "effect/rpc"
import { DurableDeferred, Workflow } from "effect/workflow"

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

/** A customer can cancel an order for a short time. */
export const Cancel = DurableDeferred.make("Cancel")

const OrderLive = Order.toLayer(Effect.fnUntraced(function*({ amount, customer, item }) {
  const account = Account.call(customer)
  // A step runs again if its process dies before the result is stored. With the key, the payment still takes effect once.
  yield* Workflows.step("pay", ({ key }) => account.Withdraw({ amount }, { idempotencyKey: key }), {
    error: Refused,
    undo: (_, { key }) => account.Deposit({ amount }, { idempotencyKey: key }) // if the order fails later
  })
  // The timer is in the store, so it could also be a month.
  const cancelled = yield* Workflows.wait(Cancel, { timeout: "3 seconds" })
  if (Option.isSome(cancelled)) return yield* new Refused({ reason: "cancelled" })
  if (item === "cake") return yield* new Refused({ reason: "sold out" })
  // In the body, a call or a message takes effect once, and needs no key.
  yield* Effect.orDie(Account.call("till").Deposit({ amount }))
}))

/** One of the processes takes the money to the bank each night. */
const NightlyLive = Layer.unwrap(Effect.gen(function*() {
  const night = yield* Config.withDefault(Config.String("NIGHT"), "0 3 * * *")
  const execute = Account.call("till").MoveAll({ to: "bank" })
  return ClusterCron.make({ name: "nightly", cron: Cron.parseUnsafe(night), execute })
}))

export const ShopLive = Layer.mergeAll(AccountLive, OrderLive, NightlyLive)
