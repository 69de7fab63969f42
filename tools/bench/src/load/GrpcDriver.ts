/** Sends unary calls through the gRPC client of `@dkv/http2`. It needs little CPU time, so the server has almost the whole machine. */
import { GrpcClient } from "@dkv/http2"
import { Address } from "@dkv/protocol"
import { PairCodec } from "@dkv/protocol/grpc"
import { Effect } from "effect"
import { performance } from "node:perf_hooks"
import { keys } from "../Limits.ts"
import { type Driver, DriverError } from "./Driver.ts"
import { keyOf, value } from "./Workload.ts"

/** The calls of one operation, by the numbers of their keys. */
export interface Kind {
  readonly path: string
  readonly request: (key: number) => Uint8Array
  /** Returns whether the answer is the expected one. */
  readonly answered: (key: number, answer: Uint8Array) => boolean
  /** Each caller has keys of its own. Otherwise all use the keys in turn. */
  readonly isExclusive?: boolean
}

/** The callers are spread over the endpoints. */
export const make = <Operation>(
  endpoints: ReadonlyArray<string>,
  kindOf: (operation: Operation) => Kind
): Driver<Operation> => ({
  run: Effect.fnUntraced(function*({ callers, connections, meter, operation }) {
    const { answered, isExclusive, path, request } = kindOf(operation)
    const calls = yield* Effect.forEach(
      Array.from({ length: connections }, () => endpoints).flat(),
      (endpoint) => Effect.map(GrpcClient.make(Address.parse(endpoint)!), (client) => client.prepare(path))
    )
    yield* Effect.callback<void, DriverError>((resume) => {
      const fail = (message: string): void => resume(Effect.fail(new DriverError({ message })))
      const next = (caller: number, own: number): void => {
        if (!meter.start()) return meter.outstanding === 0 ? resume(Effect.void) : undefined
        const [key, startedAt] = [isExclusive ? own : meter.sequence % keys, performance.now()]
        calls[caller % calls.length]!(request(key), (result) => {
          if (!(result instanceof Uint8Array)) return fail(result.message)
          if (!answered(key, result)) return fail(`a call of ${path} did not find its key as it was written`)
          meter.finish(startedAt, performance.now())
          next(caller, own + callers < keys ? own + callers : caller)
        })
      }
      for (let caller = 0; caller < callers; caller++) next(caller, caller)
    })
  })
})

/** Encodes the request for each key once. */
export const prepared = (encode: (key: Uint8Array) => Uint8Array): Kind["request"] => {
  const requests = Array.from({ length: keys }, (_, key) => encode(keyOf(key)))
  return (key) => requests[key]!
}

/** `Set` of dkv.v1 and `Put` of etcd have the same fields, so both get the same bytes. */
export const puts = (endpoints: ReadonlyArray<string>, path: string): Driver => {
  const text = value.map((byte) => byte & 0x7f)
  const request = prepared((key) => PairCodec.encode(key, text))
  return make(endpoints, () => ({ path, request, answered: () => true }))
}
