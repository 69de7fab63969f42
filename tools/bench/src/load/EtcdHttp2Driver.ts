/**
 * Sends the load to etcd through Node's HTTP/2 client, with prepared messages and without promises or decoding. This is
 * the minimum cost of an etcd call for a Node program.
 */
import { Effect } from "effect"
import * as Http2 from "node:http2"
import { performance } from "node:perf_hooks"
import { keys } from "../Limits.ts"
import type { Driver } from "./Driver.ts"
import { DriverError } from "./Driver.ts"
import { kindsOf } from "./EtcdApiDriver.ts"

const windowBytes = 16 * 1024 * 1024

/** Makes a driver for the members with the client ports `endpoints` (`host:port`). Each run opens new connections. */
export const make = (endpoints: ReadonlyArray<string>, kinds = kindsOf()): Driver => ({
  run: ({ callers, connections, meter, operation }) =>
    Effect.callback<void, DriverError>((resume) => {
      const { answered, path, request } = kinds[operation]
      const headers = {
        ":method": "POST",
        ":path": path,
        "content-type": "application/grpc",
        te: "trailers"
      }
      let idle = 0
      let done = false
      const sessions = Array.from(
        { length: Math.min(callers, endpoints.length * connections) },
        (_, index) => {
          const session = Http2.connect(`http://${endpoints[index % endpoints.length]}`, {
            settings: { initialWindowSize: 1024 * 1024, enablePush: false }
          })
          session.on("error", (cause) => fail(cause.message, cause))
          session.on("connect", () => session.setLocalWindowSize(windowBytes))
          return session
        }
      )
      const close = (): void => {
        done = true
        for (const session of sessions) session.destroy()
      }
      const finish = (exit: Effect.Effect<void, DriverError>): void => {
        if (done) return
        close()
        resume(exit)
      }
      const fail = (message: string, cause?: unknown): void => finish(Effect.fail(new DriverError({ message, cause })))

      const next = (slot: number): void => {
        if (!meter.start()) {
          idle += 1
          if (idle === callers) finish(Effect.void)
          return
        }
        const startedMillis = performance.now()
        const key = meter.sequence % keys
        const bytes = Buffer.concat([Buffer.alloc(5), request(key)])
        bytes.writeUInt32BE(bytes.length - 5, 1)
        const stream = sessions[slot % sessions.length]!.request(headers)
        const chunks: Array<Buffer> = []
        stream.on("data", (chunk: Buffer) => chunks.push(chunk))
        stream.on("end", () => {
          if (!answered(key, Buffer.concat(chunks).subarray(5))) return fail("etcd answered a call with an error")
          meter.finish(startedMillis, performance.now())
          next(slot)
        })
        stream.on("error", (cause) => fail(cause.message, cause))
        stream.end(bytes)
      }
      for (let slot = 0; slot < callers; slot++) next(slot)
      return Effect.sync(close)
    })
})
