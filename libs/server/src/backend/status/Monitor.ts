/** Counts the calls of all protocols by their results, measures their time, and gives a span to each sampled one. */
import type { Operation } from "@dkv/protocol"
import { Durations, Metrics, Stopwatch, type Timeline, type Traces } from "@dkv/telemetry"
import { Cause, Effect, Exit, Stream } from "effect"
import type { Scope, Tracer } from "effect"
import type { BackendError } from "../../BackendError.ts"

/** `program` is for calls that come from no gateway. */
export type Protocol = "native" | "grpc" | "rest" | "etcd" | "program"

/** What the calls of a group are. */
export type GroupKind = "write" | "transaction" | "read"

/** The result of a call whose client has left. */
export const cancelled = "Cancelled"

/** The calls of one kind and one protocol. Mutable. */
export class Counter {
  private succeeded = 0
  private readonly failed = new Map<string, { count: number }>()
  private readonly monitor: Monitor
  private readonly labels: { readonly protocol: Protocol; readonly kind: string }

  constructor(monitor: Monitor, protocol: Protocol, kind: string) {
    this.monitor = monitor
    this.labels = { protocol, kind }
    this.publish("ok", () => this.succeeded)
  }

  /** Returns the span of a call, if it is sampled. */
  begin(parent: Traces.Parent | undefined): Tracer.Span | undefined {
    const span = parent && this.monitor.stopwatch.spans?.begin(this.labels.kind, parent, "server")
    span?.attribute("dkv.protocol", this.labels.protocol)
    return span
  }

  /** `reason` is that of the error, if there is one. */
  end(reason: string | undefined, span?: Tracer.Span): void {
    if (span !== undefined) this.monitor.stopwatch.spans!.end(span, reason)
    if (reason === undefined) return void this.succeeded++
    const known = this.failed.get(reason)
    if (known !== undefined) return void known.count++
    const first = { count: 1 }
    this.failed.set(reason, first)
    this.publish(reason, () => first.count)
  }

  private publish(result: string, read: () => number): void {
    this.monitor.publish.counter("dkv_calls_total", "Calls of clients.", read, { ...this.labels, result })
  }
}

export type KeyCounters = Readonly<Record<Operation.Operation["_tag"], Counter>>

/** Mutable; one for each `Backend`. */
export class Monitor {
  readonly publish: Metrics.Publisher
  readonly stopwatch: Stopwatch
  private readonly counters = new Map<string, Counter>()
  private readonly keyCounters = new Map<Protocol, KeyCounters>()
  private readonly durations = { write: new Durations(), transaction: new Durations(), read: new Durations() }

  constructor(publish: Metrics.Publisher, stopwatch: Stopwatch) {
    this.publish = publish
    this.stopwatch = stopwatch
    for (const [kind, durations] of Object.entries(this.durations)) {
      publish.histogram("dkv_call_duration_seconds", "The time of calls on keys.", durations, { kind })
    }
    // `rate` misses the first calls of a series that does not begin at 0.
    for (const protocol of ["native", "grpc", "rest", "etcd"] as const) this.ofKeys(protocol)
  }

  ofKeys(protocol: Protocol): KeyCounters {
    let counters = this.keyCounters.get(protocol)
    if (counters !== undefined) return counters
    counters = {
      Put: this.of(protocol, "keys.put"),
      Delete: this.of(protocol, "keys.delete"),
      CompareAndSwap: this.of(protocol, "keys.compareAndSwap"),
      CompareAndDelete: this.of(protocol, "keys.compareAndDelete"),
      Range: this.of(protocol, "keys.range"),
      Transaction: this.of(protocol, "keys.transaction")
    }
    this.keyCounters.set(protocol, counters)
    return counters
  }

  of(protocol: Protocol, kind: string): Counter {
    let counter = this.counters.get(`${protocol} ${kind}`)
    if (counter === undefined) this.counters.set(`${protocol} ${kind}`, counter = new Counter(this, protocol, kind))
    return counter
  }

  /** A group of `count` calls has its results. */
  finish(timeline: Timeline, kind: GroupKind, count: number): void {
    this.durations[kind].add(timeline.end(kind, count), count)
  }
}

export const make: Effect.Effect<Monitor, never, Scope.Scope> = Effect.zipWith(
  Metrics.publisher,
  Stopwatch.make,
  (publish, stopwatch) => new Monitor(publish, stopwatch)
)

/** Where a call comes from. */
export interface Origin {
  readonly protocol: Protocol
  readonly parent: Traces.Parent | undefined
}

type Work = Effect.Effect<unknown, BackendError> | Stream.Stream<unknown, BackendError>

/** The same calls, counted as `service.name`. */
export const counted = <Calls extends object>(
  monitor: Monitor,
  { parent, protocol }: Origin,
  service: string,
  calls: Calls
): Calls => {
  const entries = Object.entries(calls as Record<string, (...given: ReadonlyArray<unknown>) => Work>)
  return Object.fromEntries(entries.map(([name, call]) => [name, (...given: ReadonlyArray<unknown>): Work => {
    const work = call(...given)
    const begin = () => {
      const counter = monitor.of(protocol, `${service}.${name}`)
      const span = counter.begin(parent)
      return (exit: Exit.Exit<unknown, BackendError>) => Effect.sync(() => counter.end(reasonOf(exit), span))
    }
    return Effect.isEffect(work)
      ? Effect.suspend(() => Effect.onExit(work, begin()))
      : Stream.suspend(() => Stream.onExit(work, begin()))
  }])) as Calls
}

const reasonOf = (exit: Exit.Exit<unknown, BackendError>): string | undefined =>
  Exit.isSuccess(exit)
    ? undefined
    : exit.cause.reasons.find(Cause.isFailReason)?.error.reason ?? (Cause.hasDies(exit.cause) ? "Unknown" : cancelled)
