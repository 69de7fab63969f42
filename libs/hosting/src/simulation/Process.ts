/** A runner or a caller on a simulated machine: the real client and runtime, on simulated sockets. */
import { Client } from "@dkv/client"
import { Loopback } from "@dkv/protocol"
import { Actors, type Checked, Runtime, Transport } from "@dkv/runtime/internal"
import type { Machine } from "@dkv/world/World"
import { Cause, Clock, Context, Effect, Exit, type Fiber, identity, Layer, Logger, Scheduler, type Scope } from "effect"
import { WebCrypto } from "effect/crypto"
import { Clocks } from "../testing/Clocks.ts"
import type { Scenario, Services } from "./Scenario.ts"
import { type Stage, startMillis } from "./Stage.ts"

export interface Program {
  readonly options: Checked
  readonly endpoints: ReadonlyArray<string>
  readonly actors?: Scenario["actors"]
  readonly skipsTime: boolean
  /** Services for all its fibers. */
  readonly context: Context.Context<never>
  /** Gets each log message, as the stage does. */
  readonly logger?: Logger.Logger<unknown, void>
}

/** Ends the simulated runner that has it. */
export const Ending: Context.Reference<(() => void) | undefined> = Context.Reference<(() => void) | undefined>(
  "@dkv/actors/Ending",
  { defaultValue: () => undefined }
)

type Wrap = (client: Client.Client["Service"]) => Client.Client["Service"]

/** Adds faults to the client of each runner. */
export const RunnerClient: Context.Reference<Wrap> = Context.Reference<Wrap>("@dkv/actors/RunnerClient", {
  defaultValue: () => identity
})

/** Makes the client and the runtime of a process. */
export type MakeRuntime = (
  place: string,
  endpoints: ReadonlyArray<string>
) => Layer.Layer<Services, unknown, Loopback.Loopback>

const otherRuntimes = new WeakMap<Scenario["actors"], MakeRuntime>()

export const hasOtherRuntime = (actors: Scenario["actors"]): boolean => otherRuntimes.has(actors)

/** A process that starts with these actors gets another runtime than that of this version. */
export const withRuntime = (actors: Scenario["actors"], make: MakeRuntime): Scenario["actors"] => {
  otherRuntimes.set(actors, make)
  return actors
}

/** A process that has ended itself starts again within this time. */
const restartMillisMax = 2000

interface Boot {
  readonly machine: Machine
  readonly fiber: Fiber.Fiber<never, unknown>
}

/** Each wall clock is wrong by up to this time. */
const skewMillisMax = 100

export class Process {
  /** Its address, and its name in the trace. */
  readonly place: string
  /** What it runs from its next start on. */
  actors: Scenario["actors"] | undefined
  /** Undefined while it is down. */
  private current: Boot | undefined
  private services: Context.Context<Services> | undefined
  private readonly boots: Array<Boot> = []
  private readonly stage: Stage
  private readonly program: Program

  constructor(stage: Stage, place: string, program: Program) {
    this.stage = stage
    this.place = place
    this.program = program
    this.actors = program.actors
  }

  get machine(): Machine | undefined {
    return this.current?.machine
  }

  get isReady(): boolean {
    return this.services !== undefined
  }

  /** Whether it is ready, has its lease, and sees an owner for each shard. */
  get isSettled(): boolean {
    if (this.services === undefined) return false
    const { sender: { owners }, session } = Context.get(this.services, Actors)
    const { assignedShardGroups, shardsPerGroup } = this.program.options.sharding
    return session.trouble() === undefined &&
      owners.views.locks.now().size >= assignedShardGroups.length * shardsPerGroup
  }

  get hasEnded(): boolean {
    return this.boots.every(({ fiber }) => fiber.pollUnsafe() !== undefined)
  }

  boot(): void {
    if (this.current !== undefined) return
    const { actors = Layer.empty, place, program: { context, endpoints, options, skipsTime }, stage } = this
    const { prng } = stage.world
    const machine = stage.world.machine({ wallMillis: startMillis + prng.between(-skewMillisMax, skewMillisMax) })
    const make = otherRuntimes.get(actors) ?? ownRuntime(options)
    const base = Layer.provide(make(place, prng.shuffled(endpoints)), stage.sockets.layer(place, machine))
    const layer = Layer.provideMerge(actors, skipsTime ? withSkips(base, machine) : base)
    const logger = Logger.make(({ cause, message }) =>
      stage.log(place, String(message), cause.reasons.length === 0 ? "" : Cause.pretty(cause))
    )
    const own = context.pipe(
      Context.add(Logger.CurrentLoggers, new Set([logger, this.program.logger ?? []].flat())),
      Context.add(Scheduler.Scheduler, schedulerOf(machine)),
      Context.add(WebCrypto.WebCrypto, stage.cryptoOf(machine)),
      Context.add(Ending, options.runner && (() => this.machine === machine && this.endItself()))
    )
    const live = Effect.flatMap(Layer.build(layer), (services) => {
      if (this.machine === machine) this.services = Context.merge(own, services)
      return Effect.never
    })
    const boot = this.current = { machine, fiber: machine.fork(Effect.provideContext(Effect.scoped(live), own)) }
    this.boots.push(boot)
    boot.fiber.addObserver((exit) => {
      if (Exit.isSuccess(exit) || Cause.hasInterruptsOnly(exit.cause)) return
      stage.fail(`a process has failed: ${place}: ${Cause.pretty(exit.cause)}`)
    })
  }

  /** Call it only while `isReady`. */
  fork<A, E>(effect: Effect.Effect<A, E, Services | Scope.Scope>): Fiber.Fiber<A, E> {
    return this.machine!.fork(Effect.provideContext(Effect.scoped(effect), this.services!))
  }

  /** Its fibers stop where they are. After `kill` its connections are closed, and after `vanish` they get no answer. */
  halt(how: "kill" | "vanish"): void {
    this.machine?.pause()
    this.current = this.services = undefined
    this.stage.sockets[how](this.place)
  }

  /** Stops it in order. */
  stop(onEnd: () => void): void {
    const { fiber, machine } = this.current!
    this.services = undefined
    fiber.addObserver(() => this.machine === machine && onEnd())
    this.stage.world.schedule(() => fiber.interruptUnsafe(), machine)
  }

  /**
   * Ends the fibers of all its boots, after the seed is over. Effect keeps the entities that are closing in a table of the whole
   * program. Those of a killed runner would stay in it, and change the next seed.
   */
  dispose(): void {
    for (const { fiber, machine } of this.boots) {
      machine.resume()
      this.stage.world.schedule(() => fiber.interruptUnsafe(), machine)
    }
  }

  private endItself(): void {
    const { place, stage } = this
    if (stage.isOver) return
    stage.say(`${place} ends itself`)
    this.halt("kill")
    stage.world.after(stage.world.prng.between(0, restartMillisMax), () => stage.isOver || this.boot())
  }
}

const ownRuntime = (options: Checked): MakeRuntime => (_, endpoints) =>
  Layer.provideMerge(
    Layer.effectContext(Effect.gen(function*() {
      const wrap = options.runner === undefined ? identity : yield* RunnerClient
      const make = Runtime.make(options, Transport.ofLoopback(yield* Loopback.Loopback))
      return yield* Effect.provideService(make, Client.Client, wrap(yield* Client.Client))
    })),
    Client.layerLoopback({ endpoints })
  )

const withSkips = <E>(runtime: Layer.Layer<Services, E>, machine: Machine): Layer.Layer<Services, E> => {
  const clocks = new Clocks(machine.skippingClock(), Context.get(machine.context, Clock.Clock))
  return Layer.flatMap(
    Layer.provide(runtime, Layer.succeedContext(clocks.forRuntime)),
    (services) => Layer.succeedContext(clocks.forProgram(services))
  )
}

/** A promise wakes its fiber also on a machine that is paused or killed. That fiber must not go on. */
const schedulerOf = (machine: Machine): Scheduler.Scheduler => {
  const base = Context.get(machine.context, Scheduler.Scheduler)
  return { ...base, shouldYield: (fiber) => machine.isPaused || base.shouldYield(fiber) }
}
