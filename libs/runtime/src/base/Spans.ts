/** When a call or a run needs a span, and how a trace arrives over HTTP. */
import { Traces } from "@dkv/telemetry"
import { Context, Option, Tracer } from "effect"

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

export const ofHeader = (traceparent: string | undefined): Tracer.ExternalSpan | undefined => {
  const parent = Traces.parse(traceparent)
  return parent && Tracer.externalSpan(parent)
}

export const headerOf = (span: Tracer.AnySpan): string => Traces.headerOf(span, span.sampled)
