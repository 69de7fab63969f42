/** A cluster of processes under test. Closing the scope ends the processes. */
import type { Option } from "effect"
import { Effect, FileSystem, Stream } from "effect"
import { ChildProcess, ChildProcessSpawner } from "effect/process"
import { BenchError } from "../BenchError.ts"
import { stopMillis } from "../Limits.ts"
import type { Target } from "../load/Protocol.ts"
import * as Processes from "../Processes.ts"

export interface Member {
  readonly name: string
  readonly pid: number
}

export interface Cluster {
  readonly system: Target["system"]
  /** `host:port` of the client ports. The leader is the first. */
  readonly endpoints: ReadonlyArray<string>
  /** Process ids, in the order of the endpoints. */
  readonly members: ReadonlyArray<Member>
  /** The number of changes that the store has counted. It is compared with the number of answered puts. */
  readonly revision: Option.Option<Effect.Effect<number, BenchError>>
}

/** The CPU time of all members since their start. */
export const cpuSecondsOf = ({ members }: Cluster): number =>
  members.reduce((sum, { pid }) => sum + Processes.usage(pid).cpuSeconds, 0)

export interface MemberProcess extends Member {
  /** Sends SIGKILL and waits until the process has ended. */
  readonly kill: Effect.Effect<void>
  /** Fails when the process ends, with the last lines of its log. */
  readonly exited: Effect.Effect<never, BenchError>
}

/**
 * Starts a process and writes its output to `logFile`. When the scope closes, the process gets SIGTERM, and SIGKILL if
 * it does not end in time.
 */
export const spawn = Effect.fnUntraced(function*(options: {
  readonly name: string
  readonly command: string
  readonly args: ReadonlyArray<string>
  readonly environment?: Readonly<Record<string, string | undefined>>
  readonly logFile: string
}) {
  const files = yield* FileSystem.FileSystem
  const spawner = yield* ChildProcessSpawner.ChildProcessSpawner
  const failed = (cause: unknown): BenchError =>
    new BenchError({ message: `${options.name} cannot be started: ${options.command}`, cause })
  const handle = yield* spawner.spawn(ChildProcess.make(options.command, options.args, {
    env: { UV_THREADPOOL_SIZE: "8", ...options.environment },
    extendEnv: true,
    forceKillAfter: stopMillis
  })).pipe(Effect.mapError(failed))
  yield* handle.all.pipe(
    Stream.run(files.sink(options.logFile, { flag: "a" })),
    Effect.mapError(failed),
    Effect.forkScoped
  )
  const exited = handle.exitCode.pipe(
    Effect.catch(() => Effect.succeed(-1)),
    Effect.flatMap((code) =>
      Effect.andThen(
        files.readFileString(options.logFile).pipe(Effect.orElseSucceed(() => "")),
        (log) =>
          Effect.fail(new BenchError({ message: `${options.name} ended (exit code ${code}): ${lastLines(log)}` }))
      )
    )
  )
  const kill = Effect.sync(() => process.kill(handle.pid, "SIGKILL")).pipe(
    Effect.andThen(Effect.exit(handle.exitCode)),
    Effect.asVoid
  )
  return { name: options.name, pid: handle.pid as number, kill, exited } satisfies MemberProcess
})

/** Node ends the report of a crash with a stack and its version, so the line with the error comes first. */
const lastLines = (log: string): string => {
  const lines = log.trimEnd().split("\n")
  const error = lines.slice(-40, -3).findLast((line) => /^\w*Error\b/.test(line))
  return [...error === undefined ? [] : [error.slice(0, 300)], lines.slice(-3).join(" | ").slice(-500)].join(" | ")
}

/** Creates a directory for the data of a cluster. It is removed when the scope closes. */
export const temporaryDirectory = Effect.fnUntraced(function*(dataDirectory: string, system: string) {
  const files = yield* FileSystem.FileSystem
  return yield* files.makeTempDirectoryScoped({ directory: dataDirectory, prefix: `dkv-bench-${system}-` }).pipe(
    Effect.mapError((cause) =>
      new BenchError({ message: `cannot create a directory for data in ${dataDirectory}`, cause })
    )
  )
})
