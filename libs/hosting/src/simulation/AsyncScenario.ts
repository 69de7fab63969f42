/** A simulation that is written with `async` functions. It becomes an ordinary `Scenario`. */
// @effect-diagnostics asyncFunction:off newPromise:off
import { ClientError } from "@dkv/client"
import { ActorError } from "@dkv/runtime"
import { App, millisOf } from "@dkv/runtime/internal"
import { Failure } from "@dkv/runtime/promise"
import { type Context, type Duration, Effect, Result } from "effect"
import * as FakeDate from "../testing/FakeDate.ts"
import * as RealTime from "../testing/RealTime.ts"
import type { Options, Report, Scenario, Services } from "./Scenario.ts"
import * as Seeds from "./Seeds.ts"
import { type Stage, startMillis } from "./Stage.ts"

/** The time and the chance of one seed, for the load and for mocks. */
export interface World {
  /** From 0 to below 1. */
  readonly random: () => number
  /** Waits in virtual time. A number is milliseconds. */
  readonly delay: (time: Duration.Input) => Promise<void>
}

type Calls = ReturnType<typeof App.appOf>

/** The parts mean the same as those of `Simulation.Scenario`. An invariant is broken if it returns false or throws. */
export interface AsyncScenario<Calls extends App.Calls = App.Calls> extends App.Program {
  readonly next?: App.Program | undefined
  readonly rolledBack?: App.Program | undefined
  readonly setup?: ((app: Calls) => unknown) | undefined
  /** A `Failure`, an `ActorError` or an outage only ends the step. Any other exception fails the seed. */
  readonly load: (app: Calls, caller: number) => unknown
  readonly always?: ((app: Pick<Calls, "state">) => unknown) | undefined
  readonly eventually?: ((app: Calls) => unknown) | undefined
}

/**
 * Runs one seed after the other, and returns a report for each. It calls `scenario` for each run, so make the mocks in it. It rejects with
 * `SimulationError` at the first seed that breaks something.
 */
export const simulate = (
  scenario: (world: World) => AsyncScenario<Calls>,
  options?: Options
): Promise<Array<Report>> => {
  let current: Stage | undefined
  const seeds = Seeds.run((stage) => scenarioOf(scenario(worldOf(current = stage))), options)
  const now = (): number | undefined => current && startMillis + current.world.skippingNow
  const timed = Effect.scoped(Effect.andThen(FakeDate.install, seeds))
  return FakeDate.within(
    now,
    () => Effect.runPromise(Effect.provideContext(timed, FakeDate.servicesWith(now)), { scheduler: RealTime.scheduler })
  )
}

const worldOf = ({ world }: Stage): World => {
  const prng = world.prng.fork()
  return {
    random: () => prng.next(),
    delay: (time) => new Promise((resolve) => world.afterSkipping(Result.getOrThrow(millisOf("delay", time)), resolve))
  }
}

const scenarioOf = (
  { always, eventually, load, next, rolledBack, setup, ...program }: AsyncScenario<Calls>
): Scenario => ({
  actors: App.layerOf(program),
  next: next && App.layerOf(next),
  rolledBack: rolledBack && App.layerOf(rolledBack),
  setup: setup && withApp(setup),
  load: (caller) =>
    Effect.catchDefect(
      withApp((app) => load(app, caller)),
      (error) =>
        [Failure, ActorError, ClientError].some((kind) => error instanceof kind)
          ? Effect.fail(error)
          : Effect.die(error)
    ),
  always: always && withApp(always),
  eventually: eventually && withApp(eventually)
})

/** Returns false if `use` does. Each fiber of a simulated process has all services. */
const withApp = (use: (app: Calls) => unknown): Effect.Effect<boolean> =>
  Effect.flatMap(
    Effect.context(),
    (context) => Effect.promise(async () => await use(App.appOf(context as Context.Context<Services>)) !== false)
  )
