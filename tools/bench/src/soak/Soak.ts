/** A long run: three members under a mixed load and faults, while their metrics are collected. */
import { Clock, Effect, Schedule } from "effect"
import { temporaryDirectory } from "../clusters/Cluster.ts"
import * as Limits from "../Limits.ts"
import { Progress } from "../Progress.ts"
import * as Table from "../Table.ts"
import * as Faults from "./Faults.ts"
import * as Https from "./Https.ts"
import * as Load from "./Load.ts"
import * as Samples from "./Samples.ts"
import * as SecureCluster from "./SecureCluster.ts"

export interface Options extends Omit<Load.Options, "compactionMillis"> {
  readonly minutes: number
  readonly dataDirectory: string
}

export interface Member {
  readonly name: string
  readonly isRestarted: boolean
  readonly samples: Array<Samples.Sample>
}

export interface Result {
  readonly minutes: number
  readonly members: ReadonlyArray<Member>
  readonly faults: ReadonlyArray<{ readonly minute: number; readonly name: string }>
  readonly tallies: ReadonlyMap<string, Load.Tally>
  readonly watchedChanges: number
  /** Why the run has failed. The samples up to then are still there. */
  readonly problem: string | undefined
}

export const run = Effect.fnUntraced(function*(options: Options) {
  const { minutes } = options
  const clock = yield* Clock.Clock
  const progress = yield* Progress
  const millis = 60_000 * minutes
  const cluster = yield* SecureCluster.start(yield* temporaryDirectory(options.dataDirectory, "soak"))
  const pauseMillis = Math.min(Limits.soakPauseMillisMax, millis / Limits.soakPausesMin)
  const load = yield* Load.make(cluster, { ...options, compactionMillis: pauseMillis / 2 })
  yield* load.fill
  yield* progress.say(`${options.keys} keys are written`)
  const begin = clock.currentTimeMillisUnsafe()
  const minute = (): number => (clock.currentTimeMillisUnsafe() - begin) / 60_000
  const members = cluster.seats.map(({ name }, at): Member => ({
    name,
    isRestarted: at === Faults.restarted,
    samples: []
  }))
  const faults: Array<Result["faults"][number]> = []

  const collect = ({ samples }: Member, at: number) => {
    let before: Samples.Scrape = new Map()
    return Https.send({ ca: cluster.ca, endpoint: cluster.seats[at]!.endpoint, path: "/metrics" }).pipe(
      Effect.map((text) => {
        const now = Samples.parse(text)
        samples.push(Samples.make(minute(), now, before))
        before = now
      }),
      // A member that was killed has no sample until it runs again.
      Effect.catchIf(() => at === Faults.restarted, () => Effect.void),
      Effect.repeat(Schedule.fixed(Math.max(Limits.soakScrapeMillisMin, millis / Limits.soakSamplesMax)))
    )
  }
  const report = Effect.suspend(() =>
    progress.say(
      members.map(({ name, samples }) => `${name} ${Table.figure(samples.at(-1)?.memory ?? null)} MiB`).join(", ")
    )
  )

  const problem = yield* Effect.all([
    load.run,
    Faults.run(cluster, pauseMillis, (name) => faults.push({ minute: minute(), name })),
    ...members.map(collect),
    ...cluster.members.filter((_, at) => at !== Faults.restarted).map(({ exited }) => exited),
    Effect.forever(Effect.delay(report, "1 minute"))
  ], { concurrency: "unbounded" }).pipe(
    Effect.timeoutOption(millis),
    Effect.andThen(cluster.awaitLeader),
    Effect.andThen(load.check),
    Effect.match({ onSuccess: () => undefined, onFailure: ({ message }) => message })
  )
  const watchedChanges = load.watches.reduce((sum, { changes }) => sum + changes, 0)
  return { minutes, members, faults, tallies: load.tallies, watchedChanges, problem } satisfies Result
}, Effect.scoped)
