/**
 * Effect's tracer on the OpenTelemetry of a program. Each copy of `@opentelemetry/api` 1.x registers its provider and its context
 * manager under one global symbol. dkv reads them there, so it works with the program's own version, and loads nothing without one.
 *
 * Source: OpenTelemetry Specification, "Tracing API" and "Context".
 */
import { Cause, Context, Effect, Exit, Option, Tracer } from "effect"
import { reasonOf } from "./errors/Causes.ts"
import * as Spans from "./Spans.ts"

/** After a signal, the last spans have this time to reach their collector. Then the process ends without them. */
const flushMillis = 2000

interface Api {
  readonly trace?: {
    getTracer(name: string): { startSpan(name: string, options: object, context: Values): Span }
    /** The provider of the SDK. */
    getDelegate?(): { forceFlush?(): Promise<void> }
  }
  readonly context?: { active(): Values; with<A>(context: Values, run: () => A): A }
}

interface Values {
  getValue(key: symbol): unknown
  setValue(key: symbol, value: unknown): Values
  deleteValue(key: symbol): Values
}

interface SpanContext {
  readonly traceId: string
  readonly spanId: string
  readonly traceFlags: number
  readonly traceState?: { serialize(): string } | undefined
  readonly isRemote?: boolean | undefined
}

interface Span {
  spanContext(): SpanContext
  setAttribute(name: string, value: unknown): unknown
  setStatus(status: { readonly code: number; readonly message: string }): unknown
  recordException(error: Error): unknown
  end(): unknown
}

type Options = Parameters<Tracer.Tracer["span"]>[0]

export interface OpenTelemetry {
  /** The span of the code that is running. */
  readonly active: () => Tracer.AnySpan | undefined
  /** Runs code of the program within a span. */
  readonly within: <A>(span: Tracer.AnySpan | undefined, run: () => A) => A
}

export const Current: Context.Reference<OpenTelemetry | undefined> = Context.Reference<OpenTelemetry | undefined>(
  "@dkv/actors/OpenTelemetry",
  { defaultValue: () => undefined }
)

/** The same services, below the span of the code that is running. */
export const withActive = <R>(context: Context.Context<R>): Context.Context<R> =>
  Spans.withParent(context, Context.get(context, Current)?.active())

const spanKey = Symbol.for("OpenTelemetry Context Key SPAN")
const kinds: ReadonlyArray<Tracer.SpanKind> = ["internal", "server", "client", "producer", "consumer"]
const errorCode = 2

/** Empty unless the program has set OpenTelemetry up. */
export const services = (): Context.Context<never> => {
  const { context: manager, trace } = registered()
  if (manager === undefined || trace === undefined) return Context.empty()
  const tracer = trace.getTracer("dkv")
  // The code of many requests shares its turns of the event loop, so nothing is taken from the active context.
  const valuesOf = (span: Tracer.AnySpan | undefined): Values =>
    span === undefined ? empty : empty.setValue(spanKey, span instanceof Exported ? span.inner : referenceTo(span))
  const span = (options: Options): Tracer.Span =>
    new Exported(
      options,
      tracer.startSpan(
        options.name,
        { kind: kinds.indexOf(options.kind) },
        valuesOf(Option.getOrUndefined(options.parent))
      )
    )
  return Context.add(Context.make(Tracer.Tracer, Tracer.make({ span })), Current, {
    active: () => {
      const ids = (manager.active().getValue(spanKey) as Span | undefined)?.spanContext()
      return ids && /[^0]/.test(ids.traceId)
        ? Spans.ofTrace({ ...ids, sampled: (ids.traceFlags & 1) === 1, traceState: ids.traceState?.serialize() })
        : undefined
    },
    within: (span, run) => manager.with(valuesOf(span), run)
  })
}

/** Exports the spans that the SDK still holds in a batch ("Tracing SDK", "ForceFlush"). */
export const flush: Effect.Effect<void, Cause.UnknownError | Cause.TimeoutError> = Effect.timeout(
  Effect.tryPromise(() => Promise.resolve(registered().trace?.getDelegate?.().forceFlush?.())),
  flushMillis
)

/** Whether the running code exports spans or logs. An exporter of the SDK sets this key, so that its own requests get no spans. */
export const isExporting = (): boolean => registered().context?.active().getValue(suppressKey) === true

const suppressKey = Symbol.for("OpenTelemetry SDK Context Key SUPPRESS_TRACING")

const registered = (): Api => Reflect.get(globalThis, Symbol.for("opentelemetry.js.api.1")) ?? {}

const valuesIn = (all: Readonly<Record<symbol, unknown>>): Values => ({
  getValue: (key) => all[key],
  setValue: (key, value) => valuesIn({ ...all, [key]: value }),
  deleteValue: (key) => valuesIn({ ...all, [key]: undefined })
})

const empty = valuesIn({})

const writers = [
  "setAttribute",
  "setAttributes",
  "addEvent",
  "addLink",
  "addLinks",
  "setStatus",
  "updateName",
  "recordException",
  "end"
]

/** A span that has only its ids ("Wrapping a SpanContext in a Span"). */
const referenceTo = (given: Tracer.AnySpan): object => {
  const { sampled, spanId, traceId } = given
  const { isRemote = false, traceState } = Spans.detailsOf(given)
  const ids: SpanContext = {
    traceId,
    spanId,
    traceFlags: Number(sampled),
    isRemote,
    ...traceState && { traceState: stateOf(traceState.split(",").map((entry) => entry.trim()).filter(isEntry)) }
  }
  const span: object = {
    ...Object.fromEntries(writers.map((name) => [name, () => span])),
    isRecording: () => false,
    spanContext: () => ids
  }
  return span
}

/** A visitor may have written it, and a propagator puts it into headers (W3C Trace Context, §3.3.1). */
const isEntry = (text: string): boolean => /^[\da-z][\da-z_*/@-]*=[ -<>-~]+$/.test(text)

/** It is immutable, and a changed entry moves to the front ("TraceState"). */
const stateOf = (entries: ReadonlyArray<string>): NonNullable<SpanContext["traceState"]> => {
  const without = (key: string): Array<string> => entries.filter((entry) => !entry.startsWith(`${key}=`))
  const state = {
    get: (key: string) => entries.find((entry) => entry.startsWith(`${key}=`))?.slice(key.length + 1),
    set: (key: string, value: string) => stateOf([`${key}=${value}`, ...without(key)]),
    unset: (key: string) => stateOf(without(key)),
    serialize: () => entries.join()
  }
  return state
}

class Exported extends Tracer.NativeSpan {
  readonly inner: Span

  constructor(options: Options, inner: Span) {
    const { traceFlags, traceState } = inner.spanContext()
    const annotations = Context.add(options.annotations, Spans.Details, { traceState: traceState?.serialize() })
    super({ ...options, annotations, sampled: (traceFlags & 1) === 1 })
    this.inner = inner
  }

  override get traceId(): string {
    return this.inner.spanContext().traceId
  }

  override get spanId(): string {
    return this.inner.spanContext().spanId
  }

  override attribute(name: string, value: unknown): void {
    if (this.status._tag === "Started") this.inner.setAttribute(name, value)
  }

  override end(time: bigint, exit: Exit.Exit<unknown, unknown>): void {
    if (this.status._tag === "Ended") return
    super.end(time, exit)
    if (Exit.isFailure(exit) && !Cause.hasInterruptsOnly(exit.cause)) {
      const error = Cause.squash(exit.cause)
      if (error instanceof Error) this.inner.recordException(error)
      this.inner.setStatus({ code: errorCode, message: reasonOf(exit.cause) })
    }
    this.inner.end()
  }
}
