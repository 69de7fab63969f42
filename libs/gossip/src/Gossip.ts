/** A gossip member, composed of its parts. The caller chooses storage, network, key ring and where to verify. */
import type { Storage } from "@dkv/storage"
import { Layer } from "effect"
import { ofHash } from "./Bytes.ts"
import * as GossipClient from "./client/GossipClient.ts"
import type { Calls } from "./control/Calls.ts"
import * as LocalCalls from "./control/LocalCalls.ts"
import type { PublicKey } from "./grants/Entity.ts"
import type { Signatures } from "./grants/Signatures.ts"
import type { Members } from "./members/Members.ts"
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

export const layer = (options: Options): Layer.Layer<Services | Members, StartError, Parts> =>
  Layer.merge(client(options), AntiEntropy.layer).pipe(
    Layer.provideMerge(Swim.layer({ seeds: options.seeds ?? [] })),
    Layer.provideMerge(base(options)),
    Layer.fresh
  )

/** With gossip turned off: it joins no cluster, and synchronizes only when it or another member is asked to. */
export const layerManual = (options: Omit<Options, "seeds">): Layer.Layer<Services, StartError, Parts> =>
  Layer.fresh(Layer.provideMerge(client(options), base(options)))
