/** Measures an `async` program with `serve` beside Restate. */
import { Duration, Effect } from "effect"
import type { BenchError } from "../../BenchError.ts"
import type { Load } from "../../calls/Load.ts"
import * as Restate from "../../calls/Restate.ts"
import * as Limits from "../../Limits.ts"
import { type Options, type RowName, scaled } from "../../Options.ts"
import type { Row, Series } from "../../Report.ts"
import * as CpuCost from "../../serve/CpuCost.ts"
import * as Replicas from "../../serve/Replicas.ts"
import * as Rounds from "../Rounds.ts"

interface System extends CpuCost.System {
  readonly measure: (load: Load) => Effect.Effect<number, BenchError>
}

type Loads = Readonly<Record<string, Partial<Load>>>

export const usual = { kind: "call", actors: Limits.actorEntities, callers: Limits.actorCallers } as const

export const tenSteps = { kind: "workflow", steps: 10 } as const

const rivalName = `Restate ${Restate.version}`

const beside = (row: RowName, nodes: 1 | 3, way: "measure" | "measureHttp", loads: Loads) =>
  Effect.fnUntraced(function*(options: Options) {
    const rival = yield* Restate.startNodes(options, nodes)
    const replicas = yield* Replicas.start(options, nodes)
    const dkv = { ...replicas, measure: replicas[way] }
    const series: Array<Series> = []
    for (const [name, given] of Object.entries(loads)) {
      const warmupMillis = scaled(options, Limits.actorWarmupMillis / (series.length === 0 ? 1 : 6))
      for (const system of [rival, dkv]) yield* withCost(system, { ...usual, ...given, millis: warmupMillis }, [])
      const load = { ...usual, ...given, millis: 1000 * options.seconds }
      const [ourCosts, theirCosts]: [Array<number>, Array<number>] = [[], []]
      const { ours, theirs } = yield* Rounds.inTurns(options, "1/s", {
        ours: { name, measure: withCost(dkv, load, ourCosts) },
        theirs: { name: `the same with ${rivalName}`, measure: withCost(rival, load, theirCosts) }
      })
      const ourCost = Rounds.series("CPU time for one, dkv", "µs", ourCosts)
      const theirCost = Rounds.series(`CPU time for one, ${rivalName}`, "µs", theirCosts)
      series.push(
        ours,
        theirs,
        Rounds.ratio("the first over the second", ours, theirs),
        ourCost,
        theirCost,
        Rounds.ratio("the second time over the first", theirCost, ourCost)
      )
    }
    return { _tag: "Series", row, series } satisfies Row
  }, Effect.scoped)

const withCost = (system: System, load: Load, costs: Array<number>) =>
  CpuCost.record(
    system,
    Effect.map(
      Effect.timed(system.measure(load)),
      ([time, value]) => ({ value, count: value * Duration.toSeconds(time) })
    ),
    costs
  )

export const workflows = beside("serve-workflows", 3, "measure", {
  "workflows of one step, three nodes": { kind: "workflow", steps: 1 },
  "workflows of ten steps, three nodes": tenSteps
})

export const lone = beside("serve-lone", 3, "measure", {
  "workflows of ten steps, one caller": { ...tenSteps, callers: 1 }
})

export const oneNode = beside("serve-one-node", 1, "measure", { "workflows of ten steps, one node": tenSteps })

export const calls = beside("serve-calls", 3, "measure", { "calls, three nodes": {} })

export const http = beside("serve-http", 3, "measureHttp", {
  "calls over HTTP at the members, 100 callers": {},
  "calls over HTTP at the members, one caller": { callers: 1 }
})
