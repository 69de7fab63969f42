/** Processes with a client each, on one member in memory. */
import { Client, ClientError } from "@dkv/client"
import { connect } from "@dkv/fixtures/Clients"
import { start } from "@dkv/fixtures/Members"
import { Effect, Layer, Stream } from "effect"

type Service = Client.Client["Service"]

export const make = Effect.gen(function*() {
  const { client } = yield* (yield* start("a")).ready

  const process = Effect.fnUntraced(function*<A>(layer: Layer.Layer<A, never, Client.Client>, delayMillis = 0) {
    const connected = yield* connect({ endpoints: ["a"], timeout: 1000 }, { delayMillis })
    const own = connected.client
    const counts = { reads: 0, keysRead: 0, lastStart: "", writes: 0 }
    const faults = { losesFirstAnswer: false, refuse: Effect.void as Effect.Effect<void, ClientError> }
    const repeated = new WeakSet<object>()
    const counting: Service = {
      ...own,
      get: (key) => Effect.tap(own.get(key), () => Effect.sync(() => counts.reads++)),
      page: (range) =>
        Effect.tap(own.page(range), ({ kvs }) =>
          Effect.sync(() => {
            counts.reads++
            counts.keysRead += kvs.length
            counts.lastStart = String(range.from)
          })),
      transact: (transaction) =>
        Effect.tap(Effect.andThen(Effect.suspend(() => faults.refuse), own.transact(transaction)), () => {
          counts.writes++
          if (!faults.losesFirstAnswer || repeated.has(transaction)) return Effect.void
          repeated.add(transaction)
          return Effect.fail(new ClientError({ reason: "Unknown", message: "the answer is lost" }))
        }),
      compareAndSwap: (...given) => Effect.tap(own.compareAndSwap(...given), () => Effect.sync(() => counts.writes++))
    }
    const context = yield* Effect.provideService(Layer.build(Layer.fresh(layer)), Client.Client, counting)
    return {
      counts,
      faults,
      run: <B, E>(effect: Effect.Effect<B, E, A>) => Effect.provideContext(effect, context),
      /** From now on it reaches no member, or it does again. */
      setCut: (isCut: boolean) =>
        Effect.sync(() => {
          for (const kind of ["batch", "rpc", "watch"] as const) connected.refused[isCut ? "add" : "delete"](kind)
          if (isCut) { for (const line of connected.open()) line.cut() }
        })
    }
  })

  const keys = (prefix: string) =>
    Stream.runCollect(Stream.map(client.stream({ prefix }), ({ key }) => Client.text(key)))

  return { client, process, keys }
})
