/** Makes several measurements in turns, and compares them round by round. */
import { Effect } from "effect"
import type { Options } from "../Options.ts"
import { Progress } from "../Progress.ts"
import type { Series } from "../Report.ts"
import * as Statistics from "../Statistics.ts"
import * as Table from "../Table.ts"

export interface Kind<E, R> {
  readonly name: string
  readonly measure: Effect.Effect<number, E, R>
}

/** Measures each kind once in each round, every second time in reverse order. Returns a series for each kind. */
export const inTurns = Effect.fnUntraced(function*<Name extends string, E, R>(
  { rounds }: Pick<Options, "rounds">,
  unit: string,
  kinds: Readonly<Record<Name, Kind<E, R>>>
) {
  const progress = yield* Progress
  const all = Object.entries<Kind<E, R>>(kinds).map(([key, kind]) => ({ key, ...kind, values: [] as Array<number> }))
  for (let round = 0; round < rounds; round++) {
    for (const { measure, name, values } of round % 2 === 0 ? all : all.toReversed()) {
      const value = yield* measure
      values.push(value)
      yield* progress.say(`round ${round + 1}: ${name}: ${Table.figure(value)} ${unit}`)
    }
  }
  return Object.fromEntries(all.map(({ key, name, values }) => [key, series(name, unit, values)])) as Record<Name,
    Series>
})

/** A value that is no number is unknown. */
export const series = (name: string, unit: string, values: ReadonlyArray<number>): Series => ({
  name,
  unit,
  figure: Statistics.spread(values.map((value) => Number.isFinite(value) ? value : null))
})

export const ratio = (name: string, of: Series, over: Series): Series => ({
  name,
  unit: "times",
  figure: Statistics.ratios(of.figure.values, over.figure.values)
})

/** Measures two kinds in turns. Returns their series and their ratio. */
export const pair = <E, R>(
  options: Pick<Options, "rounds">,
  unit: string,
  kinds: Readonly<Record<"first" | "second", Kind<E, R>>>
): Effect.Effect<Array<Series>, E, R | Progress> =>
  Effect.map(
    inTurns(options, unit, kinds),
    ({ first, second }) => [first, second, ratio("the first over the second", first, second)]
  )
