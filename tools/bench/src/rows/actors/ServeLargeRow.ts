/** What large results cost, what they do to small calls, and how many of them little memory takes. */
import { Effect } from "effect"
import { randomUUID } from "node:crypto"
import { setTimeout } from "node:timers/promises"
import * as Http from "../../calls/Http.ts"
import * as Limits from "../../Limits.ts"
import { type Options, scaled } from "../../Options.ts"
import * as Processes from "../../Processes.ts"
import type { Row } from "../../Report.ts"
import * as CpuCost from "../../serve/CpuCost.ts"
import { Export } from "../../serve/Features.ts"
import { Counter } from "../../serve/Program.ts"
import * as Replicas from "../../serve/Replicas.ts"
import * as Rounds from "../Rounds.ts"

const mebibyte = 1024 * 1024

export const run = Effect.fnUntraced(function*(options: Options) {
  const series = [...yield* Effect.scoped(besideSmall(options)), ...yield* Effect.scoped(inLittleMemory(options))]
  return { _tag: "Series", row: "serve-large", series } satisfies Row
})

const besideSmall = Effect.fnUntraced(function*(options: Options) {
  const replicas = yield* Replicas.startWithFeatures(options, 1)
  const { app } = replicas
  const cost = Effect.fnUntraced(function*(bytes: number) {
    const runs = Math.ceil(scaled(options, Limits.largeRoundBytes) / bytes)
    const costs: Array<number> = []
    const all = Effect.repeat(Http.attempt(() => execute(app, bytes)), { times: runs - 1 })
    yield* CpuCost.record(replicas, Effect.as(all, { value: 0, count: runs * bytes / mebibyte }), costs)
    return costs[0]! / 1000
  })
  /** The 99th percentile of the calls of ten callers. */
  const latency = (hasLarge: boolean) =>
    Http.attempt(async () => {
      const end = performance.now() + 1000 * options.seconds
      const times: Array<number> = []
      const call = async (id: number): Promise<void> => {
        for (let at = performance.now(); at < end; at = performance.now()) {
          await app.call(Counter, String(id)).add()
          times.push(performance.now() - at)
        }
      }
      const store = async (): Promise<void> => {
        while (performance.now() < end) await Promise.all([execute(app, Limits.largeBytes), setTimeout(1000)])
      }
      await Promise.all([...Array.from({ length: 10 }, (_, id) => call(id)), hasLarge && store()])
      return times.sort((one, other) => one - other)[Math.floor(0.99 * times.length)]!
    })
  yield* Effect.all([cost(Limits.inlineBytes), latency(true)])
  return [
    ...yield* Rounds.pair(options, "ms", {
      first: { name: "CPU time for each MiB of a result of 16 MiB", measure: cost(Limits.largeBytes) },
      second: { name: "the same of 900 kB", measure: cost(Limits.inlineBytes) }
    }),
    ...yield* Rounds.pair(options, "ms", {
      first: { name: "p99 of calls while a run stores 16 MiB each second", measure: latency(true) },
      second: { name: "the same without", measure: latency(false) }
    })
  ]
})

const inLittleMemory = Effect.fnUntraced(function*(options: Options) {
  const { app, processes } = yield* Replicas.startWithFeatures(options, 1, "512MiB")
  const runs = scaled(options, Limits.largeRuns)
  const begunAt = performance.now()
  yield* Http.attempt(() => Promise.all(Array.from({ length: runs }, () => execute(app, Limits.largeBytes))))
  const peaks = Processes.family(processes[0]!.pid).map((pid) => Processes.usage(pid).peakRssBytes / mebibyte)
  return [
    Rounds.series(`${runs} such runs at once with DKV_MEMORY=512MiB`, "ms", [performance.now() - begunAt]),
    ...["runner", "member"].map((name, at) => Rounds.series(`the peak of the ${name}`, "MiB", [peaks[at] ?? NaN]))
  ]
})

const execute = async (app: Replicas.Replicas["app"], bytes: number): Promise<void> => {
  const length = await app.execute(Export, { id: randomUUID(), bytes })
  if (length !== bytes) throw new Error(`a result of ${bytes} bytes has had ${length}`)
}
