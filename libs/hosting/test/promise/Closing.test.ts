/** What the readers of an application get when it closes. */
import { ClientError } from "@dkv/client"
import { App } from "@dkv/runtime/internal"
import * as Commits from "@dkv/shards/storage/Commits"
import { Context, Effect, Layer } from "effect"
import { WorkflowEngine } from "effect/workflow"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { expect, it, onTestFinished } from "vitest"
import type { Actors } from "../../src/index.ts"
import { actor, serve, stream } from "../../src/promise.ts"
import { flowOf, Go, open } from "./Programs.ts"

const Idle = actor("Idle", { initial: 0, calls: {} })
const Tokens = stream<string>("Tokens")

it("a close ends changes without an error, and fails a read with its own message", async () => {
  const Flow = flowOf(async (run) => void await run.wait(Go))
  const dataDirectory = mkdtempSync(join(tmpdir(), "dkv-closing-"))
  onTestFinished(() => rmSync(dataDirectory, { recursive: true }))
  const app = await serve({ actors: [Idle], workflows: [Flow], dataDirectory, handleSignals: false })
  await app.start(Flow, { id: "one" })
  const all = [app.changes(Idle, "one"), app.changes(Flow, "one"), app.read(Flow, "one", Tokens)]
  const ends = all.map((one) => Array.fromAsync<unknown>(one).then(() => "ends", ({ message }: Error) => message))
  // The readers begin while this run works.
  await app.start(Flow, { id: "two" })
  await app.emit(Flow, "two", Go)
  await app.execute(Flow, { id: "two" })
  await app.close()
  expect(await Promise.all(ends)).toEqual(["ends", "ends", expect.stringContaining("the application is closed")])
}, 30_000)

it("only a run that was interrupted is reported as that, and a closed client leaves the outcome unknown", async () => {
  const Flow = flowOf(async (run) => void await run.wait(Go))
  let context!: Context.Context<Actors.Services>
  const layer = Layer.effectDiscard(Effect.map(Effect.context<Actors.Services>(), (services) => context = services))
  const app = await open({ workflows: [Flow], layer })
  await app.start(Flow, { id: "one" })
  await app.workflows.repair(Flow, "one", { action: "interrupt" })
  await expect(app.execute(Flow, { id: "one" })).rejects.toThrow("the run was interrupted")
  // The engine interrupts its callers when its client closes.
  const engine = { ...Context.get(context, WorkflowEngine.WorkflowEngine), execute: () => Effect.interrupt }
  const closed = App.appOf(Context.add(context, WorkflowEngine.WorkflowEngine, engine))
  await expect(closed.execute(Flow, { id: "two" })).rejects.toThrow("the outcome is unknown")
})

it("a start whose member does not answer throws an ActorError", async () => {
  const Flow = flowOf(async (run) => void await run.wait(Go))
  let context!: Context.Context<Actors.Services>
  const layer = Layer.effectDiscard(Effect.map(Effect.context<Actors.Services>(), (services) => context = services))
  await open({ workflows: [Flow], layer })
  const lost = Commits.persistenceError(new ClientError({ reason: "Unknown", message: "the connection has ended" }))
  const engine = { ...Context.get(context, WorkflowEngine.WorkflowEngine), execute: () => Effect.die(lost) }
  const app = App.appOf(Context.add(context, WorkflowEngine.WorkflowEngine, engine))
  for (const way of ["start", "execute"] as const) {
    await expect(app[way](Flow, { id: "one" })).rejects.toMatchObject({
      name: "ActorError",
      message: expect.stringMatching(/may or may not have taken effect.*the connection has ended/)
    })
  }
})
