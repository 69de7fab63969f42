/** A hundred generated programs. Both seeds have a deploy and another fault. `npm run programs` runs more. */
import { it } from "@effect/vitest"
import { expectNoFailure } from "./Seeds.ts"

it.live.each([1, 2])("the programs of seed %i break no rule", expectNoFailure)

it.live("a step that is renamed between two attempts keeps its id in a stream", () => expectNoFailure(106_020))

it.live("a loser that ends after its raceAll does not block a body that dies", () => expectNoFailure(123_269))
