/**
 * The network between clients and members of a simulation, as Effect sockets. It implements `Loopback`, which client
 * and client port share within a process, with connections between machines. Links can be cut in one or both
 * directions, delayed and reset. Machines can be killed or vanish.
 */
import { Loopback } from "@dkv/protocol"
import { Effect, Latch, Layer } from "effect"
import type { Scope } from "effect"
import type { NonEmptyReadonlyArray } from "effect/Array"
import { Socket } from "effect/socket"
import { Connection } from "./SimConnection.ts"
import type { End, Links } from "./SimConnection.ts"
import type { Machine, World } from "./World.ts"

export interface SocketOptions {
  /** One-way delay. */
  readonly delayMinMillis: number
  readonly delayMeanMillis: number
  /** The longest piece that arrives at once. */
  readonly segmentBytesMax: number
  /** A writer waits while more bytes than this are in flight or unread. */
  readonly windowBytes: number
}

/** The machine at an address. After a restart, the next machine takes its place. */
interface Place {
  readonly machine: Machine
  listener: ((end: End) => void) | undefined
}

export class SimSockets {
  private readonly options: SocketOptions
  private readonly links: Links
  private readonly places = new Map<string, Place>()
  private readonly connections = new Set<Connection>()
  private readonly cuts = new Set<string>()
  private readonly refusing = new Set<string>()
  private readonly clogs = new Map<string, number>()

  constructor(world: World, options: SocketOptions) {
    this.options = options
    this.links = {
      world,
      prng: world.prng.fork(),
      segmentBytesMax: options.segmentBytesMax,
      windowBytes: options.windowBytes,
      delayMillis: (from, to) => this.delayMillis(from, to),
      isStalled: (from, to) => this.cuts.has(directionOf(from, to)) || !this.places.has(to)
    }
  }

  /** Puts a machine at the address `place`, for one boot. Its `Loopback` serves at this address. */
  layer(place: string, machine: Machine): Layer.Layer<Loopback.Loopback> {
    const here: Place = { machine, listener: undefined }
    this.places.set(place, here)
    this.resume((connection) => connection.touches(place))
    return Layer.succeed(Loopback.Loopback, {
      connect: (address) => dialled(() => this.dial(place, address, machine)),
      serve: (_, handler) => serve(here, handler)
    })
  }

  /** The process has ended. Its kernel closes its connections and refuses new ones. */
  kill(place: string): void {
    const here = this.places.get(place)
    if (here !== undefined) here.listener = undefined
    for (const end of this.endsAt(place)) end.close()
  }

  /** The machine has ended without a message. Another one may start in its place later. */
  vanish(place: string): void {
    this.places.delete(place)
    for (const end of this.endsAt(place)) end.vanish()
  }

  /** A firewall resets the connections to this place, and refuses new ones until the returned function is called. */
  refuse(place: string): () => void {
    this.refusing.add(place)
    for (const connection of this.open()) if (connection.far.place === place) connection.break()
    return () => void this.refusing.delete(place)
  }

  /** Returns false if it was cut already. */
  cut(from: string, to: string): boolean {
    const wasWhole = !this.cuts.has(directionOf(from, to))
    this.cuts.add(directionOf(from, to))
    return wasWhole
  }

  heal(from: string, to: string): void {
    if (this.cuts.delete(directionOf(from, to))) this.resume((connection) => connection.joins(from, to))
  }

  healAll(): void {
    this.cuts.clear()
    this.clogs.clear()
    this.resume(() => true)
  }

  /** Holds back all data in this direction for a while. */
  clog(from: string, to: string, millis: number): void {
    this.clogs.set(directionOf(from, to), this.links.world.now + millis)
  }

  /** Breaks all connections between the two. Returns false if there is none. */
  reset(one: string, other: string): boolean {
    let isBroken = false
    for (const connection of this.open()) {
      if (!connection.joins(one, other)) continue
      connection.break()
      isBroken = true
    }
    return isBroken
  }

  private dial(from: string, to: string, machine: Machine): End {
    const connection = new Connection(this.links, from, to, machine)
    const { far, near } = connection
    this.connections.add(connection)
    connection.dial(() => {
      const { listener, machine } = this.places.get(to)!
      if (listener === undefined || this.refusing.has(to)) return far.refuse()
      far.accept(machine)
      this.links.world.schedule(() => listener(far), machine)
    })
    return near
  }

  private resume(concerns: (connection: Connection) => boolean): void {
    for (const connection of this.open()) if (concerns(connection)) connection.resume()
  }

  private *endsAt(place: string): Iterable<End> {
    for (const { far, near } of this.open()) {
      if (near.place === place && !near.isGone) yield near
      if (far.place === place && !far.isGone) yield far
    }
  }

  private *open(): Iterable<Connection> {
    for (const connection of this.connections) {
      if (connection.isOver) this.connections.delete(connection)
      else yield connection
    }
  }

  private delayMillis(from: string, to: string): number {
    const { delayMeanMillis, delayMinMillis } = this.options
    const { prng, world } = this.links
    const cloggedMillis = Math.max(0, (this.clogs.get(directionOf(from, to)) ?? 0) - world.now)
    return cloggedMillis + delayMinMillis + prng.exponential(delayMeanMillis - delayMinMillis)
  }
}

const directionOf = (from: string, to: string): string => `${from}>${to}`

const serve = Effect.fnUntraced(function*(
  here: Place,
  handler: Loopback.Handler
): Effect.fn.Return<void, never, Scope.Scope> {
  const scope = yield* Effect.scope
  const context = yield* Effect.context<never>()
  here.listener = (end) => {
    // The port may have closed while the connection waited for the machine.
    if (here.listener === undefined) return end.close()
    Effect.runForkWith(context)(Effect.forkIn(Effect.scoped(handler(accepted(end))), scope, { startImmediately: true }))
  }
  yield* Effect.addFinalizer(() =>
    Effect.sync(() => {
      here.listener = undefined
    })
  )
})

const writerOf = (end: End): Socket.Writer => ({
  write: (chunk) => Socket.isCloseEvent(chunk) ? Effect.sync(() => end.close()) : end.write([chunk]),
  writeAll: (chunks) => end.write(chunks)
})

const readerOf = (end: End): Socket.Reader => ({ pull: end.pull, upgrade: Socket.SocketUpgradeError.unsupported })

/** The socket of the side that accepts. */
const accepted = (end: End): Socket.Socket =>
  Socket.make({
    reader: Effect.acquireRelease(Effect.succeed(readerOf(end)), () => Effect.sync(() => end.close())),
    writer: Effect.acquireRelease(Effect.succeed(writerOf(end)), () => Effect.sync(() => end.finishWriting()))
  })

/** The socket of the side that dials. It dials when the reader is acquired. Writers wait until it is connected. */
const dialled = (dial: () => End): Socket.Socket => {
  let current: End | undefined
  const opened = Latch.makeUnsafe(false)
  const reader = Effect.gen(function*() {
    const end = yield* Effect.acquireRelease(Effect.sync(dial), (end) =>
      Effect.sync(() => {
        current = undefined
        opened.closeUnsafe()
        end.close()
      }))
    yield* end.connected
    current = end
    opened.openUnsafe()
    return readerOf(end)
  })
  const whenOpen = (write: (writer: Socket.Writer) => Effect.Effect<void, Socket.SocketError>) => {
    const attempt: Effect.Effect<void, Socket.SocketError> = Effect.suspend(() =>
      current === undefined ? Effect.andThen(opened.await, attempt) : write(writerOf(current))
    )
    return attempt
  }
  return Socket.make({
    reader,
    writer: Effect.succeed({
      write: (chunk) => whenOpen((writer) => writer.write(chunk)),
      writeAll: (chunks: NonEmptyReadonlyArray<Uint8Array | string>) => whenOpen((writer) => writer.writeAll(chunks))
    })
  })
}
