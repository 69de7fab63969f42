import { assert, it } from "@effect/vitest"
import { BatchRequest, Limits } from "../src/index.ts"

const trace = { position: 0, traceId: "4bf92f3577b34da6a3ce929d0e0e4736", spanId: "00f067aa0ba902b7" }

const decoded = (traces: ReadonlyArray<BatchRequest.Trace>, valueBytes = 1, cut = 0) => {
  const operations = [{ _tag: "Put", key: Uint8Array.of(1), value: new Uint8Array(valueBytes) }] as const
  const frame = BatchRequest.encode({ id: 1, consistency: "linearizable", timeoutMillis: 1, operations, traces })
  assert.isAtMost(frame.length, Limits.requestBytesMax)
  const batch = BatchRequest.decode(frame.subarray(4, frame.length - cut))
  return "code" in batch ? batch.code : batch.traces
}

it("a batch carries the traces of its operations, unless it has no room for them", () => {
  assert.deepEqual(decoded([trace]), [trace])
  assert.isUndefined(decoded([trace], Limits.requestBytesMax - 40))
})

it("a trace that is cut, has other characters or names no operation is malformed", () => {
  const faults = [
    decoded([trace], 1, 1),
    decoded([{ ...trace, spanId: "x".repeat(16) }]),
    decoded([{ ...trace, position: 1 }])
  ]
  assert.deepEqual(faults, ["Malformed", "Malformed", "Malformed"])
})
