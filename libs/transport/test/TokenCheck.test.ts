/** Members that show each other the token of their system user, on real sockets. */
import { UserToken } from "@dkv/tls/internal"
import { assert, it } from "@effect/vitest"
import { Context, Effect, Layer, Logger } from "effect"
import { Handshake, PeerPort } from "../src/index.ts"
import { PeerPortTcp } from "../src/node.ts"

const { unknownId } = Handshake
const hello = { kind: "raft", clusterId: unknownId, from: unknownId, to: unknownId } as const

const member = Effect.fnUntraced(function*(options: Partial<PeerPortTcp.Options>) {
  const layer = PeerPortTcp.layer({ host: "127.0.0.1", port: 0, ...options })
  const port = Context.get(yield* Layer.build(Layer.provide(layer, Logger.layer([]))), PeerPort.PeerPort)
  yield* port.accept(["raft"], { admit: () => undefined, run: () => Effect.never })
  return port
})

type Port = PeerPort.PeerPort["Service"]

const outcome = (from: Port, to: Port): Effect.Effect<string> =>
  Effect.match(Effect.scoped(from.dial(to.addresses[0]!, hello)), {
    onSuccess: () => "admitted",
    onFailure: ({ reason, refusal }) => refusal ?? reason
  })

it.live("members of one user admit each other, and neither admit nor trust those of another", () =>
  Effect.gen(function*() {
    const token = UserToken.random()
    const own = yield* member({ token })
    assert.strictEqual(yield* outcome(yield* member({ token }), own), "admitted")
    for (const other of [yield* member({ token: UserToken.random() }), yield* member({})]) {
      assert.strictEqual(yield* outcome(other, own), "NoToken")
      assert.strictEqual(yield* outcome(own, other), "NoToken")
    }
  }).pipe(Effect.scoped))

it.live("a member from before the tokens is refused", () =>
  Effect.gen(function*() {
    const older = yield* member({ versions: { min: 4, max: 4 } })
    assert.strictEqual(yield* outcome(older, yield* member({ token: UserToken.random() })), "VersionTooOld")
  }).pipe(Effect.scoped))
