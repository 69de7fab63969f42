import { Limits, Stopwatch, Traces } from "@dkv/telemetry"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Logger, Option, Tracer } from "effect"
import { TestClock } from "effect/testing"

const parent = { traceId: "4bf92f3577b34da6a3ce929d0e0e4736", spanId: "00f067aa0ba902b7" }

describe("the header traceparent", () => {
  it("names a parent only if it is valid and sampled", () => {
    const { spanId, traceId } = parent
    for (const header of [Traces.headerOf(parent), `00-${traceId}-${spanId}-03`, `01-${traceId}-${spanId}-01-more`]) {
      assert.deepEqual(Traces.parentOf(header), parent, header)
    }
    const others = [
      undefined,
      "",
      `00-${traceId}-${spanId}-00`,
      `00-${traceId}-${spanId}-02`,
      `00-${traceId}-${spanId}-01-more`,
      `ff-${traceId}-${spanId}-01`,
      `00-${traceId.toUpperCase()}-${spanId}-01`,
      `00-${"0".repeat(32)}-${spanId}-01`,
      `00-${traceId}-${"0".repeat(16)}-01`
    ]
    for (const header of others) assert.isUndefined(Traces.parentOf(header), header)
  })
})

describe("a timeline", () => {
  it.effect("logs a slow call with its longest stage, and only counts those that follow soon", () =>
    Effect.gen(function*() {
      const lines: Array<string> = []
      const logger = Logger.layer([Logger.make(({ message }) => lines.push(String(message)))])
      const stopwatch = yield* Effect.provide(Stopwatch.make, logger)
      const write = Effect.fnUntraced(function*(syncMillis: number, count: number) {
        const timeline = stopwatch.start()
        yield* TestClock.adjust(100)
        timeline.enter("sync")
        yield* TestClock.adjust(syncMillis)
        timeline.enter("apply")
        return timeline.end("write", count)
      })
      assert.strictEqual(yield* write(Limits.slowCallMillis - 100, 1), Limits.slowCallMillis)
      assert.isEmpty(lines)
      yield* write(700, 1)
      yield* write(800, 5)
      yield* TestClock.adjust(Limits.slowCallLogMillis)
      yield* write(900, 2)
      assert.deepEqual(lines, [
        "a write took 800 ms: for 700 ms it waited for the disk",
        "a write took 1000 ms: for 900 ms it waited for the disk; other slow calls since the last such line: 6"
      ])
    }))

  it.effect("gives each sampled call the spans of all stages, up to a limit, and none after its end", () =>
    Effect.gen(function*() {
      const made: Array<Tracer.Span> = []
      const tracer = Tracer.make({ span: (options) => made[made.push(new Tracer.NativeSpan(options)) - 1]! })
      const stopwatch = yield* Effect.withTracer(Stopwatch.make, tracer)
      const calls = Array.from(
        { length: Limits.tracedCallsMax + 1 },
        () => stopwatch.spans!.begin("put", parent, "server")!
      )
      const timeline = stopwatch.start()
      for (const call of calls) timeline.trace(call)
      for (const stage of ["sync", "sync", "commit"] as const) timeline.enter(stage)
      timeline.end("write", calls.length)
      timeline.enter("apply")
      const below = (call: Tracer.Span) =>
        made.filter((span) => Option.getOrUndefined(span.parent) === call).map(({ name, status }) =>
          `${name} ${status._tag}`
        )
      assert.deepEqual(below(calls.at(-2)!), ["queue Ended", "sync Ended", "commit Ended"])
      assert.isEmpty(below(calls.at(-1)!))
    }))

  it.effect("makes no spans in a program without an exporter", () =>
    Effect.map(Stopwatch.make, ({ spans }) => assert.isUndefined(spans)))
})
