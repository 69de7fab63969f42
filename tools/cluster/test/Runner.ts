/** Runs the runner in a test with real files, ports and processes, and collects its output. */
import * as FreePorts from "@dkv/testing/FreePorts"
import { Deferred, Effect, Fiber, FileSystem } from "effect"
import * as Cluster from "../src/Cluster.ts"
import { nodesMax } from "../src/Limits.ts"
import * as Plan from "../src/Plan.ts"
import { Output } from "../src/Screen.ts"
import type { Program } from "../src/Supervisor.ts"

/** Returns a plan with free ports. A later plan with more members can use the same first ports. */
export const makePlan: (
  dataDir: string,
  change?: Partial<Plan.Options>
) => Effect.Effect<Plan.Plan> = Effect.fnUntraced(function*(dataDir, change = {}) {
  const ports = yield* FreePorts.take(2 * nodesMax)
  const plan = Plan.make({ nodes: 3, dataDir, clientPort: ports[0]!, peerPort: ports[nodesMax]!, ...change })
  return plan instanceof Plan.ClusterError ? yield* Effect.die(plan) : plan
})

export const start = Effect.fnUntraced(function*(plan: Plan.Plan, program: Program) {
  let text = ""
  const asked = yield* Deferred.make<string>()
  const output = Output.of({
    isTerminal: false,
    columns: Effect.succeed(80),
    write: (more) => Effect.sync(() => void (text += more))
  })
  const stop = Cluster.Stop.of({ asked: Deferred.await(asked), again: Effect.never })
  const fiber = yield* Effect.scoped(Cluster.run(plan, program)).pipe(
    Effect.provideService(Output, output),
    Effect.provideService(Cluster.Stop, stop),
    Effect.forkScoped
  )
  const says = (what: RegExp) =>
    Effect.gen(function*() {
      while (!what.test(text)) yield* Effect.sleep(20)
      return what.exec(text)!
    }).pipe(Effect.raceFirst(Effect.andThen(Effect.orDie(Fiber.join(fiber)), Effect.never)))
  return {
    fiber,
    says,
    text: () => text,
    /** The process id of the latest process of the member. */
    pidOf: (name: string): number =>
      Number([...text.matchAll(new RegExp(`${name} started as process (\\d+)`, "g"))].at(-1)?.[1]),
    stop: Effect.andThen(Deferred.succeed(asked, "asked"), Fiber.join(fiber))
  }
})

export const temporaryDirectory = Effect.flatMap(
  FileSystem.FileSystem,
  (fs) => fs.makeTempDirectoryScoped({ prefix: "dkv-cluster-" })
)
