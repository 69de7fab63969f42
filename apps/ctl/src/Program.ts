/**
 * Runs the command line and returns its exit code. An error is one line on the error output. The output has only the
 * result.
 */
import { Arguments } from "@dkv/cli"
import { NodeServices } from "@effect/platform-node"
import { Cause, Console, Effect, Exit, Layer, Result } from "effect"
import { CliConfig, CliError, CliOutput, Command, GlobalFlag } from "effect/cli"
import type { HelpDoc } from "effect/cli"
import { ClusterError } from "./cluster/Cluster.ts"
import { groupSummaries, withGroups } from "./Command.ts"
import { ExitCode } from "./ExitCode.ts"
import { Failure } from "./Failure.ts"
import * as Log from "./Log.ts"
import { elsewhere, synonyms } from "./Suggestions.ts"
import { escaping, Screen, ScreenError } from "./terminal/Screen.ts"
import type { Reach } from "./Session.ts"
import { UsageError } from "./UsageError.ts"
import { version } from "./Version.ts"

/** With a `group`, help has only the commands that begin with this word. */
const presenter = (group: string | undefined): CliOutput.Presenter => ({
  present: (event) =>
    event._tag === "InvalidInvocation"
      ? Log.warn(`${Arguments.lineOf(event.errors)} (dkvctl --help explains)`)
      : event._tag === "Help" && group !== undefined
      ? Console.log(groupHelp(event.helpDoc, group))
      : CliOutput.defaultPresenter.present(event)
})

const groupHelp = ({ subcommands = [] }: HelpDoc.HelpDoc, group: string): string => {
  const commands = subcommands.flatMap(({ commands }) => commands).filter(({ name }) => name.startsWith(`${group}-`))
  const rows = commands.map(({ name, shortDescription }) =>
    [`  dkvctl ${name.replace("-", " ")}`, shortDescription ?? ""] as const
  )
  const width = Math.max(...rows.map(([name]) => name.length))
  return [
    ...rows.map(([name, description]) => `${name.padEnd(width)}  ${description}`),
    "",
    `Each has its own help: dkvctl ${commands[0]?.name.replace("-", " ")} --help`
  ].join("\n")
}

const builtIns = [GlobalFlag.Help, GlobalFlag.Version, GlobalFlag.Completions]

const layer = Layer.mergeAll(CliConfig.layer({ builtIns }), NodeServices.layer)

/** Only a command line that may need the code of a group loads it, so that the others start fast. */
const commandFor = Effect.fnUntraced(function*(args: ReadonlyArray<string>) {
  const group = <Name extends keyof typeof groupSummaries, A>(name: Name, load: () => Promise<A>) =>
    Effect.gen(function*() {
      return args.some((arg) => arg === name || arg.startsWith("--completions"))
        ? yield* Effect.promise(load)
        : Command.withShortDescription(Command.make(name), groupSummaries[name])
    })
  return withGroups([
    yield* group("actors", () => import("./actors/ActorCommands.ts").then(({ actors }) => actors)),
    yield* group("workflows", () => import("./actors/WorkflowCommands.ts").then(({ workflows }) => workflows)),
    yield* group("schedules", () => import("./actors/ScheduleCommands.ts").then(({ schedules }) => schedules)),
    yield* group("gossip", () => import("./gossip/Commands.ts").then(({ gossip }) => gossip))
  ])
})

/** Variables come from the present `ConfigProvider`. */
export const run = (args: ReadonlyArray<string>): Effect.Effect<number, never, Reach | Screen> =>
  Effect.flatMap(
    commandFor(args),
    (command) => Result.match(Arguments.sort(command, args, builtIns, synonyms, elsewhere), {
      onFailure: (message) => Effect.fail(new UsageError({ message })),
      onSuccess: ({ args, group, literals }) =>
        Command.runWith(command, { version })(args).pipe(
          Effect.provideService(Arguments.Literals, literals),
          Effect.provide(CliOutput.layerPresenter(presenter(group)))
        )
    })
  ).pipe(
    Effect.provide(layer),
    Effect.updateService(Screen, escaping),
    Effect.exit,
    Effect.flatMap((exit) => Exit.isSuccess(exit) ? Effect.succeed(ExitCode.done) : explain(exit.cause)),
    Log.escaping
  )

const exitCodes: Record<ClusterError["reason"], ExitCode> = {
  Failed: ExitCode.failed,
  NotFound: ExitCode.notFound,
  Unknown: ExitCode.unknown,
  WrongUse: ExitCode.wrongUse
}

const explain = Effect.fnUntraced(function*(cause: Cause.Cause<unknown>): Effect.fn.Return<number> {
  const error = Cause.squash(cause)
  if (CliError.isCliError(error)) {
    // the message or the help was printed already
    return ExitCode.wrongUse
  }
  if (error instanceof ScreenError && error.isReaderGone === true) return ExitCode.done
  const [exitCode, message] = error instanceof UsageError
    ? [ExitCode.wrongUse, `${error.message} (dkvctl --help explains)`]
    : error instanceof Failure
    ? [error.exitCode, error.message]
    : error instanceof ClusterError
    ? [exitCodes[error.reason], error.message]
    : [ExitCode.failed, Cause.hasFails(cause) && error instanceof Error ? error.message : Cause.pretty(cause)]
  if (message !== "") yield* Log.warn(message)
  return exitCode
})
