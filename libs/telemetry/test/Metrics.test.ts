import { Durations, Metrics } from "@dkv/telemetry"
import { assert, it } from "@effect/vitest"
import { Effect, Metric } from "effect"
import { PrometheusMetrics } from "effect/observability"

const alone = <A, E, R>(effect: Effect.Effect<A, E, R>) =>
  Effect.provideService(effect, Metric.MetricRegistry, new Map())

it.effect("an exporter reads the present value, until the scope closes", () =>
  alone(Effect.gen(function*() {
    const late = yield* Effect.scoped(Effect.gen(function*() {
      const publish = yield* Metrics.publisher
      let count = 0
      publish.counter("jobs_total", "Jobs.", () => count, { kind: "put" })
      count = 7
      assert.include(yield* PrometheusMetrics.format(), "# TYPE jobs_total counter\njobs_total{kind=\"put\"} 7\n")
      return publish
    }))
    late.gauge("late", "Late.", () => 1)
    assert.deepEqual(yield* Metric.snapshot, [])
  })))

it.effect("each member of a program has only its own series, and the program has those of both", () =>
  alone(Effect.gen(function*() {
    const member = (name: string, value: number) =>
      Effect.andThen(Effect.map(Metrics.publisher, ({ gauge }) => gauge("term", "Term.", () => value)), Metrics.own)
        .pipe(
          Effect.provide(Metrics.layerOwn()),
          Effect.provideService(Metric.CurrentMetricAttributes, { member: name })
        )
    const [a, b] = [yield* member("a", 1), yield* member("b", 2)]
    assert.deepEqual(Metrics.samplesOf(a, "term"), [{ labels: {}, value: 1 }])
    assert.deepEqual(Metrics.samplesOf(b, "term"), [{ labels: {}, value: 2 }])
    assert.deepEqual(Metrics.samplesOf(yield* Metrics.own, "term"), [
      { labels: { member: "a" }, value: 1 },
      { labels: { member: "b" }, value: 2 }
    ])
  })))

it.effect("a histogram is in seconds, and a duration on a bound is in the bucket of that bound", () =>
  alone(Effect.gen(function*() {
    const durations = new Durations()
    ;(yield* Metrics.publisher).histogram("sync_seconds", "Syncs.", durations)
    durations.add(0)
    durations.add(2, 3)
    durations.add(2.1)
    durations.add(60_000)
    const text = yield* PrometheusMetrics.format()
    const counts = { "0.001": 1, "0.002": 4, "0.004": 5, "16.384": 5, "+Inf": 6 }
    for (const [bound, count] of Object.entries(counts)) assert.include(text, `{le="${bound}"} ${count}\n`)
    assert.include(text, "sync_seconds_sum 60.008")
  })))
