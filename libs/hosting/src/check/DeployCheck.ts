/** The command behind `checkDeploy`. `docs/guides/workflows/deploys.md` is the manual. */
// @effect-diagnostics asyncFunction:off newPromise:off
import * as Printable from "@dkv/base/Printable"
import { Client, ClientError } from "@dkv/client"
import { Dkv } from "@dkv/member"
import { ActorsError } from "@dkv/runtime"
import { ReadOnlyCheck, Serve, StoreLocation, UnusedVariables } from "@dkv/runtime/internal"
import { Cause, Context, Effect, Exit, Layer, References } from "effect"
import * as Report from "./Report.ts"
import * as Source from "./Source.ts"

interface Outcome {
  readonly code: 0 | 1 | 2
  readonly text: string
}

/** Ends the process, because the modules of a program may hold connections that would keep it alive. */
export const main = async (options: Serve.ServeOptions, args: ReadonlyArray<string>): Promise<never> => {
  const stop = new AbortController()
  // The copy of a backup has the data of the application, so it is removed also after a signal.
  for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => stop.abort())
  const exit = await Effect.runPromiseExit(check(options, args), { signal: stop.signal })
  const { code, text } = Exit.isSuccess(exit) ? exit.value : { code: 2, text: `dkv: ${whyNotChecked(exit.cause)}` }
  const stream = code === 2 ? process.stderr : process.stdout
  await new Promise((resolve) => stream.write(`${text}\n`, resolve))
  return process.exit(code)
}

const check = Effect.fnUntraced(
  function*(options: Serve.ServeOptions, args: ReadonlyArray<string>) {
    yield* StoreLocation.check(options, Serve.fields)
    yield* UnusedVariables.checkCaller
    const source = yield* Source.of(args, options)
    return yield* Effect.mapError(
      Effect.scoped(checkSource(options, source)),
      (cause) => new ActorsError({ message: `${Source.titleOf(source)} was not checked: ${reasonOf(cause)}`, cause })
    )
  },
  ReadOnlyCheck.withVariables,
  Effect.provideService(References.MinimumLogLevel, "Warn")
)

const checkSource = Effect.fnUntraced(function*(options: Serve.ServeOptions, source: Source.Source) {
  const { client: stored, time } = yield* Source.open(source)
  const scratch = Context.get(yield* Layer.build(Dkv.layerMemory()), Client.Client)
  const problems = yield* ReadOnlyCheck.run(options, { scratch, stored })
  const title = Source.titleOf(source) + (time === undefined ? "" : `, as of ${time}`)
  return { code: problems.length === 0 ? 0 : 1, text: Report.of(problems, title) } satisfies Outcome
})

const reasonOf = (error: { readonly message: string }): string =>
  error instanceof ClientError && error.reason === "Unavailable"
    ? `it cannot be reached (${error.message}). Check the address and that the application runs, or give a backup`
    : error.message

/** A defect comes from the program, such as a layer that fails, so it keeps its stack. */
const whyNotChecked = (cause: Cause.Cause<{ readonly message: string }>): string => {
  if (Cause.hasInterruptsOnly(cause)) return "the check was stopped before its end, so it has no result"
  return Cause.hasDies(cause)
    ? `nothing was checked, because the program cannot be built: ${Cause.pretty(cause)}`
    : Printable.escape((Cause.squash(cause) as Error).message)
}
