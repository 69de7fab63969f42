/** What `dkvctl actors`, `workflows` and `schedules` share: their flags, and how a command reaches an application. */
import { AdminError, Application, listDefault, listMax } from "@dkv/runtime/internal/admin"
import type { Page, Store } from "@dkv/runtime/internal/admin"
import { Config, Effect, Option } from "effect"
import { Argument, Flag } from "effect/cli"
import * as Answer from "../Answer.ts"
import { fromClient } from "../cluster/ClientFailure.ts"
import { ExitCode } from "../ExitCode.ts"
import { Failure } from "../Failure.ts"
import { actorsPrefixVariable } from "../Flags.ts"
import * as Notation from "../keys/Notation.ts"
import { warn } from "../Log.ts"
import * as Params from "../Params.ts"
import * as Session from "../Session.ts"
import * as Text from "../terminal/Text.ts"
import * as Cells from "./Cells.ts"
import * as Printing from "./Printing.ts"

export const flags = {
  prefix: Params.optional(
    "prefix",
    "TEXT",
    `The prefix that the runners use (default: actors/) [$${actorsPrefixVariable}]`
  ),
  escaped: Params.toggle(
    "escaped",
    "Names and ids in the arguments have the escapes that lists print: \\n, \\t, \\\\, \\x1b"
  )
}

export const text = (name: string, description: string, metavar = "TEXT"): Flag.Flag<string | undefined> =>
  Params.optional(name, metavar, description)

export const paging = {
  limit: Flag.Int("limit").pipe(
    Flag.withMetavar("N"),
    Flag.withDescription(`At most so many rows, up to ${listMax}`),
    Flag.withDefault(listDefault)
  ),
  after: text("after", "Go on where the page before has ended", "POSITION")
}

export const optional = (given: Argument.Argument<string>): Argument.Argument<string | undefined> =>
  Argument.map(Argument.optional(given), Option.getOrUndefined)

export type Names = Readonly<Record<string, string | undefined>>

type Operation<Given, A> = (store: Store, names: Given) => Effect.Effect<A, Application.Failure | Failure>

/** Makes the handlers of a group's commands. `names` are the arguments that may have escapes. */
export const handlers = <R>(
  group: Effect.Effect<{ readonly prefix: string | undefined; readonly escaped: boolean }, never, R>
) => {
  const run = <Given extends Names, A>(names: Given, operation: Operation<Given, A>, isChange: boolean) =>
    Effect.gen(function*() {
      const { escaped, prefix: flag } = yield* group
      const plain = yield* unescaped(names, escaped)
      return yield* Session.runInApplication(Effect.fnUntraced(function*({ format }, cluster) {
        const prefix = flag ?? Option.getOrUndefined(yield* Config.option(Config.String(actorsPrefixVariable)))
        const store = yield* Effect.mapError(Application.open(yield* cluster.client, prefix), failureOf(false))
        return { format, result: yield* Effect.mapError(operation(store, plain), failureOf(isChange)) }
      }))
    })

  const read = <Given extends Names, A>(
    names: Given,
    operation: Operation<Given, A>,
    answer: (result: A) => Printing.Shown
  ) =>
    Effect.gen(function*() {
      const { format, result } = yield* run(names, operation, false)
      yield* Printing.print(format, answer(result))
      return result
    })

  const list = <Given extends Names, A>(
    names: Given,
    operation: Operation<Given, Page<A>>,
    answer: (page: Page<A>) => Printing.Shown
  ) =>
    Effect.flatMap(
      read(names, operation, answer),
      ({ next }) => next === undefined ? Effect.void : warn(`there may be more: go on with --after ${next}`)
    )

  const change = <Given extends Names, A>(
    names: Given,
    operation: Operation<Given, A>,
    answer: (result: A) => Answer.Answer
  ) =>
    Effect.flatMap(
      run(names, operation, true),
      ({ format, result }) => Effect.as(Answer.printChange(format, answer(result)), result)
    )

  return { read, list, change, run }
}

export type Handlers<R> = ReturnType<typeof handlers<R>>

const unescaped = Effect.fnUntraced(function*<Given extends Names>(names: Given, isEscaped: boolean) {
  const plain: Record<string, string | undefined> = {}
  for (const [name, text] of Object.entries(names)) {
    if (text === undefined) continue
    plain[name] = Text.utf8(yield* Notation.bytesOf(`the ${name}`, text, isEscaped ? "escaped" : "text"))
    if (plain[name] === undefined) return yield* Failure.of(ExitCode.wrongUse, `the ${name} is not UTF-8`)
  }
  return plain as Given
})

const exitCodes: Record<AdminError["reason"], ExitCode> = {
  Invalid: ExitCode.wrongUse,
  NotFound: ExitCode.notFound,
  Refused: ExitCode.failed,
  Incomplete: ExitCode.unknown
}

/** A change may take several commits, so a part of it may be done when the cluster fails. */
const failureOf = (isChange: boolean) => (error: Application.Failure | Failure) =>
  error instanceof Failure ?
    error :
    error instanceof AdminError
    ? Failure.of(exitCodes[error.reason], Cells.text(error.message))
    : error.detail === "NoSpace"
    ? Failure.of(ExitCode.failed, `the command has stopped at a write that needs room: ${Cells.text(error.message)}`)
    : isChange && error.detail !== "PermissionDenied"
    ? Failure.of(ExitCode.unknown, `the change may be done, or a part of it: ${Cells.text(error.message)}`)
    : fromClient(error)
