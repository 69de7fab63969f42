/** The layers that declare schedules. In a process that only calls, they declare nothing. */
import { Context, Effect, Layer, type Scope } from "effect"
import type { Sharding } from "effect/cluster"
import { IsChecking } from "@dkv/shards/base/StoredChecks"
import type { Actors } from "../actors/ActorsService.ts"
import * as Registrar from "../actors/Registrar.ts"
import type { Declared } from "./Definition.ts"
import * as Deploys from "./Deploys.ts"
import { byNameOf } from "./OwnSchedules.ts"

type Needs = Actors | Sharding.Sharding

/** Takes the schedules of a program while its layers are built. Returns false afterwards. */
const Collector = Context.Reference<(declared: Declared) => boolean>("@dkv/actors/Schedules", {
  defaultValue: () => () => false
})

export const ofOne = (declared: Effect.Effect<Declared>): Layer.Layer<never, never, Needs> =>
  Layer.effectDiscard(Effect.gen(function*() {
    const one = yield* declared
    if ((yield* Collector)(one)) return
    yield* (yield* deploys)?.declare([one], false) ?? Effect.void
  }))

/** Declares the schedules of these layers together, once all are built. So one that the program lacks is removed at once. */
export const ofProgram = <R>(program: Layer.Layer<never, never, R>): Layer.Layer<never, never, R | Needs> =>
  Layer.unwrap(Effect.sync(() => {
    const all: Array<Declared> = []
    let isBuilt = false
    const declare = Effect.gen(function*() {
      isBuilt = true
      byNameOf(all)
      const schedules = yield* deploys
      if (schedules === undefined) return
      yield* Registrar.register({
        title: "the schedules",
        start: schedules.declare(all, true),
        replace: () => schedules.replace(all),
        remove: () => schedules.replace([])
      })
    })
    const collector = Layer.succeed(Collector, (one: Declared) => !isBuilt && all.push(one) > 0)
    return Layer.provide(Layer.effectDiscard(declare), Layer.provide(program, collector))
  }))

/** `checkStored` must change nothing. */
const deploys: Effect.Effect<Deploys.Deploys | undefined, never, Needs | Scope.Scope> = Effect.gen(function*() {
  return (yield* IsChecking) ? undefined : yield* Deploys.Current
})
