/** The calls of a program that lists keys page by page, for dkv and for etcd. */
import type { Client } from "@dkv/client"
import { Effect } from "effect"
import { pageMillis } from "../Limits.ts"
import { DriverError } from "./Driver.ts"
import { type EtcdCalls, field, fieldsOf, number, numberOf } from "./EtcdCalls.ts"
import { value } from "./Workload.ts"

export interface PageRequest {
  readonly from: string
  readonly to: string
  readonly limit: number
  /** etcd always counts. */
  readonly count: boolean
  /** Undefined: the present revision. */
  readonly revision: number | undefined
}

export interface Page {
  readonly keys: number
  readonly count: number | undefined
  readonly revision: number
}

export interface Lists {
  readonly put: (key: string) => Effect.Effect<unknown, DriverError>
  readonly page: (request: PageRequest) => Effect.Effect<Page, DriverError>
}

const failed = (cause: { readonly message: string }): DriverError => new DriverError({ message: cause.message, cause })

export const ofDkv = (client: Client.Client["Service"]): Lists => ({
  put: (key) => Effect.mapError(client.put(key, value, { timeout: pageMillis }), failed),
  page: (request) =>
    Effect.mapBoth(client.page({ ...request, timeout: pageMillis }), {
      onFailure: failed,
      onSuccess: ({ count, kvs, revision }) => ({ keys: kvs.length, count, revision })
    })
})

/** The numbers of the fields are those of `PutRequest`, `RangeRequest` and `RangeResponse` in etcd's `rpc.proto`. */
export const ofEtcd = (etcd: EtcdCalls): Lists => {
  const call = (name: string, fields: ReadonlyArray<Uint8Array>) =>
    Effect.timeoutOrElse(etcd.call(`/etcdserverpb.KV/${name}`, Buffer.concat(fields)), {
      duration: pageMillis,
      orElse: () => Effect.fail(new DriverError({ message: `etcd has not answered ${name} within ${pageMillis} ms` }))
    })
  return {
    put: (key) => call("Put", [field(1, Buffer.from(key)), field(2, value)]),
    page: ({ from, limit, revision, to }) =>
      Effect.map(
        call("Range", [
          field(1, Buffer.from(from)),
          field(2, Buffer.from(to)),
          number(3, limit),
          ...revision === undefined ? [] : [number(4, revision)]
        ]),
        (answer) => {
          const fields = fieldsOf(answer)
          const [, header] = fields.find(([position]) => position === 1)!
          const keys = fields.filter(([position]) => position === 2).length
          return { keys, count: numberOf(answer, 4), revision: numberOf(header, 3) }
        }
      )
  }
}
