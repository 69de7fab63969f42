/** Traces between the processes of an application. Each process here has a provider of its own, and they share only sockets. */
import { DkvNode } from "@dkv/member/node"
import * as FreePorts from "@dkv/testing/FreePorts"
import { webOf } from "@dkv/testing/Web"
import * as NodeFileSystem from "@effect/platform-node/NodeFileSystem"
import { expect, it } from "@effect/vitest"
import { context, trace } from "@opentelemetry/api"
import { AsyncLocalStorageContextManager } from "@opentelemetry/context-async-hooks"
import { BasicTracerProvider, InMemorySpanExporter, SimpleSpanProcessor } from "@opentelemetry/sdk-trace-base"
import { Effect, FileSystem, Layer, Logger } from "effect"
import { Actors } from "../../src/index.ts"
import { type Application, connect, serve } from "../../src/promise.ts"
import { checkedFlowOf, Go } from "../promise/Programs.ts"
import { Cart, exposedCart } from "./Shop.ts"

const Flow = checkedFlowOf(async (run) => {
  await run.step("reserve", () => {})
  await run.wait(Go)
  await run.step("ship", () => {})
})

const program = { actors: [Cart], workflows: [Flow], expose: [exposedCart, Flow], handleSignals: false }
const [traceId, spanId] = ["0af7651916cd43dd8448eb211c80319c", "b7ad6b7169203331"]
const patience = { timeout: 30_000 }

const setUp = Effect.gen(function*() {
  const endpoints = `127.0.0.1:${yield* FreePorts.one}`
  const member = DkvNode.layer({
    name: "dkv-0",
    dataDirectory: yield* (yield* FileSystem.FileSystem).makeTempDirectoryScoped(),
    listenPeerAddress: "127.0.0.1:0",
    listenClientAddress: endpoints
  })
  yield* Layer.build(Layer.provide(member, Actors.layerRest))
  context.setGlobalContextManager(new AsyncLocalStorageContextManager().enable())
  const exporters = new Map<string, InMemorySpanExporter>()
  const apps: Array<Application> = []
  yield* Effect.addFinalizer(() =>
    Effect.promise(() =>
      Promise.all(apps.map((app) => app.close())).finally(() => [trace.disable(), context.disable()])
    )
  )

  /** An application keeps the provider that was set at its start. */
  const open = async (name: string, start: typeof serve, options: object = {}) => {
    const exporter = new InMemorySpanExporter()
    exporters.set(name, exporter)
    trace.disable()
    trace.setGlobalTracerProvider(new BasicTracerProvider({ spanProcessors: [new SimpleSpanProcessor(exporter)] }))
    const app = await start({ ...options, endpoints, sharding: { shardsPerGroup: 4 } })
    apps.push(app)
    return app
  }

  /** The spans of the trace, each with its process and its parent. */
  const lines = () => {
    const all = [...exporters].flatMap(([process, exporter]) =>
      exporter.getFinishedSpans()
        .filter((span) => span.spanContext().traceId === traceId && !span.name.startsWith("dkv "))
        .map((span) => ({ span, title: `${process} ${span.name}` }))
    )
    const titles = new Map(all.map(({ span, title }) => [span.spanContext().spanId, title])).set(spanId, "request")
    return all.map(({ span, title }) => `${titles.get(span.parentSpanContext!.spanId)} > ${title}`).sort()
  }
  return { lines, open, web: yield* webOf(endpoints) }
})

const withMember = (use: (parts: Effect.Success<typeof setUp>) => Promise<void>) =>
  Effect.flatMap(setUp, (parts) => Effect.promise(() => use(parts))).pipe(
    Effect.scoped,
    Effect.provide([NodeFileSystem.layer, Logger.layer([])])
  )

it.live("a trace goes from a caller to a runner, and with its run to the next runner", () =>
  withMember(async ({ lines, open }) => {
    const first = await open("first", serve, program)
    const caller = await open("caller", connect)
    await context.with(trace.setSpanContext(context.active(), { traceId, spanId, traceFlags: 1 }), async () => {
      await caller.call(Cart, "one").add(1)
      await caller.start(Flow, { id: "one" })
    })
    await expect.poll(() => caller.workflows.show(Flow, "one"), patience).toMatchObject({ status: "suspended" })
    await first.close()
    await open("second", serve, program)
    await caller.emit(Flow, "one", Go)
    await expect.poll(lines, patience).toEqual([
      "caller Cart/call > first Cart/call",
      "caller Flow.execute > first Workflow/Flow/run",
      "first Workflow/Flow/run > first reserve",
      "first Workflow/Flow/run > second ship",
      "request > caller Cart/call",
      "request > caller Flow.execute"
    ])
  }))

it.live("the routes of a member pass traceparent on to the runner", () =>
  withMember(async ({ lines, open, web }) => {
    await open("runner", serve, program)
    await expect.poll(() => web.ok("GET /v1/actors/schemas"), patience).toMatchObject({ workflows: [{ name: "Flow" }] })
    const headers = { traceparent: `00-${traceId}-${spanId}-01` }
    await web.ok("POST /v1/actors/call/Cart/one/add", 1, headers)
    await web.ok("POST /v1/actors/start/Flow", { id: "one" }, headers)
    await expect.poll(lines, patience).toEqual([
      "request > runner Cart/call",
      "request > runner Flow.execute",
      "runner Cart/call > runner Cart/call",
      "runner Flow.execute > runner Workflow/Flow/run",
      "runner Workflow/Flow/run > runner reserve"
    ])
  }))
