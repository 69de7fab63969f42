/** `/metrics`: the series of this member, in the text format of Prometheus. It needs no login, as in etcd. */
import { Metrics } from "@dkv/telemetry"
import { Effect, Layer } from "effect"
import * as PrometheusMetrics from "effect/observability/PrometheusMetrics"
import { HttpRoutes, onlyGet, whole } from "./HttpRoutes.ts"

const type = "text/plain; version=0.0.4; charset=utf-8"

export const layer: Layer.Layer<never, never, HttpRoutes> = Layer.effectDiscard(Effect.gen(function*() {
  const own = yield* Metrics.own
  const answer = Effect.sync(() => ({ status: 200, type, body: PrometheusMetrics.formatUnsafe(own) }))
  yield* (yield* HttpRoutes).add("metrics", onlyGet(whole(() => answer)), { isDefault: true })
}))
