/** A few seeds of the actors, and their first planted bug. `npm run sim -- --actors` runs more. */
import { NodeServices } from "@effect/platform-node"
import { assert, it } from "@effect/vitest"
import { Effect, Option } from "effect"
import * as ActorRun from "../src/actors/ActorRun.ts"
import { planted } from "../src/ActorsPlanted.ts"
import * as Copy from "../src/Copy.ts"
import * as Search from "../src/Search.ts"

it.live("seeds break no rule, and a seed gives the same history after others have run", () =>
  Effect.gen(function*() {
    const outcomes = yield* Effect.forEach([1, 3, 1], (seed) => ActorRun.run(seed))
    assert.deepStrictEqual(outcomes.map(({ failure }) => failure), [null, null, null])
    assert.deepStrictEqual(outcomes[2], outcomes[0])
    assert.notStrictEqual(outcomes[1]!.hash, outcomes[0]!.hash)
  }))

it.live("the missing fence is found", () =>
  Effect.gen(function*() {
    const bug = planted[0]!
    const worker = yield* Copy.worker(bug)
    const result = yield* Search.search(bug, { from: 1, count: 40, without: [], workers: 1, worker, subject: "actors" })
    assert.isTrue(Option.isSome(result.found))
    assert.deepStrictEqual(result.others, [])
  }).pipe(Effect.scoped, Effect.provide(NodeServices.layer)), 600_000)
