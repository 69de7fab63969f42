/** Measures calls of actors on three nodes: beside Restate, beside the baseline, and spread over many actors. */
import { Effect } from "effect"
import type { BenchError } from "../../BenchError.ts"
import type { Load } from "../../calls/Load.ts"
import * as Restate from "../../calls/Restate.ts"
import * as Runners from "../../calls/Runners.ts"
import * as Limits from "../../Limits.ts"
import { type Options, scaled } from "../../Options.ts"
import * as Processes from "../../Processes.ts"
import type { Row, Series } from "../../Report.ts"
import * as Rounds from "../Rounds.ts"

type Side = readonly [name: string, measure: (load: Load) => Effect.Effect<number, BenchError>, load?: Partial<Load>]

const usual = { kind: "call", actors: Limits.actorEntities, callers: Limits.actorCallers } as const

const loads: Readonly<Record<string, Partial<Load>>> = {
  "calls of 1000 actors, 100 callers": {},
  "calls, 1000 callers": { callers: 1000 },
  "calls, one caller": { callers: 1 },
  "calls with an idempotency key": { kind: "keyed" },
  "calls of one actor that runs ahead": { kind: "hot", actors: 1 },
  "sent messages, until handled": { kind: "send" }
}

export const run = Effect.fnUntraced(function*(options: Options) {
  const series: Array<Series> = []
  const compare = Effect.fnUntraced(function*(warmupMillis: number, ...sides: ReadonlyArray<Side>) {
    for (const [, measure, load] of sides) yield* measure({ ...usual, ...load, millis: scaled(options, warmupMillis) })
    const kinds = sides.map(([name, measure, load]) => ({
      name,
      measure: measure({ ...usual, ...load, millis: 1000 * options.seconds })
    }))
    const [ours, theirs] = Object.values(yield* Rounds.inTurns(options, "1/s", Object.fromEntries(kinds.entries())))
    series.push(
      ours!,
      ...theirs === undefined ? [] : [theirs, Rounds.ratio("the first over the second", ours!, theirs)]
    )
  })
  const [cold, warm] = [Limits.actorWarmupMillis, Limits.actorWarmupMillis / 6]
  const { measure, runners } = yield* Runners.start(options)
  yield* Effect.scoped(Effect.gen(function*() {
    const baseline = options.baseline === undefined ? [] : [yield* Runners.start(options, options.baseline)]
    for (const [name, load] of Object.entries(loads)) {
      yield* compare(
        series.length === 0 ? cold : warm,
        [name, measure, load],
        ...baseline.map((other): Side => ["the same of the baseline", other.measure, load])
      )
    }
  }))
  yield* Effect.scoped(
    Effect.flatMap(
      Restate.start(options),
      (rival) => compare(cold, ["calls, 100 callers", measure], [`the same with Restate ${Restate.version}`, rival])
    )
  )
  yield* compare(
    cold,
    ["calls spread over 1 000 000 actors", measure, { actors: Limits.storedActors }],
    ["the same over 1000", measure]
  )
  series.push(
    Rounds.series(
      "peak memory of a runner with its member",
      "MiB",
      runners.map(({ pid }) => Processes.usage(pid).peakRssBytes / 2 ** 20)
    )
  )
  return { _tag: "Series", row: "actor-calls", series } satisfies Row
}, Effect.scoped)
