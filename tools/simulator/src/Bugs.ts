/** Searches for many planted bugs, and prints for each the number of seeds and the rule that has found it. */
import { Console, Effect, Option } from "effect"
import * as Patched from "./Patched.ts"
import type * as Pool from "./Pool.ts"
import * as Search from "./Search.ts"
import type { Bug } from "./Subjects.ts"

/** A planted bug must be found within this number of seeds. */
export const seedsMax = 500

/** Each bug gets the seeds of a round before the next round begins, so a few slow bugs cannot use up a given time. */
const rounds = [[0, 20], [20, 100], [100, seedsMax]] as const

export interface Result {
  /** No seed has shown these. */
  readonly missed: ReadonlyArray<Bug>
  /** The time was over before the search for these had ended. */
  readonly open: ReadonlyArray<Bug>
}

/** Each worker searches for one bug at a time, so that the seeds of a bug run in order. */
export const search = Effect.fnUntraced(function*(
  bugs: ReadonlyArray<Bug>,
  { from, without, workers }: Pick<Pool.Request, "from" | "without" | "workers">,
  millis: number = Infinity
) {
  const open = new Set(bugs)
  const missed: Array<Bug> = []
  const searchOne = Effect.fnUntraced(function*(bug: Bug, start: number, end: number) {
    const worker = yield* Patched.program(bug)
    const seeds = { from: from + start, count: end - start }
    const result = yield* Search.search(bug, { ...seeds, without, subject: bug.subject, workers: 1, worker })
    for (const { failure, seed } of result.others) {
      yield* Console.error(`"${bug.name}": seed ${seed} fails for another reason: ${failure.slice(0, 600)}`)
    }
    if (Option.isNone(result.found) && end < seedsMax) return
    if (Option.isNone(result.found)) missed.push(bug)
    open.delete(bug)
    yield* Console.log(Search.row(bug.name, result, { from, count: seedsMax }))
  }, Effect.scoped)
  yield* Effect.forEach(
    rounds,
    ([start, end]) => Effect.forEach([...open], (bug) => searchOne(bug, start, end), { concurrency: workers })
  ).pipe(Effect.timeoutOption(millis))
  const result: Result = { missed, open: [...open] }
  return result
})
