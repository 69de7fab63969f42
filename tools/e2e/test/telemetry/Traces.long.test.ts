/** Real processes send their spans and metrics to a collector. */
import * as ProcessCluster from "@dkv/fixtures/ProcessCluster"
import * as Driver from "@dkv/fixtures/ProcessDriver"
import { afterEach, assert, beforeEach, it, vi } from "@effect/vitest"
import { Effect, Layer, Option } from "effect"
import { FetchHttpClient } from "effect/http"
import { OtlpSerialization, OtlpTracer } from "effect/observability"
import { randomBytes } from "node:crypto"
import * as Fs from "node:fs"
import * as Collector from "./Collector.ts"

beforeEach(() => {
  vi.stubEnv("OTEL_EXPORTER_OTLP_PROTOCOL", "http/json")
  vi.stubEnv("OTEL_BSP_SCHEDULE_DELAY", "100")
  vi.stubEnv("OTEL_METRIC_EXPORT_INTERVAL", "500")
})
afterEach(() => void vi.unstubAllEnvs())

const until = (what: string, isDone: () => boolean) =>
  Driver.eventually(what, Effect.sync(() => Option.liftPredicate(true, isDone)))

const started = Effect.fnUntraced(function*(members: number, args: ReadonlyArray<string>) {
  const cluster = yield* ProcessCluster.make({ members, args })
  for (const seat of cluster.seats) yield* cluster.start(seat)
  const leader = yield* Driver.leaderOf(cluster)
  return { cluster, leader, log: () => Fs.readFileSync(leader.logFile, "utf8") }
})

const newParent = (flags: string) => {
  const spanId = randomBytes(8).toString("hex")
  return { spanId, header: `00-${randomBytes(16).toString("hex")}-${spanId}-${flags}` }
}

const json = { "content-type": "application/json" }
const putOne = { method: "PUT", headers: json, body: `{"value":"1"}` }

const send = (url: string, traceparent: string, init: RequestInit = {}) =>
  Effect.promise(() =>
    fetch(url, { ...init, headers: { ...init.headers, traceparent } }).then((reply) =>
      reply.text().then(() => reply.status)
    )
  )

it.live(
  "a collector gets the spans of one put from the client, a follower and the leader",
  () =>
    Effect.gen(function*() {
      const collector = yield* Collector.make
      const { cluster, leader } = yield* started(3, [`--otlp-endpoint=${collector.url}`])
      const follower = cluster.seats.find((seat) => seat !== leader)!
      const client = yield* Driver.clientOf([follower])
      yield* client.put("not sampled", "1")
      /** The leader's own disk may be slower than the majority. Then no time is left for the stage `commit`. */
      const below = Effect.fnUntraced(function*(spanId: string, expected: ReadonlyArray<string>) {
        const tree = () => Collector.treeOf(collector.spans, spanId).filter((line) => !line.endsWith(": commit"))
        yield* Effect.ignore(until("the spans", () => tree().length >= expected.length))
        assert.deepEqual(tree(), expected)
      })
      const put = (indent: string, kind = "keys.put") =>
        [
          `${follower.name}: ${kind}`,
          `  ${follower.name}: queue`,
          `  ${follower.name}: forward`,
          `    ${leader.name}: propose`,
          ...["queue", "sync", "apply"].map((stage) => `      ${leader.name}: ${stage}`)
        ].map((line) => indent + line)

      const tracer = OtlpTracer.layer({ url: `${collector.url}/v1/traces`, resource: { serviceName: "shop" } }).pipe(
        Layer.provide([OtlpSerialization.layerJson, FetchHttpClient.layer])
      )
      const traced = <A, E>(call: Effect.Effect<A, E>, sampled = true) =>
        Effect.andThen(call, Effect.currentSpan).pipe(Effect.withSpan("checkout", { sampled }), Effect.provide(tracer))
      yield* below((yield* traced(client.put("secret key", "secret value"))).spanId, ["shop: dkv Put", ...put("  ")])
      yield* below((yield* traced(client.get("secret key"))).spanId, [
        "shop: dkv Range",
        `  ${follower.name}: keys.range`,
        ...["queue", "barrier", "read"].map((stage) => `    ${follower.name}: ${stage}`)
      ])
      yield* below((yield* traced(client.members())).spanId, [`${follower.name}: members.list`])
      const count = collector.spans.length
      const base = `http://${follower.clientAddress}`
      yield* traced(client.put("not sampled", "2"), false)
      for (const header of [newParent("00").header, "nonsense"]) {
        assert.strictEqual(yield* send(`${base}/v1/kv/a`, header, putOne), 200)
      }

      const rest = newParent("01")
      assert.strictEqual(yield* send(`${base}/v1/kv/secret`, rest.header, putOne), 200)
      yield* below(rest.spanId, put(""))
      const grpc = newParent("03")
      const init = { method: "POST", headers: json, body: `{"key":"YQ==","value":"Yg=="}` }
      assert.strictEqual(yield* send(`${base}/dkv.v0.KVStore/Put`, grpc.header, init), 200)
      yield* below(grpc.spanId, put(""))
      const sampled = new Set([rest, grpc].map(({ header }) => header.slice(3, 35)))
      const others = collector.spans.slice(count).filter(({ name, traceId }) =>
        !sampled.has(traceId) && name !== "commit"
      )
      assert.deepEqual(others, [])

      const failed = newParent("01")
      assert.strictEqual(yield* send(`${base}/v1/kv/secret?revision=99999`, failed.header), 400)
      yield* until("the failed call", () => collector.spans.some(({ parentSpanId }) => parentSpanId === failed.spanId))
      const { attributes, status } = collector.spans.find(({ parentSpanId }) => parentSpanId === failed.spanId)!
      assert.deepEqual([status.code, Collector.valueOf(attributes, "error.type")], [2, "FutureRevision"])

      yield* until(
        "the metrics",
        () => cluster.seats.every(({ name }) => collector.metrics.has(`${name} dkv_calls_total`))
      )
      assert.deepEqual(collector.refusals, [])
      for (const { endTimeUnixNano, name, parentSpanId, source } of collector.spans) {
        const parent = collector.spans.find((each) => each.spanId === parentSpanId && each.source === source)
        assert.isTrue(parent === undefined || endTimeUnixNano <= parent.endTimeUnixNano, `${name} outlasts its parent`)
      }
      assert.notInclude(collector.text(), "secret")
    }),
  120_000
)

it.live("a collector that never answers costs spans, and neither calls nor the stop", () =>
  Effect.gen(function*() {
    const types = new Set<unknown>()
    vi.stubEnv(
      "OTEL_EXPORTER_OTLP_ENDPOINT",
      yield* Collector.listen(({ headers }) => types.add(headers["content-type"]))
    )
    vi.stubEnv("OTEL_EXPORTER_OTLP_PROTOCOL", "")
    vi.stubEnv("OTEL_BSP_MAX_QUEUE_SIZE", "10")
    const { cluster, leader, log } = yield* started(1, [])
    const base = `http://${leader.clientAddress}`
    for (let call = 0; call < 100; call++) {
      assert.strictEqual(yield* send(`${base}/v1/kv/a`, newParent("01").header, putOne), 200)
    }
    const metrics = yield* Effect.promise(() => fetch(`${base}/metrics`).then((reply) => reply.text()))
    assert.match(metrics, /^dkv_spans_dropped_total [1-9]/m)
    yield* until("the warning", () => /WARN .* does not take traces.*no answer within 10 s$/m.test(log()))
    assert.deepEqual([...types], ["application/x-protobuf"])
    assert.strictEqual((yield* cluster.stop(leader, "SIGTERM")).code, 0)
  }), 120_000)

it.live(
  "a member starts in spite of variables that it cannot follow, and says why it sends nothing",
  () =>
    Effect.gen(function*() {
      vi.stubEnv("OTEL_EXPORTER_OTLP_ENDPOINT", (yield* Collector.make).url)
      vi.stubEnv("OTEL_EXPORTER_OTLP_METRICS_PROTOCOL", "grpc")
      vi.stubEnv("OTEL_TRACES_SAMPLER", "sometimes")
      const { log } = yield* started(1, [])
      assert.match(log(), /WARN +no metrics are sent: the protocol is grpc, but dkv has only http\/protobuf/)
      assert.match(log(), /WARN +no traces are sent: .*OTEL_TRACES_SAMPLER/)
    }),
  120_000
)
