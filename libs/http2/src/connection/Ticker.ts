/** One timer for the time limits of many connections. It does not run while there are none. */
import { Effect, Latch } from "effect"
import type { Scope } from "effect"
import type { Connection } from "./Connection.ts"
import * as Limits from "../Limits.ts"

export interface Ticker {
  readonly add: (connection: Connection) => void
  readonly remove: (connection: Connection) => void
}

/** The connections that are left end with the scope. */
export const make: Effect.Effect<Ticker, never, Scope.Scope> = Effect.gen(function*() {
  const connections = new Set<Connection>()
  const hasAny = Latch.makeUnsafe()
  yield* Effect.addFinalizer(() => Effect.sync(() => connections.forEach((each) => each.destroy("it was shut down"))))
  yield* Effect.sleep(Limits.checkMillis).pipe(
    Effect.map(() => {
      for (const connection of connections) connection.tick()
      if (connections.size === 0) hasAny.closeUnsafe()
    }),
    hasAny.whenOpen,
    Effect.forever,
    Effect.forkScoped
  )
  return {
    add: (connection) => {
      connections.add(connection)
      hasAny.openUnsafe()
    },
    remove: (connection) => void connections.delete(connection)
  }
})
