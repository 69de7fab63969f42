/** Sends calls of the etcd API through the gRPC client of `@dkv/http2`. dkv and etcd get the same bytes from the same client. */
import { GrpcClient } from "@dkv/http2"
import { Address } from "@dkv/protocol"
import { Effect } from "effect"
import { performance } from "node:perf_hooks"
import { keys, objectBytes } from "../Limits.ts"
import { type Driver, DriverError } from "./Driver.ts"
import { field, fieldsOf, number, numberOf } from "./EtcdCalls.ts"
import { keyOf, value } from "./Workload.ts"

/** `update` is the write of Kubernetes: if the key has the last known revision, put it, else get it. */
export type Operation = "put" | "get" | "update"

interface Kind {
  readonly path: string
  readonly request: (key: number) => Uint8Array
  /** Returns whether the answer is the expected one. */
  readonly answered: (key: number, answer: Uint8Array) => boolean
}

const revisionOf = (answer: Uint8Array): number => numberOf(fieldsOf(answer)[0]![1], 3)

const kindsOf = (): Readonly<Record<Operation, Kind>> => {
  const gets = Array.from({ length: keys }, (_, key) => field(1, keyOf(key)))
  const puts = gets.map((key) => Buffer.concat([key, field(2, value)]))
  const object = field(2, Buffer.alloc(objectBytes, value))
  const revisions = new Float64Array(keys)
  const update = (key: number): Uint8Array => {
    const name = Buffer.concat([Buffer.from("u"), keyOf(key)])
    const isUnchanged = Buffer.concat([number(2, 2), field(3, name), number(6, revisions[key]!)])
    const put = field(2, Buffer.concat([field(1, name), object]))
    return Buffer.concat([field(1, isUnchanged), field(2, put), field(3, field(1, field(1, name)))])
  }
  const updated = (key: number, answer: Uint8Array): boolean => {
    revisions[key] = revisionOf(answer)
    return numberOf(answer, 2) === 1
  }
  return {
    put: { path: "Put", request: (key) => puts[key]!, answered: (_, answer) => answer.length > 0 },
    get: { path: "Range", request: (key) => gets[key]!, answered: (_, answer) => answer.length > value.length },
    update: { path: "Txn", request: update, answered: updated }
  }
}

/** The callers are spread over the endpoints. Each has keys of its own. */
export const make = (endpoints: ReadonlyArray<string>): Driver<Operation> => {
  const kinds = kindsOf()
  return {
    run: Effect.fnUntraced(function*({ callers, meter, operation }) {
      const { answered, path, request } = kinds[operation]
      const calls = yield* Effect.forEach(
        endpoints,
        (endpoint) =>
          Effect.map(GrpcClient.make(Address.parse(endpoint)!), (client) => client.prepare(`/etcdserverpb.KV/${path}`))
      )
      yield* Effect.callback<void, DriverError>((resume) => {
        const fail = (message: string): void => resume(Effect.fail(new DriverError({ message })))
        const next = (caller: number, key: number): void => {
          if (!meter.start()) return meter.outstanding === 0 ? resume(Effect.void) : undefined
          const startedAt = performance.now()
          calls[caller % calls.length]!(request(key), (result) => {
            if (!(result instanceof Uint8Array)) return fail(result.message)
            if (!answered(key, result)) return fail(`a call of ${path} did not find its key as it was written`)
            meter.finish(startedAt, performance.now())
            next(caller, key + callers < keys ? key + callers : caller)
          })
        }
        for (let caller = 0; caller < callers; caller++) next(caller, caller)
      })
    })
  }
}
