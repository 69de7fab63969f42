/**
 * Replaces the code of a runner while it runs. The new layer is built beside the old one, and takes the types over only if that
 * succeeds. No type is without code in between. Handlers and steps that work end with their old code.
 */
import { Effect, Exit, Layer, Scope } from "effect"
import { Sharding } from "effect/cluster"
import * as Registrar from "../actors/Registrar.ts"
import type { Services } from "../actors/ActorsService.ts"
import { ActorsError } from "@dkv/shards/base/errors/ActorsError"

/** One at a time. */
export type Deploy = (program: Layer.Layer<never, never, Services>) => Effect.Effect<void, never, Services>

/** One version of the program's code: the scope of its layer, and the types that it has registered. */
interface Release {
  readonly scope: Scope.Closeable
  readonly types: Map<string, Registrar.Registration>
  hasEntities: boolean
}

export const make: Effect.Effect<Deploy, never, Scope.Scope> = Effect.gen(function*() {
  const scope = yield* Effect.scope
  // A type outlasts its release, because the runner would stop with it.
  const allTypes = yield* Scope.fork(scope)
  const started = new Map<string, Scope.Closeable>()
  let current: Release | undefined

  const start = (type: Registrar.Registration): Effect.Effect<void> => {
    if (!started.has(type.title)) started.set(type.title, Scope.forkUnsafe(allTypes))
    return Scope.provide(type.start, started.get(type.title)!)
  }

  const registrarOf = (release: Release): Registrar.Register =>
    Effect.fnUntraced(function*(type) {
      if (!release.types.has(type.title)) release.types.set(type.title, type)
      else if (release !== current) {
        return yield* Effect.die(new Error(`the program has ${type.title} twice: give each its own name`))
      }
      // At the end, a type stops before the services that its layer uses.
      yield* Effect.addFinalizer((exit) => {
        const own = release === current ? started.get(type.title) : undefined
        return own === undefined ? Effect.void : Scope.close(own, exit)
      })
      if (release === current) yield* start(type)
    })

  const shardingOf = (release: Release, sharding: Sharding.Sharding["Service"]): Sharding.Sharding["Service"] => {
    const note = Effect.suspend(() => {
      release.hasEntities = true
      return release === current ? Effect.void : needsRestart
    })
    return {
      ...sharding,
      registerEntity: (entity, build, options) => Effect.andThen(note, sharding.registerEntity(entity, build, options)),
      registerSingleton: (name, run, options) => Effect.andThen(note, sharding.registerSingleton(name, run, options))
    }
  }

  return Effect.fnUntraced(function*(program: Layer.Layer<never, never, Services>) {
    const former = current
    if (former?.hasEntities === true) return yield* needsRestart
    const release: Release = { scope: yield* Scope.fork(scope), types: new Map(), hasEntities: false }
    current ??= release
    yield* Layer.buildWithScope(Layer.fresh(program), release.scope).pipe(
      Effect.provideService(Registrar.Current, registrarOf(release)),
      Effect.provideService(Sharding.Sharding, shardingOf(release, yield* Sharding.Sharding)),
      Effect.onError((cause) => Scope.close(release.scope, Exit.failCause(cause)))
    )
    if (former === undefined) return
    current = release
    for (const type of release.types.values()) if (started.has(type.title)) type.replace()
    for (const type of release.types.values()) if (!started.has(type.title)) yield* start(type)
    for (const { remove, title } of former.types.values()) {
      if (release.types.has(title)) continue
      remove()
      yield* Effect.logWarning(
        `the newest call of serve lacks ${title}, so its work waits. One call must list all types`
      )
    }
    yield* Scope.close(former.scope, Exit.void)
  })
})

const needsRestart: Effect.Effect<never> = Effect.suspend(() =>
  Effect.die(new ActorsError({ message: "entities and singletons cannot be reloaded: restart the process" }))
)
