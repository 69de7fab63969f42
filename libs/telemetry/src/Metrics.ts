/**
 * Publishes plain numbers as Effect's `Metric`s. The code that counts only adds to a field. An exporter reads that field when it
 * takes a snapshot of the registry.
 *
 * A series is in the registry of the program, so any exporter of Effect sends it. Within `layerOwn` it is also in a registry
 * of that member alone, which is what `/metrics` shows.
 */
import { Context, Effect, Layer, Metric } from "effect"
import type { Scope } from "effect"
import type { Durations } from "./Durations.ts"

/** The values must come from a small set. They must never be a key, or other text of a user. */
export type Labels = Readonly<Record<string, string>>

/** Ends a series before its scope closes. */
export type Remove = () => void

/** Each method adds one series, and replaces one with the same name and labels. `read` must be quick, and must not throw. */
export interface Publisher {
  readonly counter: (name: string, help: string, read: () => number, labels?: Labels) => Remove
  readonly gauge: (name: string, help: string, read: () => number, labels?: Labels) => Remove
  /** In seconds. */
  readonly histogram: (name: string, help: string, durations: Durations, labels?: Labels) => Remove
}

const Own = Context.Reference<Metric.MetricRegistry | undefined>("@dkv/telemetry/Own", {
  defaultValue: () => undefined
})

/** Gives the layers that it is provided to a registry of their own, beside that of the program. Within another one it does nothing. */
export const layerOwn = (): Layer.Layer<never> => Layer.effect(Own, Effect.map(Own, (outer) => outer ?? new Map()))

/** A context whose registry has the series of this member. Outside of `layerOwn`, it has all series of the program. */
export const own: Effect.Effect<Context.Context<never>> = Effect.contextWith((context: Context.Context<never>) =>
  Effect.succeed(ownOf(context) ?? context)
)

const ownOf = (context: Context.Context<never>): Context.Context<never> | undefined => {
  const registry = Context.get(context, Own)
  return registry && Context.make(Metric.MetricRegistry, registry)
}

/** Its series end when the scope closes. */
export const publisher: Effect.Effect<Publisher, never, Scope.Scope> = Effect.gen(function*() {
  const program = yield* Effect.context<never>()
  const contexts = [program, ownOf(program)].filter((context) => context !== undefined)
  const present = new Set<Remove>()
  let isClosed = false
  yield* Effect.addFinalizer(() =>
    Effect.sync(() => {
      isClosed = true
      for (const remove of present) remove()
    })
  )
  const add = <State>(metric: Metric.Metric<number, State>, get: () => State): Remove => {
    if (isClosed) return ignore
    const hooks = { get, update: ignore, modify: ignore }
    const registrations = contexts.map((context) => Metric.registerUnsafe(metric, context, hooks))
    const remove = (): void => {
      present.delete(remove)
      for (const registration of registrations) registration.remove()
    }
    present.add(remove)
    return remove
  }
  return {
    counter: (name, description, read, attributes) =>
      add(
        Metric.counter(name, { description, attributes, incremental: true }),
        () => ({ count: read(), incremental: true })
      ),
    gauge: (name, description, read, attributes) =>
      add(Metric.gauge(name, { description, attributes }), () => ({ value: read() })),
    histogram: (name, description, durations, attributes) =>
      add(Metric.histogram(name, { description, attributes, boundaries: [] }), () => stateOf(durations))
  }
})

const ignore = (): void => {}

const stateOf = (durations: Durations): Metric.HistogramState => ({
  buckets: durations.buckets(),
  count: durations.count,
  min: durations.count === 0 ? 0 : durations.minMillis / 1000,
  max: durations.maxMillis / 1000,
  sum: durations.sumMillis / 1000
})

export interface Sample {
  readonly labels: Labels
  readonly value: number
}

/** The present values of the gauges or counters with this name, in a context from `own`. */
export const samplesOf = (context: Context.Context<never>, name: string): ReadonlyArray<Sample> =>
  seriesOf(context, name).map((series) => {
    const state: Metric.GaugeState<number> | Metric.CounterState<number> = series.hooks.get(context)
    return { labels: series.attributes ?? {}, value: "value" in state ? state.value : state.count }
  })

/** The present states of the histograms with this name, in a context from `own`. */
export const histogramsOf = (context: Context.Context<never>, name: string): ReadonlyArray<Metric.HistogramState> =>
  seriesOf(context, name).map(({ hooks }) => hooks.get(context))

const seriesOf = (context: Context.Context<never>, name: string) =>
  [...Context.get(context, Metric.MetricRegistry).values()].filter(({ id }) => id === name)

/** Publishes how much of something bounded is in use. `name` says what it is, such as `row_cache`. */
export const usage = (
  publish: Publisher,
  unit: "bytes" | "items",
  name: string,
  read: { readonly used: () => number; readonly limit: () => number }
): void => {
  publish.gauge(`dkv_used_${unit}`, `The ${unit} in a cache, queue or budget.`, read.used, { name })
  publish.gauge(`dkv_limit_${unit}`, `The most ${unit} that a cache, queue or budget may have.`, read.limit, { name })
}
