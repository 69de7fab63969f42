/** A member whose address in the initial cluster has another port than 2380. */
import { DkvNode } from "@dkv/member/node"
import { assert, it } from "@effect/vitest"
import { ConfigProvider, Effect, Layer } from "effect"
import * as MemberConfig from "../../src/config/MemberConfig.ts"
import { freeAddress, quiet, temporary } from "../Durable.ts"

it.effect.each<[cluster: string, given: string, expected: string]>([
  ["a=127.0.0.1:41801,b=127.0.0.1:41802", "", "127.0.0.1:41801"],
  ["b=localhost:2380,a=localhost:2381", "", "localhost:2381"],
  ["a=127.0.0.2:2380,b=127.0.0.3:2380", "", "127.0.0.2:2380"],
  ["a=127.0.0.1:2380,b=127.0.0.1:2381", "", "localhost:2380"],
  ["a=127.0.0.1:41801,b=127.0.0.1:41802", ":2380", "localhost:2380"],
  // A container may publish its port 2380 as 41801.
  ["a=a.example.org:41801,b=b.example.org:41801", "", ":2380"]
])(
  "the list and the setting give the address to listen on: %j",
  ([cluster, given, expected]) =>
    Effect.gen(function*() {
      const env = { DKV_NAME: "a", DKV_INITIAL_CLUSTER: cluster, DKV_LISTEN_PEER_ADDRESS: given }
      const config = yield* MemberConfig.config.parse(ConfigProvider.fromEnv({ env }))
      assert.strictEqual(config.listenPeerAddress, expected)
    })
)

it.live("a waiting member reports that it listens on another port than its listed one", () =>
  Effect.gen(function*() {
    const [own, other, unlisted, client] = yield* Effect.all([freeAddress, freeAddress, freeAddress, freeAddress])
    const waitingOn = Effect.fnUntraced(function*(listenPeerAddress: string) {
      const layer = DkvNode.layer({
        name: "a",
        dataDirectory: yield* temporary,
        initialCluster: [{ name: "b", peerAddress: other }, { name: "a", peerAddress: own }],
        listenPeerAddress,
        listenClientAddress: client,
        joinTimeout: "2 seconds"
      })
      return (yield* Effect.flip(Layer.build(layer))).message
    }, Effect.scoped)
    assert.include(yield* waitingOn(unlisted), `a listens on ${unlisted}, but the other members connect to ${own}`)
    assert.notInclude(yield* waitingOn(own), "listens on")
  }).pipe(quiet))
