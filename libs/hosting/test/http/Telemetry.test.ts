/** Traces and logs of a program without Effect. */
import { App, OpenTelemetry } from "@dkv/runtime/internal"
import { context, createTraceState, trace } from "@opentelemetry/api"
import { AsyncLocalStorageContextManager } from "@opentelemetry/context-async-hooks"
import {
  AlwaysOffSampler,
  BasicTracerProvider,
  BatchSpanProcessor,
  InMemorySpanExporter,
  ParentBasedSampler,
  SimpleSpanProcessor
} from "@opentelemetry/sdk-trace-base"
import { Effect, Stream, Tracer } from "effect"
import { TestClock } from "effect/testing"
import * as v from "valibot"
import { expect, it, onTestFinished, vi } from "vitest"
import { Actors } from "../../src/index.ts"
import { actor, workflow } from "../../src/promise.ts"
import { checkedFlowOf, flowOf, Go, open } from "../promise/Programs.ts"
import { Cart, exposedCart } from "./Shop.ts"

const Child = workflow("Child", { key: ({ id }: { id: string }) => id, run: (run) => run.step("pack", () => {}) })

const Flow = checkedFlowOf(async (run) => {
  await run.call(Cart, "one").add(1)
  await run.execute(Child, { id: "one" })
  await run.sleep("replay", "1 day")
  await run.step("charge", ({ attempt }) => {
    trace.getTracer("shop").startSpan("bank").end()
    if (attempt === 1) throw new Error("down")
  }, { retry: { delay: "1 hour" } })
})

it.each(["an active span", "traceparent"])(
  "a request with %s and all its work are one trace, and a replay adds no span",
  async (way) => {
    const exporter = new InMemorySpanExporter()
    trace.setGlobalTracerProvider(new BasicTracerProvider({ spanProcessors: [new SimpleSpanProcessor(exporter)] }))
    context.setGlobalContextManager(new AsyncLocalStorageContextManager().enable())
    onTestFinished(() => void [trace.disable(), context.disable()])
    const app = await open({ actors: [Cart], workflows: [Flow, Child], expose: [Flow], workflowCacheBytes: 0 })
    const request = trace.getTracer("shop").startSpan("request")
    const { spanId, traceId } = request.spanContext()
    const init = { method: "POST", body: `{"id":"one"}`, headers: { traceparent: `00-${traceId}-${spanId}-01` } }
    if (way === "traceparent") {
      await app.fetch(new Request("http://localhost/start/Flow", init), { authorize: "public" })
    } else await context.with(trace.setSpan(context.active(), request), () => app.start(Flow, { id: "one" }))
    request.end()
    await app.skip("2 days")
    const all = exporter.getFinishedSpans()
    const lines = all.filter(({ name }) => !name.startsWith("dkv ")).map(({ name, parentSpanContext, status }) =>
      `${all.find((one) => one.spanContext().spanId === parentSpanContext?.spanId)?.name} > ${name} ${
        status.message ?? ""
      }`.trim()
    )
    expect(lines.sort()).toEqual([
      "Cart/call > Cart/call",
      "Child.execute > Workflow/Child/run",
      "Flow.execute > Workflow/Flow/run",
      "Workflow/Child/run > pack",
      "Workflow/Flow/run > Cart/call",
      "Workflow/Flow/run > Child.execute",
      "Workflow/Flow/run > charge",
      "Workflow/Flow/run > charge down",
      "charge > bank",
      "charge > bank",
      "request > Flow.execute",
      "undefined > request"
    ])
    expect(new Set(all.map((one) => one.spanContext().traceId))).toEqual(new Set([traceId]))
  }
)

it("without OpenTelemetry, calls and runs make no span, and store no trace", async () => {
  const Waits = flowOf(async (run) => {
    await run.call(Cart, "one").add(1)
    await run.send(Cart, "one").add(1, { delay: "1 day" })
    await run.start(Waits, { id: "child" })
    await run.step("pack", () => {})
    await run.wait(Go)
  })
  const { app, perform } = await App.open({ actors: [Cart], workflows: [Waits] }, Actors.layerMemory)
  onTestFinished(app.close)
  const span = vi.spyOn(Tracer.nativeTracer, "span")
  onTestFinished(() => span.mockRestore())
  await app.call(Cart, "one").add(1)
  await app.start(Waits, { id: "one" })
  await expect.poll(() => app.workflows.count(), { timeout: 30_000 }).toMatchObject([{ status: "suspended", count: 2 }])
  const stored = await perform<ReadonlyArray<{ value: Uint8Array }>>(
    Actors.Actors.use(({ store }) => Stream.runCollect(store.client.stream({ prefix: store.layout.prefix })))
  )
  const values = stored.map(({ value }) => Buffer.from(value).toString())
  expect.soft(values.filter((value) => /traceId|spanId/.test(value))).toEqual([])
  // Effect itself opens this span, and nothing records it.
  expect(span.mock.calls.map(([{ name }]) => name).filter((name) => name !== "Flow.execute")).toEqual([])
})

it("a flush exports the spans that wait in a batch", async () => {
  const exporter = new InMemorySpanExporter()
  trace.setGlobalTracerProvider(new BasicTracerProvider({ spanProcessors: [new BatchSpanProcessor(exporter)] }))
  onTestFinished(() => trace.disable())
  trace.getTracer("shop").startSpan("last").end()
  await Effect.runPromise(Effect.provide(OpenTelemetry.flush, TestClock.layer()))
  expect(exporter.getFinishedSpans().map(({ name }) => name)).toEqual(["last"])
})

it("the logger of the program gets the lines of a run, and why a schema has no types", async () => {
  const lines: Array<unknown> = []
  const at = (level: string) => (...line: Array<unknown>) => lines.push([level, ...line])
  const logger = { debug: at("debug"), info: at("info"), warn: at("warn"), error: at("error"), fatal: at("fatal") }
  const Logs = flowOf(async (run) => run.log("paid", { cents: 5 }))
  const Plain = actor("Plain", { initial: 0, payloads: { add: v.number() }, calls: { add() {} } })
  const { app } = await App.open(
    { workflows: [Logs], expose: [{ actor: Plain, calls: ["add"] }] },
    Actors.layerMemory,
    logger
  )
  onTestFinished(app.close)
  await app.execute(Logs, { id: "one" })
  expect(lines).toContainEqual(["info", { workflow: "Flow", key: "one", cents: 5 }, "paid"])
  expect(lines).toContainEqual(["warn", {}, expect.stringMatching(/Plain.add.*toStandardJsonSchema/)])
})

it("handlers and steps get the tracestate of their caller, and only the header of a request is a remote parent", async () => {
  const off = new AlwaysOffSampler()
  trace.setGlobalTracerProvider(
    new BasicTracerProvider({ sampler: new ParentBasedSampler({ root: off, remoteParentSampled: off }) })
  )
  context.setGlobalContextManager(new AsyncLocalStorageContextManager().enable())
  onTestFinished(() => void [trace.disable(), context.disable()])
  const seen: Array<string> = []
  const look = (): void => {
    const { traceFlags, traceState } = trace.getTracer("shop").startSpan("work").spanContext()
    seen.push(`${traceFlags} ${traceState?.set("own", "1").serialize()}`)
  }
  const Looks = actor("Looks", { initial: 0, calls: { look } })
  const Later = checkedFlowOf((run) => run.sleep("replay", "1 day").then(() => run.step("look", look)))
  const app = await open({
    actors: [Looks],
    workflows: [Later],
    expose: [{ actor: Looks, calls: ["look"] }, Later],
    workflowCacheBytes: 0
  })
  const ids = { traceId: "a".repeat(32), spanId: "b".repeat(16), traceFlags: 1 }
  const askAll = async (id: string, headers = {}): Promise<Array<string>> => {
    for (const path of ["call/Looks/a/look", "send/Looks/a/look", "start/Flow"]) {
      const body = path === "start/Flow" ? JSON.stringify({ id }) : null
      await app.fetch(
        new Request(`http://localhost/${path}`, { method: "POST", body, headers }),
        { authorize: "public" }
      )
    }
    await app.skip("2 days")
    return seen.splice(0)
  }
  const active = trace.setSpanContext(context.active(), { ...ids, traceState: createTraceState("ot=th:c") })
  expect(await context.with(active, () => askAll("own"))).toEqual(Array(3).fill("1 own=1,ot=th:c"))
  const tracestate = `a=b, wrong,long=${"x".repeat(600)}`
  expect(await askAll("visitor", { traceparent: `00-${ids.traceId}-${ids.spanId}-01`, tracestate }))
    .toEqual(Array(3).fill("0 own=1,a=b"))
})

it("a logger that writes its fields as JSON gets the text of an error and of its cause", async () => {
  const lines: Array<string> = []
  const write = (...line: Array<unknown>) => lines.push(JSON.stringify(line))
  const logger = { debug: write, info: write, warn: write, error: write }
  const { app } = await App.open({ expose: [exposedCart] }, Actors.layerMemory, logger)
  onTestFinished(app.close)
  await app.fetch(new Request("http://localhost/state/Cart/one"), {
    authorize: () => Promise.reject(new Error("no session", { cause: new Error("the store is down") }))
  })
  expect(lines).toContainEqual(expect.stringMatching(/"stack":"Error: no session.*the store is down/))
})
