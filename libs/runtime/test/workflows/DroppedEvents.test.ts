/** An event that does not repeat counts once for each run. */
import { ClientError } from "@dkv/client"
import { assert } from "@effect/vitest"
import { Effect } from "effect"
import { Workflows } from "../../src/index.ts"
import { atOnce, type Body, ends, event, go, ok, program, send, test } from "./Flows.ts"

/** A sender also reads the start of the run in a transaction. */
const hasWritten = ({ results, succeeded }: { results: object; succeeded: boolean }): boolean =>
  succeeded && !("start" in results)

for (const count of [1, 2]) {
  test(
    `of ${count} at once, ${count - 1} is set aside, although the replies to the commits are lost`,
    function*(flows) {
      let isLossy = false
      const lost = Effect.fail(new ClientError({ reason: "Unknown", message: "no answer" }))
      const sends = ok(
        Effect.sync(() => isLossy = true),
        atOnce(...Array.from({ length: count }, (_, at) => send("go", "other", `go ${at}`))),
        Effect.sync(() => isLossy = false)
      )
      yield* flows.deploy(
        program(({ id }) => id === "one" ? sends : go),
        {},
        {
          // The repeat of a commit has a conflict, and that reply arrives.
          around: (commit) => Effect.tap(commit, (reply) => isLossy && hasWritten(reply as never) ? lost : Effect.void)
        }
      )
      yield* ends(flows, "ok; ")
      assert.match(String(yield* flows.outcome("other")), /^go \d$/)
      assert.lengthOf(flows.logged("is set aside"), count - 1)
      yield* flows.drained
    }
  )
}

const waits = (count: number): Array<Body> => Array.from({ length: count }, () => Workflows.wait(event()))

for (
  const [name, body, lines] of [
    ["a loop over a single event gets a warning", ok(...waits(30)), 1],
    ["parallel waits for a single event get none", ok(atOnce(...waits(30))), 0]
  ] as const
) {
  test(name, function*(flows) {
    yield* Effect.all([flows.deploy(program(body)), flows.suspend(), flows.signal()])
    assert.strictEqual(yield* flows.outcome(), "ok")
    assert.lengthOf(flows.logged("with the same value"), lines)
  })
}
