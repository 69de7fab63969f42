/** A gossip member, composed of its parts. The caller chooses storage, network, key ring and where to verify. */
import type { Storage } from "@dkv/storage"
import { Context, Effect, Exit, Layer, Scope, Stream } from "effect"
import { ofHash } from "./Bytes.ts"
import * as GossipClient from "./client/GossipClient.ts"
import type { Calls } from "./control/Calls.ts"
import * as LocalCalls from "./control/LocalCalls.ts"
import type { PublicKey } from "./grants/Entity.ts"
import type { Signatures } from "./grants/Signatures.ts"
import { Members } from "./members/Members.ts"
import * as Swim from "./members/Swim.ts"
import * as AntiEntropy from "./sync/AntiEntropy.ts"
import * as Sessions from "./sync/Sessions.ts"
import * as Replica from "./tree/Replica.ts"
import type { KeyRing } from "./wire/KeyRing.ts"
import type { Network } from "./wire/Network.ts"
import * as SealedWire from "./wire/SealedWire.ts"
import type { Wire, WireError } from "./wire/Wire.ts"

export interface Options {
  /** Unique among the members. */
  readonly name: string
  readonly root: PublicKey
  /** Gossip addresses of members to join. */
  readonly seeds?: ReadonlyArray<string> | undefined
}

export type Services = GossipClient.GossipClient | Calls | Replica.Replica | Sessions.Sessions | Wire
export type Parts = Storage.Storage | Network | KeyRing | Signatures
export type StartError = Storage.StorageError | WireError

const base = ({ name, root }: Options) =>
  Sessions.layer.pipe(
    Layer.provideMerge(SealedWire.layer({ name, cluster: ofHash(root.id) })),
    Layer.provideMerge(Replica.layer(root))
  )

const client = ({ root }: Options) => Layer.provideMerge(GossipClient.layerLocal(root), LocalCalls.layer)

/** A member whose replica has stopped leaves the cluster, so that the others do not list it as alive. */
const gossiping = Effect.fnUntraced(function*({ seeds = [] }: Options) {
  const scope = yield* Scope.fork(yield* Effect.scope)
  const services = yield* Layer.buildWithScope(Layer.provideMerge(AntiEntropy.layer, Swim.layer({ seeds })), scope)
  const { stopped } = yield* Replica.Replica
  yield* Effect.forkScoped(
    Effect.catch(stopped, (error) => Effect.uninterruptible(Scope.close(scope, Exit.fail(error))))
  )
  yield* Effect.forkScoped(Stream.runForEach(
    Context.get(services, Members).changes,
    ({ address, name, state }) => Effect.logInfo(`gossip member ${name} at ${address}: ${state}`)
  ))
  return services
})

export const layer = (options: Options): Layer.Layer<Services | Members, StartError, Parts> =>
  client(options).pipe(
    Layer.provideMerge(Layer.effectContext(gossiping(options))),
    Layer.provideMerge(base(options)),
    Layer.fresh
  )

/** With gossip turned off: it joins no cluster, and synchronizes only when it or another member is asked to. */
export const layerManual = (options: Omit<Options, "seeds">): Layer.Layer<Services, StartError, Parts> =>
  Layer.fresh(Layer.provideMerge(client(options), base(options)))
