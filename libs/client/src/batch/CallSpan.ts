/** The span of a call whose caller runs in a sampled span. The member adds its own below it. */
import type { BatchRequest, Operation } from "@dkv/protocol"
import { Limits as TelemetryLimits, Traces } from "@dkv/telemetry"
import { Fiber } from "effect"
import type { Tracer } from "effect"

export interface CallSpan {
  readonly span: Tracer.Span
  /** `reason` is that of the error, if there is one. */
  readonly end: (reason: string | undefined) => void
}

/** Call it on the fiber of the caller. */
export const begin = (operation: Operation.Operation): CallSpan | undefined => {
  const fiber = Fiber.getCurrent()
  const parent = fiber?.cache.span
  if (parent === undefined || !parent.sampled) return undefined
  const spans = Traces.spansOf(fiber!.context)
  const span = spans?.begin(`dkv ${operation._tag}`, parent, "client")
  if (span === undefined) return undefined
  span.attribute("db.system.name", "dkv")
  span.attribute("db.operation.name", operation._tag)
  return { span, end: (reason) => spans!.end(span, reason) }
}

/** The traces of a batch. Undefined if it has none. */
export const tracesOf = (
  calls: ReadonlyArray<{ readonly trace: CallSpan | undefined }>
): ReadonlyArray<BatchRequest.Trace> | undefined => {
  let traces: Array<BatchRequest.Trace> | undefined
  for (let position = 0; position < calls.length; position++) {
    const span = calls[position]!.trace?.span
    if (span === undefined || !Traces.isPortable(span)) continue
    traces ??= []
    if (traces.push({ position, traceId: span.traceId, spanId: span.spanId }) === TelemetryLimits.tracedCallsMax) break
  }
  return traces
}
