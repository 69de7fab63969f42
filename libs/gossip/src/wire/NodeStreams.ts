/** Connections over TCP. A socket is read only while a reader waits, so a sender cannot fill the memory. */
import { Address } from "@dkv/transport"
import { Effect, FiberSet, Random } from "effect"
import type { Scope } from "effect"
import * as Net from "node:net"
import { Inbox } from "./Inbox.ts"
import * as Limits from "./Limits.ts"
import * as Names from "./Names.ts"
import type { Connection, Listener, Port } from "./Network.ts"
import * as NodeHosts from "./NodeHosts.ts"
import { WireError } from "./Wire.ts"

export interface Streams {
  readonly dial: Port["dial"]
  readonly accept: (socket: Net.Socket) => void
}

export const make: (listener: Listener) => Effect.Effect<Streams, never, Scope.Scope> = Effect.fnUntraced(
  function*(listener) {
    const run = yield* FiberSet.makeRuntime()
    const sockets = new Set<Net.Socket>()
    yield* Effect.addFinalizer(() => Effect.sync(() => sockets.forEach((socket) => socket.destroy())))

    const adopt = (socket: Net.Socket, remote: string) => {
      sockets.add(socket.once("close", () => sockets.delete(socket)))
      return connectionOf(socket, remote)
    }

    /** To destroy a socket with unread bytes would reset it, and the other side could lose the last message. */
    const close = (socket: Net.Socket): void => {
      if (socket.connecting || socket.destroyed) return void socket.destroy()
      const timer = run(Effect.map(Effect.sleep(Limits.lingerMillis), () => socket.destroy()))
      socket.removeAllListeners("data").once("close", () => timer.interruptUnsafe()).resume().end()
    }

    return {
      accept: (socket) => {
        const remote = Address.format({ host: socket.remoteAddress ?? "", port: socket.remotePort ?? 0 })
        run(
          listener.onConnection(adopt(socket, remote)).pipe(
            Effect.map(() => close(socket)),
            Effect.onError(() => Effect.sync(() => socket.destroy())),
            Effect.catch(({ message }) => Effect.logDebug(message))
          )
        )
      },
      dial: Effect.fnUntraced(function*(address) {
        const target = Names.target(address)
        if (target === undefined) return yield* new WireError({ message: Names.notAnAddress(address) })
        // One name may stand for all members, this one included.
        const ips = yield* Random.shuffle(yield* NodeHosts.resolve(target.host, listener.isLoopbackOnly))
        const lookup: Net.LookupFunction = (_host, _options, done) =>
          process.nextTick(done, null, ips.map((ip) => ({ address: ip, family: Net.isIP(ip) })))
        const socket = yield* Effect.acquireRelease(
          Effect.sync(() => new Net.Socket()),
          (each) => Effect.sync(() => close(each))
        )
        return yield* Effect.callback<Connection, WireError>((resume) => {
          const connection = adopt(socket, address)
          socket.once("error", (error: NodeJS.ErrnoException) => {
            const message = `${address} was not reached (${
              error.code ?? error.message
            }): check that a member gossips there`
            resume(Effect.fail(new WireError({ message })))
          })
          socket.connect({ ...target, lookup, autoSelectFamily: true }, () => resume(Effect.succeed(connection)))
        })
      })
    }
  }
)

const connectionOf = (socket: Net.Socket, remote: string): Connection => {
  const inbox = new Inbox((isWaiting) => isWaiting ? socket.resume() : socket.pause())
  const failed = (error: Error) => `The connection with ${remote} failed: ${error.message}`
  const onEnd = () => inbox.end(`The connection with ${remote} was closed`)
  socket.setNoDelay()
    .on("data", (chunk: Buffer) => inbox.push(chunk))
    .on("error", (error) => inbox.end(failed(error)))
    .on("end", onEnd)
    .on("close", onEnd)
  return {
    remote,
    read: inbox.read,
    write: (bytes) =>
      Effect.callback((resume) => {
        socket.write(
          bytes,
          (error) => resume(error ? Effect.fail(new WireError({ message: failed(error) })) : Effect.void)
        )
      })
  }
}
