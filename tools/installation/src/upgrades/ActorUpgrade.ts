/**
 * Upgrades an application of an earlier release runner by runner, under the load of an old caller and of a new one. Each actor counts
 * the messages of one sender, so one that is lost, repeated or early shows in its state. `Orders` adds workflows.
 * Shards move both ways while both versions run. The finished upgrade is then rolled back, and made again.
 */
import type { ChildProcess } from "node:child_process"
import { once } from "node:events"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { clusterMillisMax } from "../Limits.ts"
import * as Members from "../site/Members.ts"
import * as Orders from "./Orders.ts"
import * as Ports from "../site/Ports.ts"
import * as Project from "../site/Project.ts"
import * as Shell from "../site/Shell.ts"

interface Started {
  readonly child: ChildProcess
  readonly output: ReturnType<typeof Shell.collect>
  readonly ended: Promise<unknown>
}

/** These lines would push the warnings out of a report. The last of each series stays. */
const progress = /^(round \d+|at work)\n(?=round|at work)/gm

/** `oldFolder` has the packages of the workspace of that release. */
export const tryIt = (oldFolder: string, project: Shell.Options): Promise<void> => {
  const options = Project.below(project)
  const [old, today] = [join(oldFolder, "application.mjs"), join(options.cwd, "application.mjs")]
  writeFileSync(old, application("@dkv"))
  writeFileSync(today, application("dkv"))
  writeFileSync(join(oldFolder, "orders.mjs"), Orders.source("@dkv", "old"))
  writeFileSync(join(options.cwd, "orders.mjs"), Orders.source("dkv", "new"))
  return Members.withMembers(Project.programsOf(project).dkv, options, async (members) => {
    const all: Array<Started> = []
    const start = (file: string, name: string | number): Started => {
      const child = Shell.start(process.execPath, [file, Members.endpointsOf(members), String(name)], options, "pipe")
      return all[all.length] = { child, output: Shell.collect(child), ended: once(child, "close") }
    }
    try {
      const killed = await upgrade(start, old, today, options.cwd)
      const listed = await Shell.run(
        process.execPath,
        ["--input-type=module", "--eval", operator(Members.endpointsOf(members))],
        options,
        clusterMillisMax
      )
      Orders.check(options.cwd, killed, JSON.parse(listed))
    } catch (error) {
      const logs = all.map(({ output }) => (output.text() + output.error()).replace(progress, "").slice(-2000))
      throw new Error([error, ...logs].join("\n"), { cause: error })
    } finally {
      for (const { child } of all) Shell.signal(child, "SIGKILL")
      await Promise.all(all.map(({ ended }) => ended))
    }
  }, 1)
}

/** Returns the process id of the runner that was killed. */
const upgrade = async (
  start: (file: string, name: string | number) => Started,
  old: string,
  today: string,
  folder: string
): Promise<number> => {
  const ports = [...await Ports.free(5)]
  const callers = [start(old, "old"), start(today, "new")]
  const rounds = (): Array<number> =>
    callers.map(({ output }) => Number(output.text().match(/(?<=round )\d+/g)?.at(-1) ?? 0))
  const goesOn = async (runner: Started): Promise<Started> => {
    await Members.until(async () => runner.output.text().includes("at work"))
    const before = rounds()
    await Members.until(async () => rounds().every((count, at) => count >= before[at]! + 4))
    return runner
  }
  let stage = 0
  const nextStage = async (): Promise<void> => {
    for (const { child } of callers) child.stdin!.write(`${stage}\n`)
    await Members.until(async () => Orders.haveToured(folder, stage))
    stage++
  }
  const add = (file: string): Promise<Started> => goesOn(start(file, ports.pop()!))
  const stop = async ({ child, ended }: Started, signal: NodeJS.Signals, remaining: Started): Promise<Started> => {
    Shell.signal(child, signal)
    await ended
    return goesOn(remaining)
  }
  const first = await add(old)
  await nextStage()
  const upgraded = await add(today)
  await nextStage()
  const second = await add(old)
  await nextStage()
  await stop(first, "SIGTERM", upgraded)
  await stop(second, "SIGKILL", upgraded)
  await nextStage()
  const rolledBack = await stop(upgraded, "SIGTERM", await add(old))
  await nextStage()
  await stop(rolledBack, "SIGTERM", await add(today))
  await nextStage()
  for (const { child } of callers) child.stdin!.end()
  await Members.until(async () => callers.every(({ output }) => output.text().includes("all is exact")))
  return second.child.pid!
}

const actorOptions = JSON.stringify({ leaseTtl: "10 seconds", sharding: { shardsPerGroup: 12 } })

/** Prints all runs, once the list comes from the keys that the new runners have rebuilt. */
const operator = (endpoint: string): string => `
  import { Actors, Workflows } from "dkv/actors"
  import { Client } from "dkv/client"
  import { Effect, Option, Schedule, Stream } from "effect"

  const pageOf = (status) => (after) =>
    Effect.map(Workflows.list({ status, after }), ({ items, next }) => [items, Option.fromUndefinedOr(next)])
  await Effect.gen(function*() {
    const client = yield* Client.Client
    yield* Effect.repeat(client.get("actors/runs-are-listed"), { until: Option.isSome, schedule: Schedule.spaced(100) })
    const runs = []
    for (const { count, status } of yield* Workflows.count()) {
      const some = yield* Stream.runCollect(Stream.paginate(undefined, pageOf(status)))
      if (some.length !== count) throw new Error(count + " runs count as " + status + ", and " + some.length + " are listed")
      runs.push(...some.map(({ id }) => ({ id, status })))
    }
    console.log(JSON.stringify(runs))
  }).pipe(
    Effect.provide(Actors.layerCaller(${actorOptions})),
    Effect.provide(Client.layer({ endpoints: ["${endpoint}"] })),
    Effect.runPromise
  )
`

const application = (scope: string): string => `
  import { Actor, Actors } from "${scope}/actors"
  import { Client } from "${scope}/client"
  import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
  import { Effect, Layer, Schedule, Schema } from "effect"
  import { Rpc } from "effect/rpc"
  import { createInterface } from "node:readline"
  import * as Orders from "./orders.mjs"

  const [endpoint, name] = process.argv.slice(2)
  const options = ${actorOptions}
  const Next = Rpc.make("Next", { payload: { number: Schema.Int }, success: Schema.Int })
  const [Lane, Copy] = ["Lane", "Copy"].map((type) => Actor.make(type, { state: Schema.Int, initial: 0, calls: [Next] }))
  const count = (self, number) => Effect.map(self.set(number === self.state + 1 ? number : -1), () => self.state)
  const runner = Layer.mergeAll(
    Orders.Live,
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
  const stages = Array.from({ length: ${Orders.stageCount + 1} }, () => Promise.withResolvers())
  const stage = (at) => Effect.promise(() => (stages[at] ?? stages.at(-1)).promise)
  createInterface(process.stdin).on("line", (at) => stages[at].resolve()).on("close", () => stages.at(-1).resolve(isOver = true))
  const loads = [Orders.load(stage, () => isOver), ...Array(12).keys().map(lane)]
  const caller = Effect.all(loads, { concurrency: "unbounded" }).pipe(
    Effect.andThen(Effect.log("all is exact")),
    Effect.provide(Actors.layerCaller(options))
  )
  const client = Client.layer({ endpoints: [endpoint], timeout: ${clusterMillisMax} })
  NodeRuntime.runMain(Effect.provide(Number(name) > 0 ? runner : caller, client))
`
