/** The commands `workflows hold`, `release` and `holds`. */
import { RunHolds, type Views } from "@dkv/runtime/internal/admin"
import { Effect } from "effect"
import { type Argument, Command } from "effect/cli"
import { warn } from "../Log.ts"
import { help, toggle } from "../Params.ts"
import { wrong } from "../UsageError.ts"
import * as Answers from "./Answers.ts"
import * as Cells from "./Cells.ts"
import { type Handlers, optional } from "./Group.ts"

export const of = <R>({ change, read }: Handlers<R>, name: Argument.Argument<string>) => {
  const target = {
    name: optional(name),
    all: toggle("all", "In place of the name: all runs, and the timers of actors")
  }

  const apply = Effect.fnUntraced(
    function*(given: { readonly name: string | undefined; readonly all: boolean }, operation: typeof RunHolds.hold) {
      if (given.all === (given.name !== undefined)) return yield* wrong("give either the name of a workflow, or --all")
      return yield* change(
        { name: given.name },
        (store, { name }) => operation(store, name),
        (holds) => ({ ...Answers.done(), json: { holds } })
      )
    }
  )

  const hold = Command.make("hold", target, (given) => Effect.asVoid(apply(given, RunHolds.hold))).pipe(help(
    "Stop the runs of a workflow until their release",
    "They accept starts and events, and begin no step. A step that works may end. Exit code 3 if there is no such workflow.",
    "dkvctl workflows hold Order"
  ))

  const release = Command.make(
    "release",
    target,
    (given) => Effect.flatMap(apply(given, RunHolds.release), (left) => Effect.forEach(left, warnOf, { discard: true }))
  ).pipe(help(
    "Let held runs go on",
    "An event that was sent meanwhile wins against a timeout that has become due. --all ends the hold of hold --all or of a restore, and leaves those of single workflows.",
    "dkvctl workflows release --all"
  ))

  const holds = Command.make("holds", {}, () => Effect.asVoid(read({}, RunHolds.list, Answers.holds))).pipe(
    help("List the holds")
  )

  return [hold, release, holds] as const
}

const warnOf = ({ name }: Views.Hold) =>
  warn(
    name === undefined
      ? "all runs are still held: dkvctl workflows release --all ends that"
      : `${Cells.text(name)} is still held: dkvctl workflows release ${Cells.text(name)} ends that`
  )
