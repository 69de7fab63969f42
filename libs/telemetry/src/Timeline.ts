/**
 * The stages of a group of calls, one after the other. The libraries that the group passes say which stage it enters. A slow
 * group is logged with its longest stage, and each sampled call of the group gets a span for each stage.
 */
import { Monotonic } from "@dkv/base"
import { Clock, Context, Effect, Exit } from "effect"
import type { Tracer } from "effect"
import * as Limits from "./Limits.ts"
import * as Traces from "./Traces.ts"

const stages = {
  queue: "it waited behind other calls",
  election: "it waited for a leader",
  forward: "it waited for the answer of the leader",
  sync: "it waited for the disk",
  commit: "it waited for the disks of other members, or the network",
  apply: "it waited until the state had the change",
  barrier: "it waited until this member had the newest state",
  read: "it read from the state",
  reply: "it waited behind other large answers"
} as const

export type Stage = keyof typeof stages

const none: ReadonlyArray<never> = []

/** Mutable. It begins in the stage `queue`. */
export class Timeline {
  readonly millis: Record<Stage, number> = {
    queue: 0,
    election: 0,
    forward: 0,
    sync: 0,
    commit: 0,
    apply: 0,
    barrier: 0,
    read: 0,
    reply: 0
  }
  /** The spans of the present stage, one for each sampled call. */
  spans: ReadonlyArray<Tracer.Span> = none
  private readonly stopwatch: Stopwatch
  private parents: ReadonlyArray<Tracer.Span> = none
  private stage: Stage | undefined = "queue"
  private readonly begunAt: number
  private enteredAt: number

  constructor(stopwatch: Stopwatch) {
    this.stopwatch = stopwatch
    this.begunAt = this.enteredAt = stopwatch.now()
  }

  /** Adds the span of a sampled call. */
  trace(parent: Tracer.Span): void {
    if (this.stage === undefined || this.parents.length >= Limits.tracedCallsMax) return
    this.parents = [...this.parents, parent]
    this.spans = [...this.spans, ...this.spansOf(this.stage, [parent], this.stopwatch.spans!.now())]
  }

  /** Does nothing after the end. */
  enter(stage: Stage): void {
    if (this.stage === undefined || this.stage === stage) return
    this.change(this.stage, stage)
  }

  /** Call it once. `kind` is what each of the `count` calls is, such as `write`. Returns the whole time. */
  end(kind: string, count: number): number {
    if (this.stage !== undefined) this.change(this.stage, undefined)
    const millis = this.enteredAt - this.begunAt
    if (millis > Limits.slowCallMillis) this.stopwatch.report(this, millis, kind, count)
    return millis
  }

  private change(from: Stage, to: Stage | undefined): void {
    const now = this.stopwatch.now()
    this.millis[from] += now - this.enteredAt
    this.enteredAt = now
    this.stage = to
    if (this.parents.length === 0) return
    const time = this.stopwatch.spans!.now()
    for (const span of this.spans) span.end(time, Exit.void)
    // The calls end one by one during the reply, and a span must not outlast its parent.
    this.spans = to === undefined || to === "reply" ? none : this.spansOf(to, this.parents, time)
  }

  private spansOf(stage: Stage, parents: ReadonlyArray<Tracer.Span>, time: bigint): ReadonlyArray<Tracer.Span> {
    const kind = stage === "forward" ? "client" : "internal"
    const spans: Array<Tracer.Span> = []
    for (const parent of parents) {
      const span = this.stopwatch.spans!.begin(stage, parent, kind, time)
      if (span !== undefined) spans.push(span)
    }
    return spans
  }
}

/** Mutable. Makes timelines with the clock, the tracer and the logger of a context. */
export class Stopwatch {
  static readonly make: Effect.Effect<Stopwatch> = Effect.map(Effect.context<never>(), (all) => new Stopwatch(all))

  readonly spans: Traces.Spans | undefined
  private readonly context: Context.Context<never>
  private readonly clock: Clock.Clock
  private loggedAt = -Infinity
  private unlogged = 0

  constructor(context: Context.Context<never>) {
    this.context = context
    this.clock = Context.get(context, Clock.Clock)
    this.spans = Traces.spansOf(context)
  }

  now(): number {
    return Monotonic.millis(this.clock)
  }

  start(): Timeline {
    return new Timeline(this)
  }

  /** Logs a slow group, unless one was logged shortly before. */
  report({ millis }: Timeline, totalMillis: number, kind: string, count: number): void {
    const now = this.now()
    if (now - this.loggedAt < Limits.slowCallLogMillis) return void (this.unlogged += count)
    const stage = (Object.keys(stages) as Array<Stage>).reduce((most, each) =>
      millis[each] > millis[most] ? each : most
    )
    const others = this.unlogged + count - 1
    this.loggedAt = now
    this.unlogged = 0
    const line = `a ${kind} took ${Math.round(totalMillis)} ms: for ${Math.round(millis[stage])} ms ${stages[stage]}`
    const more = others === 0 ? "" : `; other slow calls since the last such line: ${others}`
    Effect.runForkWith(this.context)(Effect.annotateLogs(Effect.logWarning(line + more), { stage }))
  }
}
