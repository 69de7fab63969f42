import * as FreePorts from "@dkv/testing/FreePorts"
import { assert, it } from "@effect/vitest"
import { Effect, Schedule } from "effect"
import { execFileSync } from "node:child_process"
import * as Fs from "node:fs"
import { alone, logged, start, temporaryDirectory } from "./Process.ts"

const statusOf = (port: number | undefined) =>
  Effect.tryPromise(() => fetch(`http://localhost:${port}/readyz`, { method: "HEAD" })).pipe(
    Effect.match({ onFailure: () => 0, onSuccess: ({ status }) => status })
  )

it.live("/readyz on the health port is not 200 while the client port does not listen", () =>
  Effect.gen(function*() {
    const directory = yield* temporaryDirectory
    const ports = yield* FreePorts.take(3)
    const flags = [...alone(directory, ports), `--listen-health-address=localhost:${ports[2]}`]
    yield* Effect.scoped(Effect.andThen(
      start(flags),
      Effect.repeat(statusOf(ports[2]), { until: (status) => status === 200, schedule: Schedule.spaced(20) })
    ))
    // The client port waits for its certificate, because nothing is written to this pipe.
    const pipe = `${directory}/pipe`
    execFileSync("mkfifo", [pipe])
    const running = yield* start([...flags, `--cert-file=${pipe}`, `--key-file=${pipe}`])
    yield* Effect.acquireRelease(
      Effect.promise(() => Fs.promises.open(pipe, "w")),
      (file) => Effect.promise(() => file.close())
    )
    yield* logged(running, /keeps its data in/)
    assert.deepStrictEqual([yield* statusOf(ports[1]), yield* statusOf(ports[2])], [0, 0])
  }))
