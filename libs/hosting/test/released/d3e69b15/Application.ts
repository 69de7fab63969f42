/**
 * A user's program. `write.ts` has run it on the release d3e69b15, and the test runs it on the data of that run. So it uses
 * only the public API of that release, and its names must not change. It includes the program of ae2da538.
 */
import { programOf } from "../ae2da538/Application.ts"
import type { Fixture } from "../serve/Scenario.ts"
import { Till } from "./Till.ts"
import { scenarios } from "./scenarios/index.ts"

export const fixture: Fixture = {
  scenarios,
  program(deploy, log) {
    const earlier = programOf(scenarios, deploy, log)
    return {
      ...earlier,
      actors: [...earlier.actors!, Till],
      expose: [{ actor: Till, calls: ["pay", "refund"], state: true }]
    }
  }
}
