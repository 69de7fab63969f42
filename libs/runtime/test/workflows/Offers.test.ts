/** A run offers each job once. */
import { assert } from "@effect/vitest"
import { Effect, Latch, Layer } from "effect"
import { DurableQueue } from "effect/workflow"
import { Client } from "@dkv/client"
import { DkvPersistedQueue } from "../../src/persistence.ts"
import { Jobs, program, test, worker } from "./Flows.ts"

test(
  "a job that ends while a replay offers it does not run again",
  function*({ client, deploy, outcome, queues, run, seen, start }) {
    const [offered, replayed] = [Latch.makeUnsafe(), Latch.makeUnsafe()]
    const withOffer = (around: <A, E>(offer: Effect.Effect<A, E>) => Effect.Effect<A, E>) =>
      program(DurableQueue.process(Jobs, { id: "a" })).pipe(
        Layer.provide(DkvPersistedQueue.layer({ prefix: "jobs/" })),
        Layer.provide(Layer.succeed(Client.Client, { ...client, transact: (given) => around(client.transact(given)) }))
      )
    yield* deploy(withOffer(Effect.tap(Effect.andThen(offered.open, Effect.never))))
    yield* Effect.andThen(start(), offered.await)
    yield* deploy(withOffer((offer) => Effect.andThen(replayed.open, Effect.delay(offer, 3000))))
    yield* replayed.await
    yield* Effect.forkScoped(run(Layer.launch(Layer.provide(worker, queues))))
    assert.strictEqual(yield* outcome(), "job a")
    yield* Effect.sleep(5000)
    assert.deepStrictEqual(seen, ["job a"])
  }
)
