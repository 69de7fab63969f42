/** Starts one PostgreSQL server with default settings, so with fsync. */
import { Effect, FileSystem, Schedule } from "effect"
import { ChildProcess, ChildProcessSpawner } from "effect/process"
import { BenchError, Missing, toBenchError } from "../BenchError.ts"
import { startMillis } from "../Limits.ts"
import * as Ports from "../Ports.ts"
import { spawn } from "./Cluster.ts"

export const check: Effect.Effect<void, Missing, ChildProcessSpawner.ChildProcessSpawner> = Effect.gen(function*() {
  yield* (yield* ChildProcessSpawner.ChildProcessSpawner).string(ChildProcess.make("initdb", ["--version"]))
}).pipe(
  Effect.mapError(() =>
    new Missing({
      message: "initdb is not on the PATH: install postgresql, and add /usr/lib/postgresql/*/bin on Debian"
    })
  )
)

/** PostgreSQL refuses to run as root. */
const asUser = (...command: ReadonlyArray<string>): ReadonlyArray<string> =>
  process.getuid?.() === 0 ? ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups", ...command] : command

/** Returns its `host:port`. The user `bench` needs no password. */
export const start = Effect.fnUntraced(function*(directory: string, setup: string) {
  const spawner = yield* ChildProcessSpawner.ChildProcessSpawner
  const run = Effect.fnUntraced(function*([command, ...args]: ReadonlyArray<string>) {
    const code = yield* spawner.exitCode(ChildProcess.make(command!, args, { cwd: directory, stdout: "ignore" }))
    if (code !== 0) {
      return yield* new BenchError({ message: `${command} ${args.join(" ")} has ended with code ${code}` })
    }
  })
  if (process.getuid?.() === 0) yield* (yield* FileSystem.FileSystem).chown(directory, 65_534, 65_534)
  const data = `${directory}/postgres`
  yield* run(asUser("initdb", "--no-sync", "--auth=trust", "--username=bench", "--locale=C", "--encoding=UTF8", data))
  const [address] = yield* Ports.freeAddresses(1)
  const port = Ports.portOf(address!)
  const [command, ...args] = asUser("postgres", "-D", data, "-h", "127.0.0.1", "-p", port, "-k", "")
  const server = yield* spawn({ name: "postgres", command: command!, args, logFile: `${directory}/postgres.log` })
  yield* run(["psql", "-X", "-h", "127.0.0.1", "-p", port, "-U", "bench", "-c", setup, "postgres"]).pipe(
    Effect.retry(Schedule.upTo(Schedule.spaced("200 millis"), { duration: startMillis })),
    Effect.raceFirst(server.exited)
  )
  return address!
}, Effect.mapError(toBenchError))
