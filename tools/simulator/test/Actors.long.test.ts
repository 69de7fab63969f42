/** A few seeds of the actors. `npm run sim -- --actors` runs more. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import * as ActorRun from "../src/actors/ActorRun.ts"

it.live("seeds break no rule, and a seed gives the same history after others have run", () =>
  Effect.gen(function*() {
    const outcomes = yield* Effect.forEach([18, 7, 18, 7], (seed) => ActorRun.run(seed))
    assert.deepStrictEqual(outcomes.map(({ failure }) => failure), [null, null, null, null])
    assert.deepStrictEqual(outcomes.slice(2), outcomes.slice(0, 2))
    assert.notStrictEqual(outcomes[1]!.hash, outcomes[0]!.hash)
  }))
