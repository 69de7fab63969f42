/** Starts the shop as three processes, places orders, kills one process in the middle, and counts the money. */
import { NodeFileSystem, NodeRuntime } from "@effect/platform-node"
import { Actors } from "dkv/actors"
import { Client } from "dkv/client"
import { Console, Effect, Fiber, FileSystem, Layer, Stream } from "effect"
import { DurableDeferred } from "effect/workflow"
import { fork } from "node:child_process"
import { once } from "node:events"
import { servers } from "./addresses.ts"
import { Account, Cancel, Order } from "./shop.ts"

const savings = { ann: 100, bob: 100, eve: 5 }

const orders = [
  { id: 1, customer: "ann", item: "tea", amount: 10 },
  { id: 2, customer: "ann", item: "cake", amount: 25 },
  { id: 3, customer: "ann", item: "coffee", amount: 15 },
  { id: 4, customer: "bob", item: "coffee", amount: 15 },
  { id: 5, customer: "bob", item: "wine", amount: 25 },
  { id: 6, customer: "bob", item: "honey", amount: 20 },
  { id: 7, customer: "eve", item: "tea", amount: 10 }
]

/** Runs `server.ts` until the scope closes, and returns an effect that kills it. Here, a night comes every two seconds. */
const start = Effect.fnUntraced(function*(name: string, directory: string) {
  const env = { ...process.env, NIGHT: "*/2 * * * * *" }
  const child = fork(new URL("server.ts", import.meta.url), [name, `${directory}/${name}`], { env })
  const exited = once(child, "exit")
  const kill = Effect.promise(() => (child.kill("SIGKILL"), exited))
  yield* Effect.addFinalizer(() => kill)
  yield* Effect.raceFirst(
    Effect.promise(() => once(child, "message")),
    Effect.andThen(Effect.promise(() => exited), Effect.fail(new Error(`${name} could not start`)))
  )
  return kill
})

const place = (order: typeof orders[number]) =>
  Effect.match(Order.execute(order), { onSuccess: () => "delivered", onFailure: ({ reason }) => reason })

const untilBalance = (id: string, isMet: (balance: number) => boolean) =>
  Stream.runDrain(Stream.takeUntil(Account.changes(id), isMet))

const trade = Effect.fnUntraced(function*(kill: Effect.Effect<unknown>) {
  for (const [id, amount] of Object.entries(savings)) yield* Account.call(id).Deposit({ amount })
  yield* Console.log("ann has 100, bob has 100, eve has 5: 205 in all")

  // An event may come before its run, and then waits for it.
  const token = yield* DurableDeferred.tokenFromPayload(Cancel, { workflow: Order, payload: orders[4]! })
  yield* DurableDeferred.succeed(Cancel, { token, value: undefined })

  const placed = yield* Effect.forkChild(Effect.forEach(orders, place, { concurrency: "unbounded" }))
  yield* untilBalance("ann", (balance) => balance < savings.ann)
  yield* kill
  yield* Console.log(`${orders.length} orders are under way, and shop-1 is killed`)
  const outcomes = yield* Fiber.join(placed)
  for (const [at, { customer, id, item }] of orders.entries()) {
    yield* Console.log(`order ${id}, ${item} for ${customer}: ${outcomes[at]}`)
  }

  const takings = orders.filter((_, at) => outcomes[at] === "delivered").reduce((sum, { amount }) => sum + amount, 0)
  yield* untilBalance("bank", (balance) => balance >= takings)
  yield* Console.log("the nightly job has emptied the till")
  const ids = [...Object.keys(savings), "till", "bank"]
  const balances = yield* Effect.forEach(ids, Account.state)
  const total = balances.reduce((sum, balance) => sum + balance)
  yield* Console.log(`${ids.map((id, at) => `${id} has ${balances[at]}`).join(", ")}: ${total} in all`)
})

// This process has no member, and runs no actors. It only calls.
const caller = Layer.provide(
  Actors.layerCaller(),
  Client.layer({ endpoints: servers.map(({ peerAddress }) => peerAddress) })
)

const main = Effect.gen(function*() {
  const directory = yield* (yield* FileSystem.FileSystem).makeTempDirectoryScoped({ prefix: "dkv-shop-" })
  const [killFirst] = yield* Effect.forEach(servers, ({ name }) => start(name, directory), { concurrency: "unbounded" })
  yield* Console.log("three processes run the shop")
  yield* Effect.provide(trade(killFirst!), caller)
})

NodeRuntime.runMain(Effect.provide(Effect.scoped(main), NodeFileSystem.layer))
