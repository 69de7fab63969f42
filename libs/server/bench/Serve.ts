/**
 * A client port over a map instead of a cluster. It measures the cost of the port alone, with
 * `libs/client/bench/Throughput.ts` as the client.
 * `node libs/server/bench/Serve.ts [host:port]` prints operations, groups and its CPU time per operation for each
 * second with traffic.
 */
import { Kv } from "@dkv/kv"
import { Effect, Layer } from "effect"
import { BatchGateway, ClientPort, Gateways } from "../src/index.ts"

let operations = 0
let groups = 0
let revision = 0
const map = new Map<string, Kv.KeyValue>()
const textOf = (key: Uint8Array) => Buffer.from(key.buffer, key.byteOffset, key.byteLength).toString("latin1")

const kv = Kv.Kv.of({
  write: (ops) =>
    Effect.sync(() => {
      operations += ops.length
      groups++
      return ops.map((op): Kv.WriteResult => {
        revision++
        if (op._tag === "Put") {
          map.set(textOf(op.key), {
            key: op.key.slice(),
            value: op.value.slice(),
            createRevision: revision,
            modRevision: revision,
            version: 1,
            lease: 0
          })
        }
        return { _tag: "Put", revision }
      })
    }),
  read: (ops) =>
    Effect.sync(() => {
      operations += ops.length
      groups++
      return ops.map(({ key }): Kv.RangeResult => {
        const found = map.get(textOf(key))
        return { _tag: "Range", revision, kvs: found === undefined ? [] : [found], more: false }
      })
    })
})

const port = Effect.gen(function*() {
  const { addresses } = yield* ClientPort.ClientPort
  console.log(`listening on ${addresses.map(({ host, port }) => `${host}:${port}`).join(", ")}`)
  let cpu = process.cpuUsage()
  while (true) {
    yield* Effect.sleep("1 second")
    const used = process.cpuUsage(cpu)
    cpu = process.cpuUsage()
    if (operations === 0) continue
    const micros = ((used.user + used.system) / operations).toFixed(2)
    console.log(`${operations} operations, ${(operations / groups).toFixed(1)} in a group, ${micros} us of CPU each`)
    operations = groups = 0
  }
})

const layer = ClientPort.layer({ address: process.argv[2] ?? "127.0.0.1:3900" }).pipe(
  Layer.provide(BatchGateway.layer),
  Layer.provide(Gateways.Gateways.layer),
  Layer.provide(Layer.succeed(Kv.Kv, kv))
)
await Effect.runPromise(Effect.provide(port, layer))
