import { Entity, Gossip, GossipClient, KeyRing, Signatures } from "@dkv/gossip"
import { NodeNetwork } from "@dkv/gossip/node"
import { MemoryStorage } from "@dkv/storage"
import { Effect, Layer, Option } from "effect"

const [root, friend] = [Entity.generate(), Entity.generate()]

const network = NodeNetwork.layer({ listen: "127.0.0.1:0" })
const member = Gossip.layer({ name: "a", root: root.publicKey, seeds: [] }).pipe(
  Layer.provide([MemoryStorage.layer, network, KeyRing.layerNone, Signatures.layerWorker])
)

const program = Effect.gen(function*() {
  const tree = yield* GossipClient.GossipClient
  yield* tree.grant(root, { holder: friend.publicKey, pattern: "/app/**", lifetime: "30 days" })
  yield* tree.set(friend, "/app/color", "blue")
  return new TextDecoder().decode(Option.getOrThrow(yield* tree.get("/app/color")).value)
})

console.log(await Effect.runPromise(Effect.provide(program, member))) // => blue
