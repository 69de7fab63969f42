/** Decides when the code of a type begins to run. By default that is at once, and until its layer closes. */
import { Context, Effect, type Scope } from "effect"

export interface Registration {
  /** Such as `the actor Cart`. */
  readonly title: string
  /** Makes the runner serve the type. The whole runner stops when the scope closes. */
  readonly start: Effect.Effect<void, never, Scope.Scope>
  /** Gives this code to a type that has been started. */
  readonly replace: () => void
  /** Leaves such a type without code, so that its messages wait. */
  readonly remove: () => void
}

export type Register = (registration: Registration) => Effect.Effect<void, never, Scope.Scope>

export const Current: Context.Reference<Register> = Context.Reference<Register>("@dkv/actors/Registrar", {
  defaultValue: () => ({ start }) => start
})

export const register: Register = (registration) => Effect.flatMap(Current, (current) => current(registration))
