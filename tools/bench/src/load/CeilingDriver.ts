/**
 * Sends the load to the ceiling: puts on one connection to the leader. A caller is only a number. All answers of one read are processed
 * together, and the next calls are sent with one write.
 */
import { Address } from "@dkv/protocol"
import { Effect } from "effect"
import * as Net from "node:net"
import { performance } from "node:perf_hooks"
import * as Frames from "../ceiling/Frames.ts"
import { keyBytes } from "../Limits.ts"
import { type Driver, DriverError } from "./Driver.ts"
import { keyOffset, keyTable, value } from "./Workload.ts"

/** Makes a driver for the leader at `endpoint` (`host:port`). */
export const make = (endpoint: string): Driver => ({
  run: Effect.fnUntraced(function*({ callers, meter, operation }) {
    if (operation === "get") return yield* new DriverError({ message: "the ceiling has no reads" })
    const socket = yield* Effect.acquireRelease(
      Effect.sync(() => new Net.Socket().setNoDelay()),
      (opened) => Effect.sync(() => opened.destroy())
    )
    yield* Effect.callback<void, DriverError>((resume) => {
      const startedMillis = new Float64Array(callers)
      const idle = Array.from({ length: callers }, (_, slot) => slot)
      const fail = (why: string): void => resume(new DriverError({ message: `${endpoint}: ${why}` }))
      const receive = Frames.answers((slot) => idle.push(slot), () => undefined)
      const send = (now: number): void => {
        const bytes = Buffer.allocUnsafe(idle.length * Frames.putBytes)
        let end = 0
        for (const slot of idle.splice(0)) {
          if (!meter.start()) break
          const offset = keyOffset(meter.sequence)
          startedMillis[slot] = now
          bytes.writeUInt32LE(Frames.putBytes - Frames.lengthBytes, end)
          bytes.writeUInt32LE(slot, end + 4)
          for (let index = 0; index < keyBytes; index++) bytes[end + 8 + index] = keyTable[offset + index]!
          bytes.set(value, end + 8 + keyBytes)
          end += Frames.putBytes
        }
        if (end > 0) socket.write(bytes.subarray(0, end))
        else if (meter.outstanding === 0) resume(Effect.void)
      }
      socket.on("data", (chunk) => {
        const now = performance.now()
        receive(chunk)
        for (const slot of idle) meter.finish(startedMillis[slot]!, now)
        send(now)
      })
      socket.on("error", ({ message }) => fail(message))
      socket.on("close", () => fail("the server closed the connection"))
      socket.connect(Address.parse(endpoint)!, () => send(performance.now()))
    })
  })
})
