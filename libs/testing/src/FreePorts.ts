/**
 * Ports on loopback for servers that tests start. A member does not occupy its port before it starts or while it
 * restarts, so a port that is merely free could go to two tests. Therefore a process reserves whole blocks, by
 * listening on the first port of each until it ends. All ports are below the range of outgoing connections.
 */
import { Effect, Random } from "effect"
import * as Net from "node:net"

const firstPort = 10_000
const blockCount = 220

/** The most ports that one call returns. */
export const countMax = 99

const blockSize = countMax + 1

/** What is left of the block that this process reserved last. */
let left = { next: 0, end: 0 }

/** Returns free ports with consecutive numbers. No other call gets them while this process runs, in any process. */
export const take: (count: number) => Effect.Effect<ReadonlyArray<number>> = Effect.fnUntraced(function*(count) {
  if (count > countMax) return yield* Effect.die(new RangeError(`take at most ${countMax} ports at once, not ${count}`))
  while (true) {
    if (left.next + count > left.end) left = yield* reserve
    const ports = Array.from({ length: count }, () => left.next++)
    if ((yield* Effect.forEach(ports, isFree)).every(Boolean)) return ports
  }
})

export const one: Effect.Effect<number> = Effect.map(take(1), ([port]) => port!)

const reserve: Effect.Effect<typeof left> = Effect.gen(function*() {
  const offset = yield* Random.nextIntBetween(0, blockCount)
  for (let at = 0; at < blockCount; at++) {
    const first = firstPort + (offset + at) % blockCount * blockSize
    if ((yield* listen(first)) !== undefined) return { next: first + 1, end: first + blockSize }
  }
  return yield* Effect.die(
    new Error(`no port is left: all ${blockCount} blocks from 127.0.0.1:${firstPort} on are reserved by running tests`)
  )
})

/** Returns undefined if the port cannot be opened. The server does not keep the process alive. */
const listen = (port: number): Effect.Effect<Net.Server | undefined> =>
  Effect.callback((resume) => {
    const server = Net.createServer((socket) => socket.destroy())
    server.once("error", () => resume(Effect.undefined))
    server.listen(port, "127.0.0.1", () => resume(Effect.succeed(server.unref())))
  })

const isFree = (port: number): Effect.Effect<boolean> =>
  Effect.flatMap(listen(port), (server) =>
    server === undefined
      ? Effect.succeed(false)
      : Effect.callback((resume) => void server.close(() => resume(Effect.succeed(true)))))
