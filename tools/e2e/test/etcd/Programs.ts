/** Runs `etcdctl`, `dkvctl` and `dkv` as processes. The scope ends them. */
import * as ProcessCluster from "@dkv/fixtures/ProcessCluster"
import { Deferred, Effect, Schedule } from "effect"
import { spawn } from "node:child_process"
import { fileURLToPath } from "node:url"

export interface Ended {
  readonly code: number | null
  readonly output: string
  readonly errors: string
}

export interface Running {
  readonly output: () => string
  /** Waits until the output or the error output matches. */
  readonly prints: (pattern: RegExp) => Effect.Effect<void>
  readonly ended: Effect.Effect<Ended>
  /** As with Ctrl-C. */
  readonly interrupt: Effect.Effect<Ended>
}

interface Options {
  readonly input?: string | undefined
  readonly env?: Readonly<Record<string, string>>
}

/** Repeats an effect until it succeeds. Dies with its last error after a minute. */
export const eventually = <A, R>(attempt: Effect.Effect<A, unknown, R>): Effect.Effect<A, never, R> =>
  Effect.orDie(Effect.retry(attempt, Schedule.spaced("25 millis").pipe(Schedule.upTo({ duration: "1 minute" }))))

const start = Effect.fnUntraced(function*(program: string, args: ReadonlyArray<string>, options: Options = {}) {
  const { NODE_COMPILE_CACHE, NODE_OPTIONS, PATH } = process.env
  const end = yield* Deferred.make<Ended>()
  let [output, errors] = ["", ""]
  const child = spawn(program, args, { env: { NODE_COMPILE_CACHE, NODE_OPTIONS, PATH, ...options.env } })
  child.stdout.on("data", (chunk) => output += String(chunk))
  child.stderr.on("data", (chunk) => errors += String(chunk))
  child.on("close", (code) => Deferred.doneUnsafe(end, Effect.succeed({ code, output, errors })))
  child.stdin.end(options.input)
  const signal = (name: NodeJS.Signals) => Effect.andThen(Effect.sync(() => child.kill(name)), Deferred.await(end))
  yield* Effect.addFinalizer(() => signal("SIGKILL"))
  const prints = (pattern: RegExp) =>
    eventually(Effect.suspend(() =>
      pattern.test(output) || pattern.test(errors)
        ? Effect.void
        : (Deferred.isDoneUnsafe(end) ? Effect.die : Effect.fail)(
          `${args.join(" ")}: no ${pattern} in\n${output}${errors}`
        )
    ))
  return { output: () => output, prints, ended: Deferred.await(end), interrupt: signal("SIGINT") } satisfies Running
})

const words = (line: string): ReadonlyArray<string> => line.trim().split(/\s+/)

/** The long timeouts are for a busy machine. */
export const etcdctl = (endpoint: string, line: string, input?: string) =>
  start("etcdctl", [`--endpoints=${endpoint}`, "--dial-timeout=30s", "--command-timeout=30s", ...words(line)], {
    input
  })

const dkvctlFile = fileURLToPath(new URL("../../../../apps/ctl/bin/dkvctl.mjs", import.meta.url))

export const dkvctl = (line: string) => start(process.execPath, [dkvctlFile, ...words(line)])

export const dkv = (line: string, env: Options["env"] = {}) =>
  start(process.execPath, [ProcessCluster.program, ...words(line)], { env })

/** The output of a program that has to succeed. */
export const outputOf = <R>(
  program: Effect.Effect<Running, never, R>
): Effect.Effect<string, ProcessCluster.ProcessError, R> =>
  Effect.flatMap(
    Effect.flatMap(program, ({ ended }) => ended),
    ({ code, errors, output }) =>
      code === 0 ? Effect.succeed(output) : Effect.fail(new ProcessCluster.ProcessError({ message: errors + output }))
  )
