/** A thousand generated programs, after those of the quick test. */
import { it } from "@effect/vitest"
import { Array as Arr } from "effect"
import { expectNoFailure } from "./Seeds.ts"

it.live.each(Arr.range(3, 22))("the programs of seed %i break no rule", expectNoFailure)

it.live("a trial beside a slow promise does not count as a run that is stuck", () => expectNoFailure(24))
