/** Measures a table of loads in turns with the baseline. Without `--baseline`, both sides have the same code, which shows the noise. */
import { Effect } from "effect"
import type { Load } from "../../baseline/Load.ts"
import * as Side from "../../baseline/Side.ts"
import * as UsualLoads from "../../baseline/UsualLoads.ts"
import * as Checkout from "../../Checkout.ts"
import * as Limits from "../../Limits.ts"
import { type Options, type RowName, scaled } from "../../Options.ts"
import type { Row, Series } from "../../Report.ts"
import * as Rounds from "../Rounds.ts"
import * as CpuCost from "./CpuCost.ts"

type Named = readonly [name: string, load: Load]

const rowOf = (row: RowName, loads: Readonly<Record<string, Load>>) =>
  Effect.fnUntraced(function*(options: Options) {
    const chosen = Object.entries(loads).filter(([name]) => options.loads.includes(name))
    const groups = Map.groupBy(chosen, ([, { replicas }]) => replicas)
    const series = yield* Effect.forEach(groups, ([replicas, group]) => onReplicas(options, replicas, group))
    return { _tag: "Series", row, series: series.flat() } satisfies Row
  })

export const usual = rowOf("serve-baseline", UsualLoads.loads)

export const loadNames: ReadonlyArray<string> = Object.keys(UsualLoads.loads)

const onReplicas = Effect.fnUntraced(
  function*(options: Options, replicas: Load["replicas"], group: ReadonlyArray<Named>) {
    const sides = yield* Effect.all(
      {
        ours: Side.start(options, replicas, Checkout.own),
        theirs: Side.start(options, replicas, options.baseline ?? Checkout.own)
      },
      { concurrency: "unbounded" }
    )
    const series: Array<Series> = []
    for (const [name, load] of group) {
      const millis = scaled(options, Limits.actorWarmupMillis / (series.length === 0 ? 1 : 6))
      for (const side of Object.values(sides)) yield* CpuCost.record(side, side.measure({ name, millis }), [])
      series.push(...yield* compare(options, sides, [name, load]))
    }
    return series
  },
  Effect.scoped
)

const compare = Effect.fnUntraced(
  function*(
    options: Options,
    sides: Readonly<Record<"ours" | "theirs", Side.Side>>,
    [name, { replicas, title }]: Named
  ) {
    const rival = options.baseline === undefined ? "this checkout again" : "the baseline"
    const costs = { ours: [] as Array<number>, theirs: [] as Array<number> }
    const measure = (side: keyof typeof sides) =>
      CpuCost.record(sides[side], sides[side].measure({ name, millis: 1000 * options.seconds }), costs[side])
    const { ours, theirs } = yield* Rounds.inTurns(options, "1/s", {
      ours: {
        name: `${name}: ${title}, ${replicas.count === 1 ? "one node" : "three nodes"}`,
        measure: measure("ours")
      },
      theirs: { name: `the same with ${rival}`, measure: measure("theirs") }
    })
    const ourCost = Rounds.series("CPU time for one", "µs", costs.ours)
    return [
      ours,
      theirs,
      Rounds.ratio(`speed over ${rival}`, ours, theirs),
      ourCost,
      Rounds.ratio(`CPU time of ${rival} over that`, Rounds.series("", "µs", costs.theirs), ourCost)
    ]
  }
)
