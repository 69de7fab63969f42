/** Fills a given time with the planted bugs and with new seeds of all three simulations. */
import { Clock, Console, Effect, Random } from "effect"
import * as Bugs from "./Bugs.ts"
import * as Seeds from "./Seeds.ts"
import * as Subjects from "./Subjects.ts"

/** The most of the time that the planted bugs get. */
const bugsShare = 0.75

/** The first seed is drawn far above those of CI, and leaves room for this many. */
const seedsMax = 1_000_000_000

/** Returns false if a seed has failed, if a simulation got no seed, or if all seeds of a planted bug have missed it. */
export const run = Effect.fnUntraced(
  function*(subjects: ReadonlyArray<Subjects.Subject>, millis: number, workers: number) {
    const endsAt = (yield* Clock.currentTimeMillis) + millis
    // If the time is too short for all, each run tries others.
    const bugs = yield* Random.shuffle(subjects.flatMap(Subjects.bugsOf))
    const { missed, open } = yield* Bugs.search(bugs, { from: 1, without: [], workers }, millis * bugsShare)
    const from = yield* Random.nextIntBetween(1_000_000, seedsMax)
    const millisEach = (endsAt - (yield* Clock.currentTimeMillis)) / subjects.length
    const runs = yield* Effect.forEach(
      subjects,
      (subject) => Seeds.run({ from, count: seedsMax, without: [], workers, subject }, millisEach)
    )
    const isEmpty = runs.some(({ summary }) => summary.runs === 0)
    yield* Console.log([
      "",
      ...open.map(({ name }) => `the time was too short to find "${name}"`),
      ...missed.map(({ name }) => `${Bugs.seedsMax} seeds have not found "${name}"`),
      `planted bugs: ${bugs.length - missed.length - open.length} of ${bugs.length} found`,
      ...runs.map(({ verdict }) => verdict),
      ...isEmpty || open.length > 0 ? ["This run is incomplete: give more --minutes"] : []
    ].join("\n"))
    return missed.length === 0 && !isEmpty && runs.every(({ isClean }) => isClean)
  }
)
