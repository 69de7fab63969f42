/**
 * Upgrades an application of an earlier release runner by runner, under the load of an old caller and of a new one. Each actor counts
 * the messages of one sender, so one that is lost, repeated or early shows in its state.
 */
import type { ChildProcess } from "node:child_process"
import { once } from "node:events"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { clusterMillisMax } from "./Limits.ts"
import { until } from "./Load.ts"
import * as Members from "./Members.ts"
import * as Ports from "./Ports.ts"
import * as Project from "./Project.ts"
import * as Shell from "./Shell.ts"

interface Started {
  readonly child: ChildProcess
  readonly output: ReturnType<typeof Shell.collect>
  readonly ended: Promise<unknown>
}

/** `oldFolder` has the packages of the workspace of that release. */
export const tryIt = (oldFolder: string, project: Shell.Options): Promise<void> => {
  const options = Project.below(project)
  const [old, today] = [join(oldFolder, "application.mjs"), join(options.cwd, "application.mjs")]
  writeFileSync(old, application("@dkv"))
  writeFileSync(today, application("dkv"))
  return Members.withMembers(Project.programsOf(project).dkv, options, async (members) => {
    const all: Array<Started> = []
    const start = (file: string, name: string | number): Started => {
      const child = Shell.start(process.execPath, [file, Members.endpointsOf(members), String(name)], options, "pipe")
      return all[all.length] = { child, output: Shell.collect(child), ended: once(child, "close") }
    }
    try {
      await upgrade(start, old, today)
    } catch (error) {
      throw new Error([error, ...all.map(({ output }) => (output.text() + output.error()).slice(-1000))].join("\n"), {
        cause: error
      })
    } finally {
      for (const { child } of all) Shell.signal(child, "SIGKILL")
      await Promise.all(all.map(({ ended }) => ended))
    }
  }, 1)
}

const upgrade = async (
  start: (file: string, name: string | number) => Started,
  old: string,
  today: string
): Promise<void> => {
  const ports = await Ports.free(4)
  const callers = [start(old, "old"), start(today, "new")]
  const rounds = (): Array<number> =>
    callers.map(({ output }) => Number(output.text().match(/(?<=round )\d+/g)?.at(-1) ?? 0))
  const goesOn = async (runner: Started): Promise<Started> => {
    await until(async () => runner.output.text().includes("at work"))
    const before = rounds()
    await until(async () => rounds().every((count, at) => count >= before[at]! + 4))
    return runner
  }
  const runners = await Promise.all(ports.slice(0, 2).map((port) => goesOn(start(old, port))))
  for (const [at, signal] of (["SIGTERM", "SIGKILL"] as const).entries()) {
    const next = await goesOn(start(today, ports[2 + at]!))
    Shell.signal(runners[at]!.child, signal)
    await runners[at]!.ended
    await goesOn(next)
  }
  for (const { child } of callers) child.stdin!.end()
  await until(async () => callers.every(({ output }) => output.text().includes("all is exact")))
}

const application = (scope: string): string => `
  import { Actor, Actors } from "${scope}/actors"
  import { Client } from "${scope}/client"
  import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
  import { Effect, Layer, Schedule, Schema } from "effect"
  import { Rpc } from "effect/rpc"

  const [endpoint, name] = process.argv.slice(2)
  const options = { leaseTtl: "10 seconds", sharding: { shardsPerGroup: 12 } }
  const Next = Rpc.make("Next", { payload: { number: Schema.Int }, success: Schema.Int })
  const [Lane, Copy] = ["Lane", "Copy"].map((type) => Actor.make(type, { state: Schema.Int, initial: 0, calls: [Next] }))
  const count = (self, number) => Effect.map(self.set(number === self.state + 1 ? number : -1), () => self.state)
  const runner = Layer.merge(
    Lane.toLayer((self) => {
      console.log("at work")
      return { Next: ({ number }) => Effect.andThen(Copy.send("of " + self.id).Next({ number }), count(self, number)) }
    }),
    Copy.toLayer((self) => ({ Next: ({ number }) => count(self, number) }))
  ).pipe(Layer.provide(Actors.layer({ ...options, address: "127.0.0.1:" + name })), Layer.launch)

  let isOver = false
  const lane = Effect.fn(function*(at) {
    const id = name + at
    let number = 0
    while (!isOver) {
      if (++number % 4 === 0) yield* Lane.send(id).Next({ number })
      else {
        const idempotencyKey = number % 4 === 3 ? String(number) : undefined
        const answer = yield* Lane.call(id).Next({ number }, { idempotencyKey, timeout: ${clusterMillisMax} })
        if (answer !== number) throw new Error(id + " has answered " + answer + " to " + number)
      }
      if (at === 0) console.log("round " + number)
      yield* Effect.sleep(50)
    }
    yield* Effect.repeat(Copy.state("of " + id), { until: (state) => state === number, schedule: Schedule.spaced(100) })
  })
  const caller = Effect.sync(() => process.stdin.resume().on("end", () => isOver = true)).pipe(
    Effect.andThen(Effect.forEach(Array(12).keys(), lane, { concurrency: "unbounded" })),
    Effect.andThen(Effect.log("all is exact")),
    Effect.provide(Actors.layerCaller(options))
  )
  const client = Client.layer({ endpoints: [endpoint], timeout: ${clusterMillisMax} })
  NodeRuntime.runMain(Effect.provide(Number(name) > 0 ? runner : caller, client))
`
