/**
 * The encoding of admin calls on an `rpc` connection, after the hello: Effect RPC in schema binary. Bytes that are not
 * a valid call close the connection. Otherwise the server would answer garbage with one error after the other.
 */
import { Layer } from "effect"
import { RpcSerialization } from "effect/rpc"
import * as Limits from "../Limits.ts"

/** The serialization that both ends of an `rpc` connection use. */
export const layerSerialization: Layer.Layer<RpcSerialization.RpcSerialization> = Layer.effect(
  RpcSerialization.RpcSerialization,
  RpcSerialization.RpcSerialization.useSync((inner) =>
    RpcSerialization.RpcSerialization.of({
      ...inner,
      makeUnsafe: () => {
        const parser = inner.makeUnsafe()
        return {
          encode: parser.encode,
          decode: (data) => {
            try {
              return parser.decode(data)
            } catch {
              // Effect closes the connection only for this error.
              throw new RpcSerialization.MaxBufferSizeExceeded({ maxBufferSize: Limits.rpcFrameBytesMax })
            }
          }
        }
      }
    })
  )
).pipe(Layer.provide(RpcSerialization.layerSchemaBinary({ maxFrameSize: Limits.rpcFrameBytesMax })))
