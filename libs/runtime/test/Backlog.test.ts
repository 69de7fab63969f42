/** Messages that stayed in the store for lack of memory are read as soon as there is space, without a poll or another write. */
import { assert } from "@effect/vitest"
import { Array as Arr, Effect } from "effect"
import { ClusterSchema, Entity } from "effect/cluster"
import { Rpc } from "effect/rpc"
import { MemoryBudget } from "../src/internal.ts"
import * as Limits from "@dkv/shards/base/Limits"
import * as Runners from "./Runners.ts"
import { test } from "./Virtual.ts"

const Worker = Entity.make("Worker", [Rpc.make("Hang").annotate(ClusterSchema.Persisted, true)])

const names = (prefix: string) => Arr.makeBy(24, (at) => `${prefix}${at}`)

/** One unclaimed message fills the memory of a runner. Handlers never end, so they cause no event of a watch. */
const open = Effect.fnUntraced(function*(shardsPerGroup: number) {
  const { owners, process } = yield* Runners.make
  const sharding = { shardsPerGroup, entityMessagePollInterval: "1 hour", entityTerminationTimeout: 10_000 } as const
  const begun = new Set<string>()
  const handlers = Worker.of({
    Hang: ({ address }) => Effect.andThen(Effect.sync(() => begun.add(address.entityId)), Effect.never)
  })
  // `Sharding` claims nothing while it starts an entity, so the next claim comes after the last read.
  const workers = Worker.toLayer(Effect.as(Effect.sleep(20), handlers))
  const worker = yield* (yield* process(undefined, { sharding })).run(Worker.client)
  return {
    owners,
    startRunner: Effect.provideService(process(workers, { sharding }), MemoryBudget, {
      ...Limits,
      waitingBytesMax: 1,
      pageMax: 2
    }),
    send: (ids: ReadonlyArray<string>) => Effect.forEach(ids, (id) => worker(id).Hang(undefined, { discard: true })),
    notBegun: (ids: ReadonlyArray<string>) => ids.filter((id) => !begun.has(id))
  }
})

test(
  "a runner reads on when its messages are claimed, although no handler ends",
  Effect.fnUntraced(function*() {
    const { notBegun, send, startRunner } = yield* open(1)
    yield* send(names("a"))
    yield* startRunner
    yield* Effect.sleep(5000)
    assert.deepStrictEqual(notBegun(names("a")), [])
  })
)

test(
  "seed 1020: a runner reads on when it releases the shard whose unclaimed messages have filled its memory",
  Effect.fnUntraced(function*() {
    const { notBegun, owners, send, startRunner } = yield* open(12)
    yield* startRunner
    yield* owners
    yield* send(names("a"))
    yield* Effect.sleep(1000)
    // The first runner keeps the locks of the shards that move until their handlers have timed out, and claims nothing there.
    yield* startRunner
    yield* Effect.sleep(5000)
    yield* send(names("b"))
    yield* Effect.sleep(15_000)
    assert.deepStrictEqual(notBegun(names("b")), [])
  })
)
