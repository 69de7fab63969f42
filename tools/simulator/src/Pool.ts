/**
 * Spreads seeds over worker processes, one per core. If a process ends during a seed, that seed has failed, and a new
 * process continues with the next seed.
 */
import { Effect, Schema, Stream } from "effect"
import type { PlatformError } from "effect"
import { ChildProcess, ChildProcessSpawner } from "effect/process"
import { fileURLToPath } from "node:url"
import * as Protocol from "./Protocol.ts"

export const ownWorker = fileURLToPath(new URL("./worker.ts", import.meta.url))

/** A run creates much garbage and keeps little. A larger space for new objects saves a tenth of the time. */
const collection = ["--min-semi-space-size=32", "--max-semi-space-size=64"]

/** The cache halves the time in which a worker starts. */
const compiled = fileURLToPath(new URL("../../../.nx/compiled", import.meta.url))

export interface Request extends Omit<Protocol.Job, "step"> {
  readonly workers: number
  /** The worker program. Default: that of this workspace. */
  readonly worker?: string
}

type Outcomes = Stream.Stream<
  Protocol.Outcome,
  PlatformError.PlatformError | Schema.SchemaError,
  ChildProcessSpawner.ChildProcessSpawner
>

/** Returns one outcome per seed, in the order in which they finish. Closing the scope stops the workers. */
export const run = ({ count, from, subject, without, worker = ownWorker, workers }: Request): Outcomes =>
  Stream.mergeAll(
    Array.from({ length: Math.min(workers, count) }, (_, number) =>
      work(worker, {
        from: from + number,
        step: workers,
        count: Math.ceil((count - number) / workers),
        without,
        subject
      })),
    { concurrency: "unbounded" }
  )

const work = (worker: string, job: Protocol.Job): Outcomes =>
  Stream.unwrap(Effect.gen(function*() {
    const spawner = yield* ChildProcessSpawner.ChildProcessSpawner
    const argument = yield* Schema.encodeEffect(Protocol.JobLine)(job)
    const handle = yield* spawner.spawn(ChildProcess.make(process.execPath, [...collection, worker, argument], {
      env: { NODE_COMPILE_CACHE: compiled },
      extendEnv: true,
      stderr: "inherit",
      // A worker does not react to other signals during a seed.
      killSignal: "SIGKILL"
    }))
    let done = 0
    const outcomes = handle.stdout.pipe(
      Stream.decodeText(),
      Stream.splitLines,
      Stream.filter((line) => line !== ""),
      Stream.mapEffect((line) => Schema.decodeEffect(Protocol.OutcomeLine)(line)),
      Stream.tap(() => Effect.sync(() => void done++))
    )
    const goOn = Effect.gen(function*() {
      if (done === job.count) return Stream.empty
      const how = yield* Effect.match(handle.exitCode, {
        onFailure: ({ cause, message }) => cause instanceof Error ? cause.message : message,
        onSuccess: (code) => `exit code ${code}`
      })
      const seed = job.from + done * job.step
      const rest = { ...job, from: seed + job.step, count: job.count - done - 1 }
      const crashed = Stream.make(Protocol.crashed(seed, `the process that ran it ended: ${how}`))
      return rest.count === 0 ? crashed : Stream.concat(crashed, work(worker, rest))
    })
    return Stream.concat(outcomes, Stream.unwrap(goOn))
  }))
