/** Listens on a socket file, over which members on one machine reach each other. Only its user can open it. */
import { Transport } from "@dkv/raft"
import * as NodeSocketServer from "@effect/platform-node/NodeSocketServer"
import { Effect, type Scope } from "effect"
import type * as SocketServer from "effect/socket/SocketServer"
import * as Fs from "node:fs"
import * as Net from "node:net"
import * as Path from "node:path"

/** Unix systems allow 108 bytes with the zero at the end, some fewer. */
const pathBytesMax = 100

/** Whether a program listens there. */
const isInUse = (path: string): Effect.Effect<boolean> =>
  Effect.callback((resume) => {
    const socket = Net.connect({ path })
    const end = (isInUse: boolean): void => {
      socket.destroy()
      resume(Effect.succeed(isInUse))
    }
    socket.once("connect", () => end(true))
    socket.once("error", () => end(false))
  })

const failure = (path: string, why: string, cause?: unknown) =>
  new Transport.TransportError({ message: `Cannot listen on the socket file ${path}: ${why}`, cause })

const onFile = <A>(path: string, call: () => A): Effect.Effect<A, Transport.TransportError> =>
  Effect.try({ try: call, catch: (cause) => failure(path, `${(cause as Error).message}: choose another path`, cause) })

export const listen = Effect.fnUntraced(function*(
  path: string
): Effect.fn.Return<SocketServer.SocketServer["Service"], Transport.TransportError, Scope.Scope> {
  if (Buffer.byteLength(path) > pathBytesMax) {
    return yield* failure(path, `the path has more than ${pathBytesMax} bytes: use a shorter one`)
  }
  yield* onFile(path, () => Fs.mkdirSync(Path.dirname(path), { recursive: true, mode: 0o700 }))
  // A process that was killed leaves its file behind.
  const found = yield* onFile(path, () => Fs.lstatSync(path, { throwIfNoEntry: false }))
  if (found !== undefined) {
    if (!found.isSocket()) return yield* failure(path, "there is another file of this name")
    if (yield* isInUse(path)) return yield* failure(path, "another program uses it: stop it, or choose another path")
    yield* onFile(path, () => Fs.rmSync(path, { force: true }))
  }
  const server = yield* Effect.mapError(
    NodeSocketServer.make({ path }),
    ({ reason: { cause } }) => failure(path, cause instanceof Error ? cause.message : String(cause), cause)
  )
  yield* onFile(path, () => Fs.chmodSync(path, 0o600))
  return server
})
