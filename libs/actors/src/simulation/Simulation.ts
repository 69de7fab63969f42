/**
 * Runs actors, entities and workflows on several runners and three members, under faults. All is in this thread and in virtual time,
 * and a seed decides each delay and each fault. So a seed that fails does so again in the same way.
 *
 * The simulated code must take time from `Clock` and chance from `Random`, and must not wait for promises.
 * `docs/actor-simulation.md` has an example.
 */
import { ActorsError } from "@dkv/runtime"
import { Budget, check, millisOf } from "@dkv/runtime/internal"
import { Context, Effect } from "effect"
import { Ending } from "./Process.ts"
import { type Outcome, type Plan, Run } from "./Run.ts"
import { faults, type Options, type Report, type Scenario } from "./Scenario.ts"
import { SimulationError } from "./SimulationError.ts"

export { type Fault, faults, type Options, type Report, type Scenario } from "./Scenario.ts"

/**
 * Runs one seed after the other, and returns a report for each. It fails with `SimulationError` at the first seed that breaks
 * something, and with `ActorsError` if an option is wrong.
 *
 * Give a function if the scenario has variables, such as a list of what was sent. It is called for each run.
 */
export const run: (
  scenario: Scenario | (() => Scenario),
  options?: Options
) => Effect.Effect<Array<Report>, SimulationError | ActorsError> = Effect.fnUntraced(function*(scenario, options = {}) {
  const { seed: first = 1, seeds = options.seed === undefined ? 10 : 1 } = options
  const plan = yield* planOf(options)
  yield* count("seed", first, 0)
  yield* count("seeds", seeds)
  const once = (seed: number, trace?: Options["trace"]) =>
    Effect.suspend(() =>
      new Run(seed, typeof scenario === "function" ? scenario() : scenario, { ...plan, trace }).toEnd()
    )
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

/** Ends the runner of this handler, as an uncaught exception or a lack of memory does. It starts again within two seconds. */
export const endProcess: Effect.Effect<never> = Effect.flatMap(
  Effect.service(Ending),
  (end) =>
    end === undefined
      ? Effect.die(new Error("endProcess works only on a runner of a simulation"))
      : Effect.andThen(Effect.sync(end), Effect.never)
)

const planOf = Effect.fnUntraced(function*(options: Options): Effect.fn.Return<Omit<Plan, "trace">, ActorsError> {
  const { callers = 3, concurrency = 1, duration = "20 seconds", runner = {}, runners = 3 } = options
  yield* count("runners", runners)
  yield* count("callers", callers)
  yield* count("concurrency", concurrency)
  const durationMillis = yield* Effect.fromResult(millisOf("duration", duration))
  if (durationMillis === Infinity) return yield* new ActorsError({ message: "duration must be finite" })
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
    faults: options.faults ?? faults,
    context: Context.make(Budget, yield* Budget)
  }
})

const count = (name: string, value: number, least = 1): Effect.Effect<void, ActorsError> =>
  Number.isSafeInteger(value) && value >= least
    ? Effect.void
    : Effect.fail(new ActorsError({ message: `${name} must be an integer from ${least}, and is ${value}` }))

const errorOf = ({ events, failure, report: { hash, seed } }: Outcome, again: Outcome): SimulationError => {
  const advice = again.report.hash === hash
    ? `To run it again and see each event, give the options { seed: ${seed}, seeds: 1, trace: console.log }.`
    : "A second run of this seed was different. The scenario uses Date, Math.random or promises, or keeps variables between " +
      "runs: use Clock and Random, and make the scenario in a function."
  const message = `seed ${seed}: ${failure}\n\nThe last events, by virtual seconds:\n${events.join("\n")}\n\n${advice}`
  return new SimulationError({ message, seed, failure: failure! })
}
