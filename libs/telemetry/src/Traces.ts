/**
 * Spans for calls that their caller has sampled. dkv never begins a trace itself, so a call without a sampled parent has no span,
 * and costs nothing.
 */
import { Clock, Context, Effect, Exit, Option, Tracer } from "effect"

/** A sampled span, often of another process. The ids have 32 and 16 hex digits. */
export interface Parent {
  readonly traceId: string
  readonly spanId: string
}

/** Version, trace id, parent id and flags. Later versions may add fields (W3C Trace Context, §3.2.2 and §3.2.4). */
const traceparent = /^(?!ff)([\da-f]{2})-(?!0{32})([\da-f]{32})-(?!0{16})([\da-f]{16})-([\da-f]{2})(-.*)?$/

/** Reads the header `traceparent`. Undefined if it is not valid. */
export const parse = (header: string | undefined): Parent & { readonly sampled: boolean } | undefined => {
  const match = header === undefined ? null : traceparent.exec(header)
  if (match === null || (match[1] === "00" && match[5] !== undefined)) return undefined
  return { traceId: match[2]!, spanId: match[3]!, sampled: (Number.parseInt(match[4]!, 16) & 1) === 1 }
}

/** Undefined also if it is not sampled. */
export const parentOf = (header: string | undefined): Parent | undefined => {
  const found = parse(header)
  return found?.sampled === true ? { traceId: found.traceId, spanId: found.spanId } : undefined
}

export const headerOf = ({ spanId, traceId }: Parent, sampled = true): string =>
  `00-${traceId}-${spanId}-0${Number(sampled)}`

/** Makes spans without a fiber. */
export class Spans {
  private readonly tracer: Tracer.Tracer
  private readonly clock: Clock.Clock

  constructor(tracer: Tracer.Tracer, clock: Clock.Clock) {
    this.tracer = tracer
    this.clock = clock
  }

  /** The wall clock, in nanoseconds. */
  now(): bigint {
    return this.clock.currentTimeNanosUnsafe()
  }

  /** Undefined if the sampler of this process refuses the span. */
  begin(
    name: string,
    parent: Parent | Tracer.AnySpan,
    kind: Tracer.SpanKind,
    startTime: bigint = this.now()
  ): Tracer.Span | undefined {
    const span = this.tracer.span({
      name,
      parent: Option.some("_tag" in parent ? parent : Tracer.externalSpan(parent)),
      annotations: Context.empty(),
      links: [],
      startTime,
      kind,
      root: false,
      sampled: true
    })
    return span.sampled ? span : undefined
  }

  /** `reason` is that of an error. Its message is left out, because it may name a key. */
  end(span: Tracer.Span, reason?: string): void {
    if (reason !== undefined) span.attribute("error.type", reason)
    span.end(this.now(), reason === undefined ? Exit.void : Exit.fail(reason))
  }
}

/** Undefined with Effect's default tracer, which exports nothing. */
export const spansOf = (context: Context.Context<never>): Spans | undefined => {
  const tracer = Context.get(context, Tracer.Tracer)
  return tracer === Tracer.nativeTracer ? undefined : new Spans(tracer, Context.get(context, Clock.Clock))
}

export const spans: Effect.Effect<Spans | undefined> = Effect.map(Effect.context<never>(), spansOf)

/** Whether the ids of a span can be sent to another process. A program's own tracer may have other ids. */
export const isPortable = (span: Parent): boolean => traceparent.test(headerOf(span))
