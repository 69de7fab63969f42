/** The made-up results of a trial. */
import { Arbitrary, Effect, type Schema } from "effect"

export const of = (schema: Schema.Top, seed: number): Effect.Effect<unknown, unknown> =>
  schema.ast._tag === "Any" || schema.ast._tag === "Unknown"
    ? Effect.sync(() => [undefined, placeholder(), {}, true, false, "a", 1, []].at(seed % 8))
    : Effect.map(
      Effect.suspend(() => Arbitrary.sampleEffect(Arbitrary.schema(schema), { count: 1, seed })),
      ([value]) => value
    )

/** A loop that follows a placeholder ends after this many fields. */
const readsMax = 10_000

/** Stands for a value of an unknown shape: it has every field and method, is an empty list, and converts to 0. */
const placeholder = (): unknown => {
  let reads = 0
  const value: unknown = new Proxy(() => value, {
    get: (_, name) => {
      if (name === Symbol.toPrimitive || name === "toJSON") return () => 0
      if (name === Symbol.iterator) return () => [].values()
      // Promises and Effect recognize their own values by such fields.
      return typeof name === "symbol" || name === "then" || name.startsWith("~") || ++reads > readsMax
        ? undefined
        : value
    }
  })
  return value
}
