/** The application of the shop, with work in each status. */
import { Actor, Actors, DurableStream, Workflows } from "@dkv/hosting"
import { Client } from "@dkv/client"
import * as FreePorts from "@dkv/testing/FreePorts"
import { Effect, Layer, Logger, Schedule, Schema } from "effect"
import { Rpc } from "effect/rpc"
import { DurableDeferred, Workflow } from "effect/workflow"
import * as Advice from "./Advice.ts"

const Moves = DurableStream.make("Moves", { value: Schema.Struct({ added: Schema.Int }) })

const Stock = Actor.make("Stock", {
  state: Schema.Struct({ count: Schema.Int }),
  initial: { count: 0 },
  calls: [
    Rpc.make("Add", { payload: { count: Schema.Int }, success: Schema.Int, error: Schema.TaggedStruct("SoldOut", {}) }),
    Rpc.make("Recount")
  ]
})

const cart = { state: Schema.Unknown, initial: {} }
const Cart = Actor.make("Cart", { ...cart, calls: [Rpc.make("Fill")] })
/** No runner has this call. */
const NewCart = Actor.make("Cart", { ...cart, calls: [Rpc.make("Share")] })

const payload = { number: Schema.Int, item: Schema.Literals(["tea", "coffee", "cocoa", "mate"]) }
const Order = Workflow.make("Order", {
  payload,
  success: Schema.String,
  idempotencyKey: ({ number }) => `order-${number}`
})
const Parcel = Workflow.make("Parcel", { payload, idempotencyKey: ({ number }) => `parcel-${number}` })
const Reminder = Workflow.make("Reminder", { payload: { to: Schema.String }, idempotencyKey: ({ to }) => to })
const Approved = DurableDeferred.make("Approved", {
  success: Schema.Struct({ by: Schema.NonEmptyString, isUrgent: Schema.optional(Schema.Boolean) })
})

/** The first `Recount` of an item dies. An order of coffee waits for approval, one of cocoa pauses once, and one of mate fails. */
const programOf = (recounted: Set<string>, shipped: Array<number>) =>
  Layer.mergeAll(
    Stock.toLayer((self) => ({
      Add: ({ count }) => {
        const sum = self.state.count + count
        return sum < 0
          ? Effect.fail({ _tag: "SoldOut" as const })
          : self.set({ count: sum }).pipe(Effect.andThen(DurableStream.append(Moves, { added: count })), Effect.as(sum))
      },
      Recount: () =>
        recounted.size < recounted.add(self.id).size
          ? Effect.die(new Error("the scanner does not answer"))
          : self.set({ count: 99 })
    }), { attempts: 1, deadLetters: true }),
    Cart.toLayer((self) => ({
      Fill: () => self.set({ items: { $map: [["tea", 2]] }, since: { $date: "2026-03-01T14:30:00.000Z" } })
    })),
    Reminder.toLayer(() => Workflows.sleep("a month", "30 days")),
    Parcel.toLayer(() => Workflows.step("pack", Effect.sleep(300))),
    Workflows.configure(Order, { onError: "fail" }).toLayer(Effect.fnUntraced(function*({ item, number }) {
      yield* Effect.orDie(Stock.call("boxes").Add({ count: -1 }))
      const pay = ({ attempt }: Workflows.Attempt) =>
        attempt <= (item === "cocoa" ? 3 : 2)
          ? Effect.fail("the bank does not answer")
          : Effect.succeed(`receipt-${number}`)
      yield* Workflows.step("pay", pay, { success: Schema.String, retry: { attempts: 3 }, undo: () => Effect.void })
      if (item === "mate") return yield* Effect.die(new Error("no warehouse has this item"))
      yield* Parcel.execute({ item, number })
      if (item === "coffee") yield* Workflows.wait(Approved, { timeout: "3 days" })
      yield* Workflows.step("ship", Effect.delay(Effect.sync(() => shipped.push(number)), 200))
      return "shipped"
    })),
    Actors.expose([{ actor: Stock, calls: ["Add", "Recount"], state: true }, { workflow: Order, events: [Approved] }])
  )

/** Starts two runners. */
export const run = Effect.fnUntraced(function*(endpoints: ReadonlyArray<string>) {
  const shipped: Array<number> = []
  const advice = yield* Advice.make
  const program = Layer.merge(programOf(new Set(), shipped), advice.layer)
  const login = { user: "root", password: "root-secret" }
  const [context] = yield* Effect.forEach(yield* FreePorts.take(2), (port) =>
    program.pipe(
      Layer.provideMerge(Actors.layer({ address: `127.0.0.1:${port}`, prefix: "shop/", leaseTtl: "1 minute" })),
      Layer.provide([Client.layer({ endpoints, login, timeout: "30 seconds" }), Logger.layer([])]),
      Layer.fresh,
      Layer.build
    ), { concurrency: 2 })
  yield* Effect.gen(function*() {
    for (const id of ["tea", "coffee", "boxes"]) yield* Stock.call(id).Add({ count: 12 })
    yield* Stock.send("tea").Add({ count: 50 }, { delay: "2 days" })
    for (const id of ["tea", "coffee"]) yield* Stock.send(id).Recount()
    yield* Cart.call("customer-1").Fill()
    yield* NewCart.send("customer-1").Share()
    // More than one request of an action on many takes.
    const customers = Array.from({ length: 120 }, (_, at) => `customer-${at}`)
    yield* Effect.forEach(customers, (to) => Reminder.execute({ to }, { discard: true }), { concurrency: 10 })
    for (const [at, item] of (["tea", "coffee", "cocoa", "cocoa", "mate", "coffee"] as const).entries()) {
      yield* Order.execute({ number: 17 + at, item }, { discard: true })
    }
    yield* Workflows.repair(Order, "order-22", { action: "signal", event: "Approved", value: "does not fit" })
    yield* Order.execute({ number: 17, item: "tea" })
    yield* Effect.repeat(Workflows.count({ status: "running" }), {
      until: (all) => all.length === 0,
      schedule: Schedule.spaced(100)
    })
    yield* advice.start
  }).pipe(Effect.provideContext(context!))
  return { say: advice.say, shipped }
})
