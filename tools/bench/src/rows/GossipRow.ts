/** Measures gossip. Each measure has a new process, so that memory and CPU time are its own. */
import { Effect, Schema } from "effect"
import { ChildProcess, ChildProcessSpawner } from "effect/process"
import { createRequire } from "node:module"
import { fileURLToPath } from "node:url"
import { BenchError } from "../BenchError.ts"
import { temporaryDirectory } from "../clusters/Cluster.ts"
import * as Figures from "../gossip/Figures.ts"
import type { Options } from "../Options.ts"
import { Progress } from "../Progress.ts"
import type { Row } from "../Report.ts"
import * as Statistics from "../Statistics.ts"
import * as Table from "../Table.ts"

const program = fileURLToPath(new URL("../gossip/measure.ts", import.meta.url))

/** Node runs with the settings of `dkv`. */
const { serverFlags, serverVariables } = createRequire(import.meta.url)("../../../workspace/start.cjs") as {
  readonly serverFlags: ReadonlyArray<string>
  readonly serverVariables: Record<string, string>
}

const take = Effect.fnUntraced(function*(measure: Figures.Measure, options: Options) {
  const spawner = yield* ChildProcessSpawner.ChildProcessSpawner
  const progress = yield* Progress
  const directory = yield* temporaryDirectory(options.dataDirectory, "gossip")
  const failed = (why: string) => new BenchError({ message: `the measure "${measure}" has failed: ${why}` })
  const output = yield* spawner.string(
    // A simulation does not react to other signals.
    ChildProcess.make(process.execPath, [...serverFlags, program, measure, directory], {
      env: serverVariables,
      extendEnv: true,
      stderr: "inherit",
      killSignal: "SIGKILL"
    })
  ).pipe(Effect.mapError(({ message }) => failed(message)))
  const figures = yield* Effect.mapError(Schema.decodeEffect(Figures.Json)(output), () => failed(output))
  for (const { name, unit, value } of figures) yield* progress.say(`${name}: ${Table.figure(value)} ${unit}`)
  return figures
}, Effect.scoped)

export const run = Effect.fnUntraced(function*(options: Options) {
  const measures = [...Figures.simulated, ...Array.from({ length: options.rounds }, () => Figures.real).flat()]
  const figures = (yield* Effect.forEach(measures, (measure) => take(measure, options))).flat()
  const series = Array.from(Map.groupBy(figures, ({ name }) => name), ([name, all]) => ({
    name,
    unit: all[0]!.unit,
    figure: Statistics.spread(all.map(({ value }) => value))
  }))
  return { _tag: "Series", row: "gossip", series } satisfies Row
})
