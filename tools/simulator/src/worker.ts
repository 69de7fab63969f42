/** Runs seeds one after another in a separate process. */
import { NodeRuntime } from "@effect/platform-node"
import type { Run } from "@dkv/testkit/simulator"
import { Console, Effect, Schema } from "effect"
import { flushCompileCache } from "node:module"
import * as Attempt from "./Attempt.ts"
import * as Protocol from "./Protocol.ts"

const outcomeOf = (report: Run.Report): Protocol.Outcome => ({
  seed: report.seed,
  failure: report.failure ?? null,
  virtualMillis: report.virtualMillis,
  faults: { ...Object.fromEntries(report.faults), ...report.frames },
  rules: Object.fromEntries(report.looks),
  calls: Object.fromEntries(report.outcomes),
  events: Object.fromEntries(report.events),
  proven: report.proven,
  hash: report.hash
})

const program = Effect.gen(function*() {
  const { count, from, step, subject, without } = yield* Schema.decodeEffect(Protocol.JobLine)(process.argv[2] ?? "")
  for (let done = 0; done < count; done++) {
    const seed = from + done * step
    const attempt: Effect.Effect<Protocol.Outcome, string> = subject === "actors"
      ? Attempt.actors(seed)
      : subject === "gossip"
      ? Effect.map(Attempt.gossip(seed), (report) => ({
        ...report,
        failure: report.failure ?? null,
        proven: "nothing"
      }))
      : Effect.map(Attempt.make(seed, { without }), outcomeOf)
    const outcome = yield* Effect.catch(attempt, (how) => Effect.succeed(Protocol.crashed(seed, how)))
    // Node would write the cache at the exit, but a search kills its worker.
    if (done === 0) flushCompileCache()
    yield* Console.log(yield* Schema.encodeEffect(Protocol.OutcomeLine)(outcome))
  }
})

NodeRuntime.runMain(program)
