/** A run offers each job once. */
import { assert } from "@effect/vitest"
import { Effect, Latch, Layer } from "effect"
import { DurableQueue } from "effect/workflow"
import { Client } from "@dkv/client"
import { Workflows } from "../../src/index.ts"
import { DkvPersistedQueue } from "../../src/persistence.ts"
import { ends, Flow, inOrder, Jobs, program, test, worker } from "./Flows.ts"

const job = DurableQueue.process(Jobs, { id: "a" })

type Around = <A, E>(commit: Effect.Effect<A, E>) => Effect.Effect<A, E>

const queuesWith = (client: Client.Service, around: Around) =>
  Layer.provide(
    DkvPersistedQueue.layer({ prefix: "jobs/" }),
    Layer.succeed(Client.Client, { ...client, transact: (given) => around(client.transact(given)) })
  )

test(
  "a job that ends while a replay offers it does not run again",
  function*({ client, deploy, outcome, queues, run, seen, start }) {
    const [offered, replayed] = [Latch.makeUnsafe(), Latch.makeUnsafe()]
    const withOffer = (around: Around) => Layer.provide(program(job), queuesWith(client, around))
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

const rounds = {
  "has answered, and has not ended yet": job,
  "has answered too late": inOrder(Effect.timeoutOption(job, 300), Workflows.sleep("pause", 5000))
}

for (const [name, first] of Object.entries(rounds)) {
  test(`a round gets its own job if that of the round before ${name}`, function*(flows) {
    const slow = Layer.provide(worker, queuesWith(flows.client, Effect.delay(500)))
    yield* Effect.forkScoped(flows.run(Layer.launch(slow)))
    yield* flows.deploy(
      program(({ id, round }) => round ? job : inOrder(first, Workflows.continueWith(Flow, { id, round: 1 })))
    )
    yield* ends(flows, "job a; job a,job a")
  })
}
