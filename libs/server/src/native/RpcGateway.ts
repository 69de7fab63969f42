/**
 * The gateway for admin calls: the hello, then Effect RPC in schema binary, served by `RpcHandlers`. It closes
 * connections that make no progress.
 */
import { Admin, RpcWire } from "@dkv/protocol"
import { Effect, Layer, Queue } from "effect"
import { RpcSerialization, RpcServer } from "effect/rpc"
import * as Caller from "../auth/Caller.ts"
import * as Backend from "../backend/Backend.ts"
import type * as Parts from "../backend/parts/Parts.ts"
import { Gateways } from "../Gateways.ts"
import type { Connection } from "../Gateways.ts"
import { answering } from "./HalfClose.ts"
import * as Handshake from "./Handshake.ts"
import * as Limits from "../Limits.ts"
import { RpcCallers } from "./RpcCallers.ts"
import { RpcConnection } from "./RpcConnection.ts"
import * as RpcHandlers from "./RpcHandlers.ts"

/** Passes connections of the client port with admin calls to the server of Effect RPC. */
const layerProtocol: Layer.Layer<
  RpcServer.Protocol,
  never,
  Gateways | RpcSerialization.RpcSerialization | RpcCallers
> = Layer
  .effect(
    RpcServer.Protocol,
    Effect.gen(function*() {
      const gateways = yield* Gateways
      const serialization = yield* RpcSerialization.RpcSerialization
      const disconnects = yield* Queue.unbounded<number>()
      const connections = new Map<number, RpcConnection>()
      const callers = yield* RpcCallers
      let lastId = 0
      return yield* RpcServer.Protocol.make((take) => {
        const serve = Effect.fnUntraced(function*(connection: Connection) {
          const { pull, writer } = yield* Handshake.accept(connection, "rpc")
          const id = ++lastId
          const calls = new RpcConnection(serialization.makeUnsafe())
          connections.set(id, calls)
          callers.set(id, Caller.on(connection))
          yield* Effect.addFinalizer(() => {
            connections.delete(id)
            callers.delete(id)
            return Queue.offer(disconnects, id)
          })
          const stalled = Effect.sleep(Limits.stallCheckMillis).pipe(
            Effect.repeat({ until: () => calls.isStalled() })
          )
          yield* Effect.raceAllFirst([
            calls.run(answering(connection, pull, calls.answered), writer, (message) => take(id, message)),
            stalled,
            connection.closing
          ])
        })
        const register = gateways.register(
          "rpc",
          (connection) =>
            Effect.catchCause(
              serve(connection),
              (cause) => Effect.logDebug(`rpc connection from ${connection.remote} ended`, cause)
            )
        )
        return Effect.as(register, {
          disconnects,
          send: (id: number, message: Parameters<RpcConnection["send"]>[0]) =>
            Effect.sync(() => connections.get(id)?.send(message)),
          end: () => Effect.void,
          clientIds: Effect.sync(() => new Set(connections.keys())),
          initialMessage: Effect.succeedNone,
          supportsAck: true,
          supportsTransferables: false,
          supportsSpanPropagation: true,
          supportsNotifications: false,
          codecFor: serialization.codecFor
        })
      })
    })
  )

/** Serves `Admin.group` from `Backend`. */
export const layer: Layer.Layer<never, never, Parts.ForMembers> = RpcServer.layer(
  Admin.group,
  // By default, a defect in one call would end all calls of its connection.
  { disableTracing: true, disableFatalDefects: true, concurrency: Limits.rpcConcurrency }
).pipe(
  Layer.provide(Layer.provide(RpcHandlers.layer, Backend.layerOfGateway)),
  Layer.provide(layerProtocol),
  Layer.provide(RpcWire.layerSerialization),
  Layer.provide(Layer.sync(RpcCallers, () => new Map()))
)
