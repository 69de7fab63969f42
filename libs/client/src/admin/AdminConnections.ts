/**
 * The connections of a client for admin calls: one for each endpoint in use. After the client has closed, each call still works,
 * on a connection of its own.
 */
import { Effect, Fiber } from "effect"
import type { Scope } from "effect"
import { AdminConnection } from "./AdminConnection.ts"
import type { Greeter } from "../connection/Greeter.ts"

export interface AdminConnections {
  /** The common connection to an endpoint. It stays open until the scope closes, and for at least `keepMillis`. */
  readonly shared: (endpoint: string, keepMillis: number) => Effect.Effect<AdminConnection, never, Scope.Scope>
  /** A connection that ends with the scope. */
  readonly own: (endpoint: string) => Effect.Effect<AdminConnection, never, Scope.Scope>
  /** Connects in the background if necessary, and keeps the connection for this time. */
  readonly keep: (endpoint: string, millis: number) => void
}

export const make = Effect.fnUntraced(function*(
  greeter: Greeter,
  nowUnsafe: () => number
): Effect.fn.Return<AdminConnections, never, Scope.Scope> {
  const runFork = Effect.runForkWith(yield* Effect.context<never>())
  const kept = new Map<string, ReadonlyArray<AdminConnection>>()
  const running = new Map<AdminConnection, Fiber.Fiber<void>>()
  let isClosed = false

  const open = (endpoint: string): AdminConnection => {
    const connection = new AdminConnection(endpoint, greeter, nowUnsafe)
    const fiber = runFork(connection.run)
    running.set(connection, fiber)
    fiber.addObserver(() => running.delete(connection))
    return connection
  }
  const find = (endpoint: string, keepMillis: number): AdminConnection => {
    if (isClosed) return open(endpoint)
    // A silent connection stays until it times out: if the port is full, no new one can take its place.
    const usable = kept.get(endpoint)?.filter(({ isUsable }) => isUsable) ?? []
    let connection = usable.find(({ isSilent }) => !isSilent)
    if (connection === undefined) usable.push(connection = open(endpoint))
    kept.set(endpoint, usable)
    connection.keep(keepMillis)
    return connection
  }
  const using = (choose: () => AdminConnection) =>
    Effect.acquireRelease(
      Effect.sync(() => {
        const connection = choose()
        connection.acquire()
        return connection
      }),
      (connection) => Effect.sync(() => connection.release())
    )

  yield* Effect.addFinalizer(() => {
    isClosed = true
    const idle = [...running].filter(([connection]) => connection.isIdle).map(([, fiber]) => fiber)
    for (const connection of [...running.keys()]) connection.retire()
    return Fiber.awaitAll(idle)
  })

  return {
    shared: (endpoint, keepMillis) => using(() => find(endpoint, keepMillis)),
    own: (endpoint) => using(() => open(endpoint)),
    keep: (endpoint, millis) => void (isClosed || find(endpoint, millis))
  }
})
