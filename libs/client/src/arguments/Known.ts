/**
 * `map`, `flatMap` and `all` for effects whose values are nearly always known at once, such as checks of arguments. Then no fiber has to
 * run them, which would take more time than the rest of a call.
 */
import { Effect, Exit } from "effect"

const known = <A, E>(effect: Effect.Effect<A, E>): Exit.Success<A, E> | undefined =>
  Exit.isExit(effect) && Exit.isSuccess(effect) ? effect as Exit.Success<A, E> : undefined

export const map = <A, E, B>(effect: Effect.Effect<A, E>, f: (value: A) => B): Effect.Effect<B, E> => {
  const success = known(effect)
  return success === undefined ? Effect.map(effect, f) : Effect.succeed(f(success.value))
}

export const all = <A, E>(effects: ReadonlyArray<Effect.Effect<A, E>>): Effect.Effect<ReadonlyArray<A>, E> => {
  const values: Array<A> = []
  for (const effect of effects) {
    const success = known(effect)
    if (success === undefined) return Effect.all(effects)
    values.push(success.value)
  }
  return Effect.succeed(values)
}

export const flatMap = <A, E, B>(
  effect: Effect.Effect<A, E>,
  f: (value: A) => Effect.Effect<B, E>
): Effect.Effect<B, E> => {
  const success = known(effect)
  return success === undefined ? Effect.flatMap(effect, f) : f(success.value)
}
