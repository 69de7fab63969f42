/** Measures what the finished runs of an `async` program with `serve` cost: their bytes, and their removal. */
import { Effect, Schedule } from "effect"
import { randomUUID } from "node:crypto"
import { BenchError } from "../../BenchError.ts"
import * as Http from "../../calls/Http.ts"
import * as Limits from "../../Limits.ts"
import { type Options, scaled } from "../../Options.ts"
import type { Row } from "../../Report.ts"
import { Order } from "../../serve/Program.ts"
import * as Replicas from "../../serve/Replicas.ts"
import * as Rounds from "../Rounds.ts"
import { tenSteps, usual } from "./ServeRows.ts"

export const retention = Effect.fnUntraced(function*(options: Options) {
  const removing = yield* Replicas.start(options, 1, { retention: { workflows: Limits.shortRetentionMillis } })
  const keeping = yield* Replicas.start(options, 1)
  const load = (millis: number) => ({ ...usual, ...tenSteps, millis })
  const [leadIn, measured] = [load(2 * Limits.shortRetentionMillis), load(1000 * options.seconds)]
  const stored = Effect.map(
    Http.attempt(() => removing.app.workflows.count()),
    (counts) => counts.reduce((sum, { count }) => sum + count, 0)
  )
  // Otherwise the removal would slow the turn of the other process down.
  const untilEmpty = Effect.timeoutOrElse(
    Effect.repeat(stored, { until: (count) => count === 0, schedule: Schedule.spaced(250) }),
    { duration: Limits.actorStartMillis, orElse: () => new BenchError({ message: "retention has left runs behind" }) }
  )
  const shares: Array<number> = []
  const whileRemoving = Effect.gen(function*() {
    yield* removing.measure(leadIn)
    const [before, begun] = [yield* stored, performance.now()]
    const perSecond = yield* removing.measure(measured)
    const ended = perSecond * (performance.now() - begun) / 1000
    shares.push((before + ended - (yield* stored)) / ended)
    return yield* Effect.as(untilEmpty, perSecond)
  })
  for (const { measure } of [removing, keeping]) yield* measure(load(scaled(options, Limits.actorWarmupMillis)))
  yield* untilEmpty
  const { during, without } = yield* Rounds.inTurns(options, "1/s", {
    during: { name: "workflows of ten steps, one node, while retention removes runs", measure: whileRemoving },
    without: { name: "the same without", measure: Effect.andThen(keeping.measure(leadIn), keeping.measure(measured)) }
  })
  const series = [
    during,
    without,
    Rounds.ratio("the first over the second", during, without),
    Rounds.series("runs removed over runs ended", "times", shares)
  ]
  return { _tag: "Series", row: "serve-retention", series } satisfies Row
}, Effect.scoped)

export const bytes = Effect.fnUntraced(function*(options: Options) {
  const { app, client } = yield* Replicas.start(options, 1)
  const [runs, settle] = [scaled(options, Limits.storedRuns), Effect.sleep(Limits.settleMillis)]
  const space = Effect.all([settle, client.compact(), settle, client.status]).pipe(
    Effect.map(([, , , { spaceBytes }]) => spaceBytes ?? Number.NaN),
    Effect.mapError(({ message }) => new BenchError({ message: `the size of the store cannot be read: ${message}` }))
  )
  const order = Http.attempt(() => app.execute(Order, { id: randomUUID() }))
  let last = yield* Effect.andThen(order, space)
  const measure = Effect.gen(function*() {
    const before = last
    yield* Effect.replicateEffect(order, runs, { concurrency: Limits.actorCallers, discard: true })
    last = yield* space
    return (last - before) / runs
  })
  const { kept } = yield* Rounds.inTurns(options, "B", { kept: { name: "a finished run of ten steps", measure } })
  return { _tag: "Series", row: "serve-bytes", series: [kept] } satisfies Row
}, Effect.scoped)
