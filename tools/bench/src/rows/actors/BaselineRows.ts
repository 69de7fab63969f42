/** Measures a table of loads in turns with the baseline. Without `--baseline`, both sides have the same code, which shows the noise. */
import { Array as Arr, Effect } from "effect"
import type { Load } from "../../baseline/Load.ts"
import * as Side from "../../baseline/Side.ts"
import * as UsualLoads from "../../baseline/UsualLoads.ts"
import * as WideLoads from "../../baseline/WideLoads.ts"
import * as Checkout from "../../Checkout.ts"
import * as Limits from "../../Limits.ts"
import { type Options, type RowName, scaled } from "../../Options.ts"
import type { Row, Series } from "../../Report.ts"
import * as Rounds from "../Rounds.ts"

interface Table {
  readonly row: RowName
  readonly loads: Readonly<Record<string, Load>>
  /** The part of `--seconds` that one turn takes. */
  readonly secondsShare: number
  /** For the first load of new replicas, and for each further one. */
  readonly warmupMillis: readonly [number, number]
}

type Sides = Readonly<Record<"ours" | "theirs", Side.Side>>

const rowOf = ({ loads, row, secondsShare, warmupMillis }: Table) =>
  Effect.fnUntraced(function*(options: Options) {
    const series: Array<Series> = []
    const chosen = Object.entries(loads).filter(([name]) => options.loads.includes(name))
    for (const [replicas, group] of Map.groupBy(chosen, ([, { replicas }]) => replicas)) {
      yield* Effect.scoped(Effect.gen(function*() {
        const sides = yield* Effect.all(
          {
            ours: Side.start(options, replicas, Checkout.own),
            theirs: Side.start(options, replicas, options.baseline ?? Checkout.own)
          },
          { concurrency: "unbounded" }
        )
        for (const [at, [name, load]] of group.entries()) {
          const sizes = Arr.dedupe((load.sizes ?? [1]).map((size) => scaled(options, size)))
          const warmup = { name, size: sizes[0]!, millis: scaled(options, warmupMillis[at === 0 ? 0 : 1]) }
          for (const side of Object.values(sides)) yield* side.measure(warmup, [])
          for (const size of sizes) {
            series.push(
              ...yield* compare(options, sides, load, { name, size, millis: 1000 * secondsShare * options.seconds })
            )
          }
        }
      }))
    }
    return { _tag: "Series", row, series } satisfies Row
  })

export const usual = rowOf({
  row: "serve-baseline",
  loads: UsualLoads.loads,
  secondsShare: 1,
  warmupMillis: [Limits.actorWarmupMillis, Limits.actorWarmupMillis / 6]
})

export const wide = rowOf({
  row: "serve-width",
  loads: WideLoads.loads,
  secondsShare: Limits.wideSecondsShare,
  warmupMillis: [Limits.wideWarmupMillis, Limits.wideWarmupMillis / 2]
})

const compare = Effect.fnUntraced(function*(options: Options, sides: Sides, load: Load, turn: Side.Turn) {
  const rival = options.baseline === undefined ? "this checkout again" : "the baseline"
  const nodes = load.replicas.count === 1 ? "one node" : "three nodes"
  const name = `${turn.name}: ${load.title.replace("N", String(turn.size))}, ${nodes}`
  const ourCosts: Array<number> = []
  const theirCosts: Array<number> = []
  const { ours, theirs } = yield* Rounds.inTurns(options, load.unit ?? "1/s", {
    ours: { name, measure: sides.ours.measure(turn, ourCosts) },
    theirs: { name: `the same with ${rival}`, measure: sides.theirs.measure(turn, theirCosts) }
  })
  const speed = `speed over ${rival}`
  const speeds = [
    ours,
    theirs,
    load.unit === "ms" ? Rounds.ratio(speed, theirs, ours) : Rounds.ratio(speed, ours, theirs)
  ]
  if (ourCosts.length === 0) return speeds
  const cost = Rounds.series("CPU time for one", "µs", ourCosts)
  return [...speeds, cost, Rounds.ratio(`CPU time of ${rival} over that`, Rounds.series(rival, "µs", theirCosts), cost)]
})
