/**
 * Keeps a port open while its gateways are replaced, as they are when a member starts. A connection that has no gateway
 * yet waits for one, for at most `Limits.handshakeMillis`.
 */
import { Deferred, Effect, Fiber, Layer, Option } from "effect"
import type { Scope } from "effect"
import { Gateways, type Handler } from "../Gateways.ts"
import * as Limits from "../Limits.ts"
import type { Protocol } from "../Sniff.ts"
import { inTime } from "./ConnectionSetup.ts"
import { drainingRuntime } from "./Draining.ts"

export interface GatewaySwitch {
  /** For the port. A gateway that is registered here comes first. */
  readonly gateways: Gateways["Service"]
  /** Passes connections to `Gateways` until the scope closes. Then these connections finish, as at a port that closes. */
  readonly serve: Effect.Effect<void, never, Gateways | Scope.Scope>
}

export const make: Effect.Effect<GatewaySwitch> = Effect.gen(function*() {
  const own = yield* Effect.provide(Gateways, Layer.fresh(Gateways.layer))
  let present: Gateways["Service"] | undefined
  let switched = Deferred.makeUnsafe<void>()

  const find = (protocol: Protocol) => own.find(protocol) ?? present?.find(protocol)

  const held = (protocol: Protocol): Handler =>
    Effect.fnUntraced(function*(connection) {
      const next = Effect.whileLoop({
        while: () => find(protocol) === undefined,
        body: () => Deferred.await(switched),
        step: () => {}
      })
      yield* inTime(next, Limits.handshakeMillis, connection.closing)
      // A gateway would wait for the end of a socket that has ended already.
      if (Option.exists(connection.raw, (raw) => raw.destroyed)) return
      yield* find(protocol)?.(connection) ?? Effect.void
    })

  return {
    gateways: {
      ...own,
      find,
      // TLS arrives here only at a port without certificates.
      hold: (protocol) => protocol === "tls" ? undefined : held(protocol),
      logins: () => own.logins?.() ?? present?.logins?.()
    },
    serve: Effect.gen(function*() {
      const gateways = yield* draining
      yield* Effect.addFinalizer(() => Effect.sync(() => present = undefined))
      present = gateways
      const waiting = switched
      switched = Deferred.makeUnsafe()
      yield* Deferred.succeed(waiting, undefined)
    })
  }
})

/** `Gateways`, with connections that end with the scope. */
const draining: Effect.Effect<Gateways["Service"], never, Gateways | Scope.Scope> = Effect.gen(function*() {
  const gateways = yield* Gateways
  const replaced = yield* Deferred.make<void>()
  const run = yield* drainingRuntime(replaced)
  const drained = (handler: Handler): Handler => (connection) => {
    const closing = Effect.raceFirst(connection.closing, Deferred.await(replaced))
    const start = Effect.sync(() => run(Effect.scoped(handler({ ...connection, closing }))))
    return Effect.acquireUseRelease(start, Fiber.join, Fiber.interrupt)
  }
  return {
    ...gateways,
    find: (protocol) => {
      const handler = gateways.find(protocol)
      return handler && drained(handler)
    }
  }
})
