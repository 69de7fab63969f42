/**
 * Calls per second of one client by number of concurrent callers, and the CPU time per call in the client's process.
 * Run `node libs/server/bench/Serve.ts` in one shell, then `node libs/client/bench/Throughput.ts [host:port]
 * [seconds]` in another.
 *
 * Measured with values of 256 B on one connection, both processes on two shared cores:
 *
 *     callers   puts/s  CPU per put   gets/s  CPU per get
 *           1    9 400        52 µs    9 400        51 µs
 *         100  250 000       2.3 µs  311 000       1.9 µs
 *       1 000  328 000       1.5 µs  429 000       1.7 µs
 */
import { Effect } from "effect"
import { Client, type ClientError } from "../src/index.ts"

const endpoint = process.argv[2] ?? "127.0.0.1:3900"
const seconds = Number(process.argv[3] ?? 3)
const value = new Uint8Array(256).fill(120)
const keys = Array.from({ length: 10_000 }, (_, i) => String(i).padStart(16, "0"))

const measure = Effect.fnUntraced(function*(kind: "put" | "get", callers: number, seconds: number) {
  const client = yield* Client.Client
  let calls = 0
  const started = performance.now()
  const end = started + seconds * 1000
  const cpu = process.cpuUsage()
  const caller = Effect.whileLoop({
    while: () => performance.now() < end,
    body: (): Effect.Effect<unknown, ClientError> => {
      const key = keys[calls++ % keys.length]!
      return kind === "put" ? client.put(key, value) : client.get(key)
    },
    step: () => {}
  })
  yield* Effect.all(Array.from({ length: callers }, () => caller), { concurrency: "unbounded", discard: true })
  const elapsed = (performance.now() - started) / 1000
  const used = process.cpuUsage(cpu)
  const micros = ((used.user + used.system) / calls).toFixed(2)
  return `${kind} ${String(callers).padStart(5)} callers ${
    String(Math.round(calls / elapsed)).padStart(8)
  }/s  ${micros} us of CPU each`
})

const program = Effect.gen(function*() {
  yield* measure("put", 1000, 1)
  for (const kind of ["put", "get"] as const) {
    for (const callers of [1, 100, 1000]) console.log(yield* measure(kind, callers, seconds))
  }
})
await Effect.runPromise(Effect.provide(program, Client.layer({ endpoints: [endpoint], exactlyOnce: false })))
