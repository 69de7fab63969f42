/** The load for the etcd API (etcd `rpc.proto`). dkv and etcd get the same bytes from the same client. */
import { keys, objectBytes } from "../Limits.ts"
import type { Driver } from "./Driver.ts"
import { field, fieldsOf, number, numberOf } from "./EtcdCalls.ts"
import * as GrpcDriver from "./GrpcDriver.ts"
import { keyOf, secondPrefix, value } from "./Workload.ts"

/**
 * `txn`: if the key exists, put it and a second key. `update` is the write of Kubernetes: if the key has the last known revision, put it,
 * else get it.
 */
export type Operation = "put" | "get" | "txn" | "update"

const service = "/etcdserverpb.KV"
const put = (key: Uint8Array, content: Uint8Array = value): Buffer => Buffer.concat([field(1, key), field(2, content)])
const thenPut = (key: Uint8Array, content?: Uint8Array): Buffer => field(2, field(2, put(key, content)))
const hasSucceeded = (answer: Uint8Array): boolean => numberOf(answer, 2) === 1

const transaction = (key: Uint8Array): Buffer => {
  const exists = Buffer.concat([number(1, 1), field(3, key), number(4, 0)])
  return Buffer.concat([field(1, exists), thenPut(key), thenPut(Buffer.concat([secondPrefix, key]))])
}

export const kindsOf = (): Readonly<Record<Operation, GrpcDriver.Kind>> => {
  const { prepared } = GrpcDriver
  const [object, revisions] = [Buffer.alloc(objectBytes, value), new Float64Array(keys)]
  const update = (key: number): Uint8Array => {
    const name = Buffer.concat([Buffer.from("u"), keyOf(key)])
    const isUnchanged = Buffer.concat([number(2, 2), field(3, name), number(6, revisions[key]!)])
    return Buffer.concat([field(1, isUnchanged), thenPut(name, object), field(3, field(1, field(1, name)))])
  }
  const updated = (key: number, answer: Uint8Array): boolean => {
    revisions[key] = numberOf(fieldsOf(answer)[0]![1], 3)
    return hasSucceeded(answer)
  }
  return {
    put: { path: `${service}/Put`, request: prepared(put), answered: (_, answer) => answer.length > 0 },
    get: {
      path: `${service}/Range`,
      request: prepared((key) => field(1, key)),
      answered: (_, answer) => answer.length > value.length
    },
    txn: { path: `${service}/Txn`, request: prepared(transaction), answered: (_, answer) => hasSucceeded(answer) },
    update: { path: `${service}/Txn`, request: update, answered: updated, isExclusive: true }
  }
}

export const make = (endpoints: ReadonlyArray<string>): Driver<Operation> => {
  const kinds = kindsOf()
  return GrpcDriver.make(endpoints, (operation: Operation) => kinds[operation])
}
