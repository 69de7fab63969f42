import { assert, describe, it } from "@effect/vitest"
import { Cause, Effect, Exit } from "effect"
import { NetAddress } from "effect/net"
import * as Socket from "effect/socket/Socket"
import * as SocketServer from "effect/socket/SocketServer"
import { handshakeFailed, secure } from "../src/tcp/PeerSecurity.ts"

describe("a secure port", () => {
  it.effect("never serves a connection that it cannot check", () =>
    Effect.gen(function*() {
      const socket = Socket.make({ reader: Effect.never, writer: Effect.never })
      const server = SocketServer.SocketServer.of({
        address: NetAddress.unixPathAddress("server"),
        run: (handler) => Effect.andThen(Effect.orDie(handler(socket)), Effect.never)
      })
      let served = 0
      const { run } = secure({ open: () => handshakeFailed, dial: undefined }).server(server)
      const exit = yield* Effect.exit(run(() => Effect.sync(() => served++)))
      assert.strictEqual(served, 0)
      assert.match(Exit.isFailure(exit) ? Cause.pretty(exit.cause) : "", /must provide NetSocket/)
    }))
})
