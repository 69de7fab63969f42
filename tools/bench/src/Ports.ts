/** Finds free TCP ports on the loopback address, and waits until a port accepts connections. Uses `node:net`. */
import * as FreePorts from "@dkv/testing/FreePorts"
import { Effect, Schedule } from "effect"
import * as Net from "node:net"
import { BenchError } from "./BenchError.ts"
import { startMillis } from "./Limits.ts"

/** Returns `127.0.0.1:PORT` for `count` free ports. */
export const freeAddresses = (count: number): Effect.Effect<ReadonlyArray<string>> =>
  Effect.map(FreePorts.take(count), (ports) => ports.map((port) => `127.0.0.1:${port}`))

/** The port of `host:port`. */
export const portOf = (address: string): string => address.slice(address.lastIndexOf(":") + 1)

const connectOnce = (address: string): Effect.Effect<void, BenchError> =>
  Effect.callback((resume) => {
    const socket = Net.connect(Number(portOf(address)), "127.0.0.1")
    socket.on("connect", () => {
      socket.destroy()
      resume(Effect.void)
    })
    socket.on("error", (cause) => {
      socket.destroy()
      resume(Effect.fail(new BenchError({ message: `${address} does not answer`, cause })))
    })
    return Effect.sync(() => socket.destroy())
  })

/** Waits until a program accepts connections at `address`. */
export const listening = (address: string): Effect.Effect<void, BenchError> =>
  connectOnce(address).pipe(
    Effect.retry(Schedule.spaced("20 millis").pipe(Schedule.upTo({ duration: startMillis })))
  )
