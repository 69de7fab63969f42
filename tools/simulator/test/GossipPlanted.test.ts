/** The first three planted bugs of gossip. `npm run sim -- --gossip --planted` searches for all. */
import { NodeServices } from "@effect/platform-node"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Option } from "effect"
import * as Copy from "../src/Copy.ts"
import { planted } from "../src/GossipPlanted.ts"
import * as Search from "../src/Search.ts"

describe("planted bugs of gossip", () => {
  for (const bug of planted.slice(0, 3)) {
    it.live(`"${bug.name}" is found`, () =>
      Effect.gen(function*() {
        const worker = yield* Copy.worker(bug)
        const result = yield* Search.search(bug, {
          from: 2,
          count: 24,
          without: [],
          workers: 1,
          worker,
          subject: "gossip"
        })
        assert.isTrue(Option.isSome(result.found))
        assert.deepStrictEqual(result.others, [])
      }).pipe(Effect.scoped, Effect.provide(NodeServices.layer)), 120_000)
  }
})
