/**
 * Sends puts through the gRPC client of `@dkv/http2`. `Set` of dkv.v1 and `Put` of etcd have the same fields, so both
 * get the same bytes from the same client.
 */
import { GrpcClient } from "@dkv/http2"
import { Address } from "@dkv/protocol"
import { PairCodec } from "@dkv/protocol/grpc"
import { Effect } from "effect"
import { performance } from "node:perf_hooks"
import { keys } from "../Limits.ts"
import { type Driver, DriverError } from "./Driver.ts"
import { keyOf, value } from "./Workload.ts"

export const make = (endpoints: ReadonlyArray<string>, path: string): Driver => {
  const text = value.map((byte) => byte & 0x7f)
  const requests = Array.from({ length: keys }, (_, number) => PairCodec.encode(keyOf(number), text))
  return {
    run: Effect.fnUntraced(function*({ callers, connections, meter }) {
      const puts = yield* Effect.forEach(
        Array.from({ length: connections }, () => endpoints).flat(),
        (endpoint) => Effect.map(GrpcClient.make(Address.parse(endpoint)!), (client) => client.prepare(path))
      )
      yield* Effect.callback<void, DriverError>((resume) => {
        const next = (put: GrpcClient.Prepared): void => {
          if (!meter.start()) return meter.outstanding === 0 ? resume(Effect.void) : undefined
          const startedAt = performance.now()
          put(requests[meter.sequence % keys]!, (result) => {
            if (!(result instanceof Uint8Array)) {
              return resume(Effect.fail(new DriverError({ message: result.message })))
            }
            meter.finish(startedAt, performance.now())
            next(put)
          })
        }
        for (let caller = 0; caller < callers; caller++) next(puts[caller % puts.length]!)
      })
    })
  }
}
