/** When a call or a run needs a span, and how a trace travels. */
import { Traces } from "@dkv/telemetry"
import { Context, Option, Tracer } from "effect"
import * as Limits from "./Limits.ts"

/** The code is an async function. Code in Effect can read its span also without a tracer. */
export const IsAsync: Context.Reference<boolean> = Context.Reference("@dkv/actors/IsAsync", {
  defaultValue: () => false
})

export const hasTracer = (context: Context.Context<never>): boolean =>
  Context.get(context, Tracer.Tracer) !== Tracer.nativeTracer

/** Whether anything could see a span. */
export const isNeeded = (context: Context.Context<never>): boolean =>
  hasTracer(context) || !Context.get(context, IsAsync)

/**
 * The current span, unless it has neither a tracer nor a parent. Effect opens such a span for each `execute`. A runner with a tracer
 * would take it for a sampled parent, which no collector ever gets.
 */
export const toPassOn = (context: Context.Context<never>): Tracer.AnySpan | undefined => {
  const span = Context.getOrUndefined(context, Tracer.ParentSpan)
  return span?._tag === "Span" && Option.isNone(span.parent) && !hasTracer(context) ? undefined : span
}

export const withParent = <R>(context: Context.Context<R>, parent: Tracer.AnySpan | undefined): Context.Context<R> =>
  parent === undefined ? context : Context.add(context, Tracer.ParentSpan, parent)

/** A span as messages and journals have it. */
export interface Trace {
  readonly traceId: string
  readonly spanId: string
  readonly sampled: boolean
  /** The data of vendors, as in the header `tracestate` (W3C Trace Context, §3.3). */
  readonly traceState?: string
}

/** What OpenTelemetry knows of a span, and Effect does not. It is an annotation of the span. */
export interface Details {
  readonly traceState?: string | undefined
  /** It comes from another service or a visitor, whom a sampler may distrust ("Tracing API", "IsRemote"). */
  readonly isRemote?: boolean | undefined
}

export const Details: Context.Reference<Details | undefined> = Context.Reference<Details | undefined>(
  "@dkv/actors/SpanDetails",
  { defaultValue: () => undefined }
)

/** A span that OpenTelemetry has not made has the state of its parent. */
export const detailsOf = (span: Tracer.AnySpan): Details =>
  Context.get(span.annotations, Details) ??
    (span._tag === "Span" && Option.isSome(span.parent) ? { traceState: detailsOf(span.parent.value).traceState } : {})

export const traceOf = (span: Tracer.AnySpan): Trace => {
  const { sampled, spanId, traceId } = span
  const traceState = withinLimit(detailsOf(span).traceState)
  return { traceId, spanId, sampled, ...traceState !== undefined && { traceState } }
}

/** The processes of an application trust each other, so the span of a message is not remote. */
export const ofTrace = (
  { isRemote, sampled, spanId, traceId, traceState }: Omit<Trace, "traceState"> & Details
): Tracer.ExternalSpan =>
  Tracer.externalSpan({ traceId, spanId, sampled, annotations: Context.make(Details, { traceState, isRemote }) })

/** The span above an external request, in the headers of W3C Trace Context. */
export interface Parent {
  readonly traceparent?: string | undefined
  readonly tracestate?: string | undefined
  /** The program has made that span. */
  readonly isLocalParent?: boolean | undefined
}

export const ofParent = ({ isLocalParent, traceparent, tracestate }: Parent): Tracer.ExternalSpan | undefined => {
  const ids = Traces.parse(traceparent)
  return ids && ofTrace({ ...ids, traceState: withinLimit(tracestate), isRemote: isLocalParent !== true })
}

export const parentOf = (span: Tracer.AnySpan): Parent => {
  const { isRemote, traceState } = detailsOf(span)
  return { traceparent: Traces.headerOf(span, span.sampled), tracestate: traceState, isLocalParent: isRemote !== true }
}

/** Only whole entries are left out, from the end (§3.3.1, "tracestate Limits"). */
const withinLimit = (state: string = ""): string | undefined =>
  state.slice(0, Math.max(0, `${state},`.lastIndexOf(",", Limits.traceStateLengthMax))) || undefined
