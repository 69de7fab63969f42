/** Runs many seeds of one simulation, and prints each failure as it comes. */
import { Clock, Console, Effect, Stream } from "effect"
import * as Pool from "./Pool.ts"
import * as Subjects from "./Subjects.ts"
import { Summary } from "./Summary.ts"

const progressMillis = 10_000

/** Ends after the last seed of the request, or after `millis`. */
export const run = Effect.fnUntraced(function*(request: Pool.Request, millis: number = Infinity) {
  const { count, from, subject, without, workers } = request
  const title = Subjects.titleOf(subject)
  const summary = new Summary(Subjects.namesOf(subject))
  const startedAt = yield* Clock.currentTimeMillis
  let printedAt = startedAt
  yield* Pool.run(request).pipe(
    Stream.runForEach(Effect.fnUntraced(function*(outcome) {
      const { failure, seed } = outcome
      summary.add(outcome)
      if (failure !== null) {
        yield* Console.log(`seed ${seed}: ${failure.slice(0, 600)}\n  ${Subjects.replayOf(seed, without, subject)}`)
      }
      const now = yield* Clock.currentTimeMillis
      if (now - printedAt < progressMillis) return
      printedAt = now
      const total = millis === Infinity ? ` of ${count}` : ""
      yield* Console.error(`${title}: ${summary.runs}${total} seeds, ${summary.failures.length} failed`)
    })),
    Effect.scoped,
    Effect.timeoutOption(millis)
  )
  const speed = summary.virtualMillis / ((yield* Clock.currentTimeMillis) - startedAt) / workers
  const line = `${title}: ${summary.runs} seeds from ${from}, ${summary.failures.length} failed; ` +
    `${speed.toFixed(0)} virtual seconds per second and core`
  const gaveUp = "\nthe checker gave up too often: the histories that it did not finish prove nothing"
  return {
    summary,
    verdict: summary.gaveUpTooOften ? line + gaveUp : line,
    isClean: summary.failures.length === 0 && !summary.gaveUpTooOften
  }
})
