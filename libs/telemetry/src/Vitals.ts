/** Facts for the status of a member, from the parts that measure them: its disk, its certificates and its backups. */
import { Clock, Context, Effect, Metric } from "effect"
import type { Scope } from "effect"
import * as Metrics from "./Metrics.ts"

/** A fact is absent if no part reports it. `Admin.StatusView` describes the fields. */
export interface Vitals {
  readonly slowestSyncMillis?: number
  readonly lags?: ReadonlyArray<{ readonly id: string; readonly millis: number }>
  readonly runnerMissingMillis?: number
  readonly diskFreeBytes?: number
  readonly spaceFullMillis?: number
  readonly certificates?: ReadonlyArray<
    { readonly use: string; readonly endsAt: string; readonly leftMillis: number; readonly endsSoon: boolean }
  >
  readonly backups?: { readonly intervalMillis: number; readonly failures: number; readonly ageMillis?: number }
  /** Only the leader has a lag. `failure` is that of its last attempt. */
  readonly continuousBackup?: {
    readonly url: string
    readonly lagMillis?: number
    readonly failure?: string
    readonly baseFailure?: string
  }
}

/** Gets the time since the epoch. It must be quick, and must not throw. */
export type Source = (nowMillis: number) => Vitals

/** Adds a source until the scope closes. It replaces one with the same name. */
export const report = (name: string, source: Source): Effect.Effect<void, never, Scope.Scope> =>
  Effect.flatMap(own, (sources) => {
    sources.set(name, source)
    return Effect.addFinalizer(() => Effect.sync(() => sources.get(name) === source && sources.delete(name)))
  })

/** The facts of all sources of this member. */
export const read: Effect.Effect<Vitals> = Effect.gen(function*() {
  const nowMillis = yield* Clock.currentTimeMillis
  const all = Array.from((yield* own).values(), (source) => source(nowMillis))
  const certificates = all.flatMap((each) => each.certificates ?? [])
  return Object.assign({}, ...all, certificates.length > 0 && { certificates })
})

/** The sources belong to the same member as its metrics (`Metrics.layerOwn`). */
const byMember = new WeakMap<Metric.MetricRegistry, Map<string, Source>>()

const own: Effect.Effect<Map<string, Source>> = Effect.map(Metrics.own, (context) => {
  const registry = Context.get(context, Metric.MetricRegistry)
  if (!byMember.has(registry)) byMember.set(registry, new Map())
  return byMember.get(registry)!
})
