/** One seed of dkv's own actors in the simulation that users have. The seed also chooses the load and the limits. */
import { MemoryBudget } from "@dkv/runtime/internal"
import type { ActorsError } from "@dkv/hosting"
import { type AsyncScenario, simulate, Simulation, type SimulationError, type World } from "@dkv/hosting/simulation"
import { RunnerClient } from "@dkv/hosting/internal/stage"
import { Prng } from "@dkv/world/Prng"
import { Duration, Effect, Layer, Random } from "effect"
import * as OlderRelease from "../older/OlderRelease.ts"
import * as Protocol from "../Protocol.ts"
import * as AsyncPurchases from "./AsyncPurchases.ts"
import { Bank } from "./Bank.ts"
import { Bookings } from "./Bookings.ts"
import * as Dossiers from "./Dossiers.ts"
import { Errands } from "./Errands.ts"
import { type Faults, Handovers } from "./Handovers.ts"
import * as LateCommits from "./LateCommits.ts"
import { Ledger, rules } from "./Ledger.ts"
import * as Load from "./Load.ts"
import * as Mishaps from "./Mishaps.ts"
import * as Operator from "./Operator.ts"
import * as Program from "./Program.ts"
import { Purchases } from "./Purchases.ts"
import * as Remains from "./Remains.ts"
import * as Shop from "./Shop.ts"
import * as ShortRuns from "./ShortRuns.ts"
import { Timetable } from "./Timetable.ts"

export const events = [
  "runs with tiny mailboxes",
  "runs until all is removed",
  "runs with a deploy",
  "runs with a message that ends its process",
  "runs ahead",
  "runs of the shop",
  "runs of the async shop",
  "runs with a careless deploy",
  "runs of errands",
  "runs with late commits",
  "runs of schedules",
  "runs beside an older runner",
  "takeovers from the older release"
] as const

type Kind = Load.Kind | "purchase"

/** With these, a few messages make a runner read its inboxes in pages, and have two transactions in flight. */
const tiny: MemoryBudget = {
  ...MemoryBudget.defaultValue(),
  heldBytesMax: 30_000,
  waitingBytesMax: 3000,
  mailboxMax: 8,
  mailboxFloor: 6,
  refillMin: 1,
  pageMax: 2,
  overlapUnitsMin: 1
}

const shortRetention = { replies: 60_000, idempotencyKeys: 60_000, workflows: 60_000 }

export const run = (seed: number, trace?: (line: string) => void): Effect.Effect<Protocol.Outcome> =>
  (seed % 10 === 2 ? withAsync : seed % 5 === 4 ? withErrands : seed % 20 === 13 ? withSchedules : withEffect)(
    seed,
    trace
  )

const withEffect: typeof run = (seed, trace) =>
  Effect.suspend(() => {
    const prng = new Prng(seed)
    const [isTiny, isRemoved, shardsPerGroup] = [seed % 3 === 0, seed % 10 === 0, prng.pick([2, 6, 12])]
    const isShop = seed % 5 === 1 || seed % 10 === 7 || seed % 20 === 0
    const hasOnlyActors = prng.chance(0.35) && !isShop
    const some = prng.shuffled(hasOnlyActors ? Load.ofActors : Load.kinds).slice(
      0,
      prng.pick([2, 4, Load.kinds.length])
    )
    // Any ten seeds have a shop that is deployed.
    const isDeployed = prng.chance(0.3) || seed % 10 === 7
    const [hasBomb, runsAhead] = [prng.chance(0.2), prng.chance(0.5)]
    const kinds: ReadonlyArray<Kind> = isShop ? ["purchase"] : isDeployed ? [...some, "visit", "visit"] : some
    const parts = prng.shuffled(Shop.parts).slice(0, prng.pick([3, 4, Shop.parts.length]))
    const mistake = isShop && prng.chance(0.6) ? prng.pick(Shop.mistakes) : undefined
    if (mistake !== undefined) trace?.(`the release that is rolled back has ${mistake}`)
    const { first, next } = Program.releases(runsAhead, seed % 4 === 2)
    let ledger: Ledger
    const scenario = (): Simulation.Scenario => {
      // A seed that fails runs again, without a trace.
      const bank = new Bank(ledger === undefined ? trace : undefined)
      ledger = new Ledger(shardsPerGroup)
      const purchases = new Purchases(ledger, bank, parts)
      const release = (name: Shop.Release) =>
        Layer.merge(isDeployed && name !== "next" ? first : next, Shop.layer(purchases, name))
      const { setup = Effect.void, ...rest } = scenarioOf(
        ledger,
        purchases,
        kinds,
        isRemoved,
        hasOnlyActors ? 100 : 2000
      )
      return {
        ...rest,
        actors: release("first"),
        rolledBack: mistake && release(mistake),
        next: isDeployed ? release("next") : undefined,
        setup: hasBomb ? Effect.andThen(setup, Program.Bomb.send("one").Explode(undefined, { delay: 4000 })) : setup
      }
    }
    // Entities that wait for each other need more places.
    const hasFewPlaces = isTiny && (hasOnlyActors || isShop)
    const runner = {
      sharding: { shardsPerGroup, ...hasFewPlaces && { maxResidentEntities: 2, entityMailboxCapacity: 4 } },
      ...isRemoved && { retention: shortRetention }
    }
    const simulation = Simulation.run(scenario, {
      seed,
      runners: prng.pick([1, 2, 3, 3]),
      callers: 2,
      concurrency: isShop ? 2 : 6,
      duration: hasOnlyActors ? 8000 : 12_000,
      faults: hasOnlyActors ? Simulation.faults.filter((fault) => /^(cut|pause|firewall) /.test(fault)) : undefined,
      runner,
      trace
    })
    return outcomeOf(isTiny ? Effect.provideService(simulation, MemoryBudget, tiny) : simulation, {
      seed,
      trace,
      ledger: () => ledger,
      happened: {
        "runs with tiny mailboxes": isTiny,
        "runs until all is removed": isRemoved,
        "runs with a deploy": isDeployed,
        "runs with a message that ends its process": hasBomb,
        "runs ahead": runsAhead,
        "runs of the shop": isShop,
        "runs with a careless deploy": mistake !== undefined
      }
    })
  })

const withAsync: typeof run = (seed, trace) =>
  Effect.suspend(() => {
    const prng = new Prng(seed)
    const [isDeployed, shardsPerGroup] = [prng.chance(0.5), prng.pick([2, 4])]
    let ledger: Ledger
    const scenario = (world: World): AsyncScenario => {
      const bank = new Bank(ledger === undefined ? trace : undefined)
      ledger = new Ledger(shardsPerGroup)
      return AsyncPurchases.scenario(world, { ledger, bank, isDeployed })
    }
    const options: Simulation.Options = {
      seed,
      runners: prng.pick([1, 2, 2]),
      callers: 1,
      concurrency: 3,
      duration: 5000,
      skip: "30 days",
      runner: { sharding: { shardsPerGroup }, retention: { workflows: Infinity } },
      trace
    }
    return outcomeOf(Effect.tryPromise({ try: () => simulate(scenario, options), catch: (error) => error as Failed }), {
      seed,
      trace,
      ledger: () => ledger,
      happened: { "runs of the async shop": true, "runs with a deploy": isDeployed },
      skippedMillis: Duration.toMillis(Duration.fromInputUnsafe(options.skip!))
    })
  })

const withErrands: typeof run = Effect.fnUntraced(function*(seed, trace) {
  const prng = new Prng(seed)
  const shardsPerGroup = prng.pick([2, 4, 6])
  const hasOlderRunner = seed % 10 === 9
  const worst = hasOlderRunner ? (["stops", "crashes", "all"] as const)[Math.floor(seed / 10) % 3]! : "all"
  const isDeployed = prng.chance(0.3)
  // A runner then keeps its shards while a commit times out, and has to find out what has become of it.
  const hasLongLease = worst === "all" && seed % 15 === 4
  const hasLateCommits = seed % 20 === 14
  const runner = { sharding: { shardsPerGroup }, ...hasLongLease && { leaseTtl: 20_000 } }
  const older = hasOlderRunner
    ? yield* Effect.promise(() => OlderRelease.load<typeof ShortRuns>(import.meta.resolve("./ShortRuns.ts")))
    : undefined
  let ledger: Ledger
  let handovers: Handovers
  const scenario = (): Simulation.Scenario => {
    const own = ledger = new Ledger(shardsPerGroup)
    const owners = handovers = new Handovers(own, worst)
    const errands = new Errands(own)
    const bookings = new Bookings(own)
    const dossiers = new Dossiers.Dossiers(own)
    const mishaps = new Mishaps.Mishaps(own)
    const actors = Layer.provide(
      Layer.mergeAll(ShortRuns.layer(errands, bookings), Dossiers.layer(dossiers), Mishaps.layer),
      Mishaps.hook(mishaps)
    )
    const olderActors = older?.release(older.module.layer(errands, bookings), runner)
    let count = 0
    return {
      ...olderActors !== undefined
        ? { actors: olderActors, next: actors }
        : { actors, next: isDeployed ? actors : undefined },
      setup: owners.start,
      load: () => {
        if (++count % 5 === 0) return bookings.step(`booking${count}`)
        // Older runners load neither of them.
        if (!hasOlderRunner && count % 11 === 0) return dossiers.step(`dossier${count}`)
        if (!hasOlderRunner && count % 7 === 0) return mishaps.step(`mishap${count}`)
        return hasLateCommits && count % 3 === 0 ? errands.stroll(`stroll${count}`) : errands.step(`errand${count}`)
      },
      always: Effect.sync(() => own.checkNotes()),
      eventually: Effect.gen(function*() {
        own.checkNotes()
        yield* Remains.isEmpty(own, "drained", "shard")
        yield* bookings.check
        yield* dossiers.check
        mishaps.check()
        yield* Remains.areListed(own)
        yield* Remains.isEmpty(own, "slots", "journal")
        own.checkNotes()
      })
    }
  }
  const simulation = Simulation.run(scenario, {
    seed,
    runners: prng.pick(hasOlderRunner ? [2, 3] : [1, 2, 3, 3]),
    callers: 2,
    concurrency: 6,
    duration: 14_000,
    faults: hasLongLease ? ["cut runner", "cut runner", "cut caller", "kill runner"] : faultsUpTo[worst],
    runner,
    trace
  })
  const withLateCommits = simulation.pipe(
    Effect.provideService(RunnerClient, LateCommits.around),
    // A late answer must not hold up all other commits.
    Effect.provideService(MemoryBudget, { ...MemoryBudget.defaultValue(), overlapUnitsMin: 1 })
  )
  const outcome = yield* outcomeOf(hasLateCommits ? withLateCommits : simulation, {
    seed,
    trace,
    ledger: () => ledger,
    happened: {
      "runs of errands": true,
      "runs with late commits": hasLateCommits,
      "runs with a deploy": isDeployed || hasOlderRunner,
      "runs beside an older runner": hasOlderRunner
    }
  })
  return { ...outcome, events: { ...outcome.events, ...handovers!.counts } }
})

const withSchedules: typeof run = (seed, trace) =>
  Effect.suspend(() => {
    const prng = new Prng(seed)
    const isDeployed = seed % 40 === 13
    let ledger: Ledger
    const scenario = (): Simulation.Scenario => {
      const own = ledger = new Ledger(4)
      const timetable = new Timetable(own, isDeployed)
      return {
        actors: timetable.layer("first"),
        next: isDeployed ? timetable.layer("next") : undefined,
        setup: timetable.setup,
        load: () => timetable.step,
        always: Effect.sync(() => own.checkNotes()),
        eventually: timetable.check
      }
    }
    const simulation = Simulation.run(scenario, {
      seed,
      runners: prng.pick([1, 2, 3]),
      callers: 2,
      duration: 30_000,
      faults: faultsUpTo[prng.pick(["crashes", "all"] as const)],
      runner: { sharding: { shardsPerGroup: 4 } },
      trace
    })
    const hasLateCommits = seed % 60 === 33
    const withLateCommits = Effect.provideService(simulation, RunnerClient, LateCommits.around)
    const happened = {
      "runs of schedules": true,
      "runs with a deploy": isDeployed,
      "runs with late commits": hasLateCommits
    }
    return outcomeOf(hasLateCommits ? withLateCommits : simulation, { seed, trace, ledger: () => ledger, happened })
  })

const faultsUpTo: Record<Faults, ReadonlyArray<Simulation.Fault>> = {
  stops: ["stop runner"],
  crashes: ["kill runner", "crash runner", "kill runner", "stop runner"],
  all: Simulation.faults
}

type Failed = SimulationError | ActorsError

interface Seed {
  readonly seed: number
  readonly trace: ((line: string) => void) | undefined
  readonly ledger: () => Ledger
  readonly happened: Partial<Record<(typeof events)[number], boolean>>
  /** It does not count for the speed of the simulator. */
  readonly skippedMillis?: number
}

const outcomeOf = (
  simulation: Effect.Effect<Array<Simulation.Report>, Failed>,
  { happened, ledger, seed, skippedMillis = 0, trace }: Seed
): Effect.Effect<Protocol.Outcome> =>
  simulation.pipe(
    Effect.map(([report]): Protocol.Outcome => ({
      ...report!,
      virtualMillis: report!.virtualMillis - skippedMillis,
      failure: null,
      rules: ledger().checks,
      calls: {
        "steps that succeeded": report!.succeeded,
        "steps that failed": report!.failed,
        commits: report!.commits
      },
      events: Object.fromEntries(events.map((event) => [event, Number(happened[event] ?? false)])),
      proven: "nothing"
    })),
    Effect.catchTag("SimulationError", ({ failure, message }) => {
      const rule = Object.values(rules).find((text) => failure.includes(text))
      const text = rule === undefined ? failure : failure.slice(failure.indexOf(rule)).split("\n")[0]!
      trace?.(message)
      return Effect.succeed({ ...Protocol.crashed(seed, ""), failure: text })
    }),
    Effect.orDie
  )

const scenarioOf = (
  ledger: Ledger,
  purchases: Purchases,
  kinds: ReadonlyArray<Kind>,
  isRemoved: boolean,
  pauseMillisMax: number
): Omit<Simulation.Scenario, "actors"> => {
  const steps = { ...Load.steps(ledger), purchase: (id: string) => purchases.step(id) }
  let lanes = 0
  const poll = Effect.all([ledger.pollTrips, purchases.poll, ledger.pollOrders])
  return {
    // Deploys can make the load outlast the retention of the first runs.
    setup: Effect.andThen(
      isRemoved ? Effect.forkDetach(Effect.forever(Effect.delay(poll, 0.75 * shortRetention.workflows))) : Effect.void,
      Effect.forkDetach(Effect.forever(Effect.delay(Effect.ignore(Operator.endPauses), 1000)))
    ),
    load: Effect.fnUntraced(function*() {
      yield* Effect.sleep(yield* Random.nextBetween(0, pauseMillisMax))
      const kind = kinds[yield* Random.nextIntBetween(0, kinds.length - 1)]!
      yield* steps[kind](`${kind}${++lanes}`)
    }),
    always: ledger.always,
    eventually: Effect.gen(function*() {
      yield* poll
      purchases.check()
      ledger.check("workflow", ledger.orders.size === 0, () => `${[...ledger.orders]} has not ended as approved`)
      yield* ledger.isComplete
      yield* Remains.isEmpty(ledger, "drained", "shard")
      ledger.checkTrips()
      yield* Remains.isEmpty(ledger, "tickets", "limit")
      yield* Remains.areListed(ledger)
      yield* Remains.isEmpty(ledger, "slots", "journal")
      if (isRemoved) {
        yield* Operator.purgeFailed
        for (const folder of ["request", "reply", "result", "ended", "timer", "notice", "run"]) {
          yield* Remains.isEmpty(ledger, "removed", folder)
        }
        yield* Remains.areOnlyMarksListed(ledger)
      }
    })
  }
}
