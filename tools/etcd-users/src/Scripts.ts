/** The scripts in `scripts/`. Each drives one program as its users do, and has a point at which the leader is killed. */
import * as ProcessCluster from "@dkv/fixtures/ProcessCluster"
import * as ProcessDriver from "@dkv/fixtures/ProcessDriver"
import { Effect, FileSystem, Schedule } from "effect"
import { ChildProcess, ChildProcessSpawner } from "effect/process"
import { fileURLToPath } from "node:url"

export const pathOf = (file: string): string => fileURLToPath(new URL(`../scripts/${file}`, import.meta.url))

export interface Script {
  readonly file: string
  /** The parts of `install.sh` that bring its programs. */
  readonly parts: ReadonlyArray<"conda" | "debian">
}

export const all: Readonly<Record<string, Script>> = {
  kubernetes: { file: "kubernetes.sh", parts: ["conda", "debian"] },
  "kubernetes-move": { file: "kubernetes-move.sh", parts: ["conda", "debian"] },
  patroni: { file: "patroni.sh", parts: ["debian"] },
  traefik: { file: "traefik.sh", parts: ["conda", "debian"] },
  prometheus: { file: "prometheus.sh", parts: ["debian"] },
  "python-etcd3": { file: "python-etcd3.py", parts: ["debian"] },
  "npm-etcd3": { file: "npm-etcd3.sh", parts: [] }
}

/** Runs a program on this terminal. Returns whether it has succeeded. */
export const execute = Effect.fnUntraced(function*(
  command: string,
  args: ReadonlyArray<string>,
  env: Readonly<Record<string, string>> = {}
) {
  const spawner = yield* ChildProcessSpawner.ChildProcessSpawner
  const options = { env, extendEnv: true, stdout: "inherit", stderr: "inherit" } as const
  return (yield* spawner.exitCode(ChildProcess.make(command, args, options))) === 0
})

/** Runs a script against three new members. `path` is its `PATH`. */
export const run = Effect.fnUntraced(function*({ file }: Script, path: string) {
  const files = yield* FileSystem.FileSystem
  const cluster = yield* ProcessCluster.make({ members: 3 })
  for (const seat of cluster.seats) yield* cluster.start(seat)
  // The leader comes first, because simple clients use the first endpoint.
  const first = yield* ProcessDriver.leaderOf(cluster)
  const seats = [first, ...cluster.seats.filter((seat) => seat !== first)]
  const [asked, killed] = [`${cluster.directory}/asked`, `${cluster.directory}/killed`]
  const fault = Effect.gen(function*() {
    yield* Effect.repeat(files.exists(asked), { until: (exists) => exists, schedule: Schedule.spaced("100 millis") })
    yield* cluster.stop(yield* ProcessDriver.leaderOf(cluster), "SIGKILL")
    yield* files.writeFileString(killed, "")
    return yield* Effect.never
  })
  const script = execute(pathOf(file), [], {
    PATH: path,
    ETCD_ENDPOINTS: seats.map(({ clientAddress }) => `http://${clientAddress}`).join(","),
    NEED_PROGRESS: "1",
    FAULT_FILES: cluster.directory,
    FAULT: "touch \"$FAULT_FILES/asked\"; until [ -e \"$FAULT_FILES/killed\" ]; do sleep 0.1; done"
  })
  return yield* Effect.raceFirst(script, fault)
}, Effect.scoped)
