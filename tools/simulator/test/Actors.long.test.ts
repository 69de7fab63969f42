/** A few seeds of the actors. `npm run sim -- --actors` runs more. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import * as ActorRun from "../src/actors/ActorRun.ts"

it.live("seeds break no rule, and a seed gives the same history after others have run", () =>
  Effect.gen(function*() {
    const outcomes = yield* Effect.forEach([18, 3, 18], (seed) => ActorRun.run(seed))
    assert.deepStrictEqual(outcomes.map(({ failure }) => failure), [null, null, null])
    assert.deepStrictEqual(outcomes[2], outcomes[0])
    assert.notStrictEqual(outcomes[1]!.hash, outcomes[0]!.hash)
  }))
