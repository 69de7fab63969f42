/** Checks the options of a simulation, and runs one seed after the other. */
import { ActorsError } from "@dkv/runtime"
import { MemoryBudget, check, millisOf, AsyncContexts } from "@dkv/runtime/internal"
import { RunnerClient } from "./Process.ts"
import { Context, type Duration, Effect } from "effect"
import { type Outcome, type Plan, SeedRun } from "./SeedRun.ts"
import { faults, type Options, type Report, type Scenario } from "./Scenario.ts"
import { SimulationError } from "./SimulationError.ts"
import type { Stage } from "./Stage.ts"

export const run: (
  scenario: (stage: Stage) => Scenario,
  options?: Options
) => Effect.Effect<Array<Report>, SimulationError | ActorsError> = Effect.fnUntraced(function*(scenario, options = {}) {
  const { seed: first = 1, seeds = options.seed === undefined ? 10 : 1 } = options
  const plan = yield* planOf(options)
  yield* count("seed", first, 0)
  yield* count("seeds", seeds)
  const once = (seed: number, trace?: Options["trace"]) =>
    Effect.suspend(() => new SeedRun(seed, scenario, { ...plan, trace }).toEnd())
  const reports: Array<Report> = []
  for (let seed = first; seed < first + seeds; seed++) {
    const outcome = yield* once(seed, options.trace)
    if (outcome.failure !== undefined) return yield* errorOf(outcome, yield* once(seed))
    reports.push(outcome.report)
    // A seed may never wait, and the timers of a test runner need a turn.
    yield* Effect.yieldNow
  }
  return reports
})

const planOf = Effect.fnUntraced(function*(options: Options): Effect.fn.Return<Omit<Plan, "trace">, ActorsError> {
  const { callers = 3, concurrency = 1, duration = "20 seconds", runner = {}, runners = 3 } = options
  yield* count("runners", runners)
  yield* count("callers", callers)
  yield* count("concurrency", concurrency)
  const durationMillis = yield* finite("duration", duration)
  const unknown = options.faults?.find((fault) => !faults.includes(fault))
  if (unknown !== undefined) {
    return yield* new ActorsError({ message: `"${unknown}" is no fault: choose from ${faults.join(", ")}` })
  }
  const shared = { ...runner, sharding: { shardsPerGroup: 12, ...runner.sharding } }
  const runnerAt = (at: number) => Effect.fromResult(check({ ...shared, address: `runner-${at + 1}:4000` }, true))
  return {
    runners: yield* Effect.all(Array.from({ length: runners }, (_, at) => runnerAt(at))),
    caller: yield* Effect.fromResult(check(shared, false)),
    callers,
    concurrency,
    durationMillis,
    skipMillis: yield* finite("skip", options.skip ?? 0),
    faults: options.faults ?? faults,
    context: Context.make(MemoryBudget, yield* MemoryBudget).pipe(
      Context.add(AsyncContexts.Root, yield* AsyncContexts.Root),
      Context.add(RunnerClient, yield* RunnerClient)
    )
  }
})

const finite = (name: string, time: Duration.Input): Effect.Effect<number, ActorsError> =>
  Effect.filterOrFail(
    Effect.fromResult(millisOf(name, time)),
    (millis) => millis < Infinity,
    () => new ActorsError({ message: `${name} must be finite` })
  )

const count = (name: string, value: number, least = 1): Effect.Effect<void, ActorsError> =>
  Number.isSafeInteger(value) && value >= least
    ? Effect.void
    : Effect.fail(new ActorsError({ message: `${name} must be an integer from ${least}, and is ${value}` }))

const errorOf = ({ events, failure, report: { hash, seed } }: Outcome, again: Outcome): SimulationError => {
  const advice = again.report.hash === hash
    ? `To run it again and see each event, give the options { seed: ${seed}, seeds: 1, trace: console.log }.`
    : "A second run of this seed was different. The scenario uses real time, Math.random or real input and output, or keeps variables between " +
      "runs: take time and chance from the simulation, and make the scenario in a function."
  const message = `seed ${seed}: ${failure}\n\nThe last events, by virtual seconds:\n${events.join("\n")}\n\n${advice}`
  return new SimulationError({ message, seed, failure: failure! })
}
