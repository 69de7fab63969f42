/** A gossip member on the disk and the sockets of this machine. `GossipDirectory.ts` describes its files. */
import { type Disk, Storage } from "@dkv/storage"
import { NodeDisk } from "@dkv/storage/node"
import { RocksDbStorage } from "@dkv/storage/rocksdb"
import * as NodeFileSystem from "@effect/platform-node/NodeFileSystem"
import { Context, Effect, Layer } from "effect"
import type { Scope } from "effect"
import * as ControlPort from "./control/ControlPort.ts"
import * as Gossip from "./Gossip.ts"
import * as GossipDirectory from "./GossipDirectory.ts"
import type { GossipError } from "./GossipError.ts"
import { type PublicKey, shortId } from "./grants/Entity.ts"
import * as Signatures from "./grants/Signatures.ts"
import * as KeyFile from "./KeyFile.ts"
import type { Members } from "./members/Members.ts"
import * as Proxies from "./supervisor/Proxies.ts"
import * as Supervisor from "./supervisor/Supervisor.ts"
import { type Report, Sessions } from "./sync/Sessions.ts"
import * as KeyRing from "./wire/KeyRing.ts"
import { nameBytesMax } from "./wire/Limits.ts"
import type { Network } from "./wire/Network.ts"
import * as NodeNetwork from "./wire/NodeNetwork.ts"
import { Wire, type WireError } from "./wire/Wire.ts"

export interface Options {
  /** Created if missing, and locked: one process at a time. */
  readonly directory: string
  /** The root's public key, or the path of its PEM file. */
  readonly root: PublicKey | string
  /** Unique among the members. Default: `namePrefix` and a random id that stays in the directory. */
  readonly name?: string | undefined
  /** Default `agent`. */
  readonly namePrefix?: string | undefined
  /** `HOST:PORT` for other members, UDP and TCP. Default `127.0.0.1:9021`. */
  readonly listenAddress?: string | undefined
  /** `HOST` or `HOST:PORT`, if the others reach this member at another address. */
  readonly advertiseAddress?: string | undefined
  /** Gossip addresses of members. */
  readonly join?: ReadonlyArray<string> | undefined
  /** Without a key ring, gossip stays on loopback. */
  readonly keyRingFile?: string | undefined
  /** Default: no control port. `{}` opens it on `127.0.0.1:9022`. */
  readonly control?: ControlPort.Options | undefined
  /** Files that RocksDB keeps open. */
  readonly openFilesMax?: number | undefined
}

export type StartError = Gossip.StartError | GossipError | Disk.DiskError

/** Starts at once, and joins in the background. `Replica.stopped` fails if the disk fails later. */
export const layer = (options: Options): Layer.Layer<Gossip.Services | Members, StartError> =>
  compose(Gossip.layer, listening(options), options)

/**
 * The same for a process that must go on without gossip. It fails only because of its options. If the storage fails, now
 * or later, `onFailure` gets the reason, calls fail as `Unavailable`, and the member starts again after a pause. Damaged
 * data is set aside. Calls then fail until the other members have sent it again.
 */
export const layerSupervised = (
  options: Options,
  onFailure: (message: string) => Effect.Effect<void>
): Layer.Layer<Gossip.Services | Members, GossipError | WireError> =>
  withControl(options, (keys) =>
    Effect.flatMap(
      Supervisor.start({
        directory: options.directory,
        member: Layer.fresh(
          Layer.effectContext(open(Gossip.layer, listening(options), options, keys, { refills: true }))
        ),
        onFailure
      }),
      (current) => Proxies.make(current, keys.root)
    ))

/** With gossip turned off: it synchronizes only when it or another member is asked to. */
export const layerManual = (options: Omit<Options, "join">): Layer.Layer<Gossip.Services, StartError> =>
  compose(Gossip.layerManual, listening(options), options)

/** Synchronizes a directory that is not in use with the member at `peer`, in both directions. It opens no port. */
export const sync = (
  options: Pick<Options, "directory" | "root" | "keyRingFile">,
  peer: string
): Effect.Effect<Report, StartError> =>
  Effect.provide(
    Sessions.use(({ sync }) => sync(peer)),
    compose(Gossip.layerManual, NodeNetwork.layerDialOnly, options)
  )

const listening = ({ advertiseAddress, listenAddress = "127.0.0.1:9021" }: Options) =>
  NodeNetwork.layer({ listen: listenAddress, advertise: advertiseAddress })

type Member<A> = (options: Gossip.Options) => Layer.Layer<Gossip.Services | A, Gossip.StartError, Gossip.Parts>

interface Keys {
  readonly root: PublicKey
  readonly ring: Context.Context<KeyRing.KeyRing>
}

const compose = <A>(
  member: Member<A>,
  network: Layer.Layer<Network>,
  options: Options
): Layer.Layer<Gossip.Services | A, StartError> =>
  withControl<A, StartError>(
    options,
    (keys) =>
      Effect.catchTag(
        open(member, network, options, keys),
        "StorageError",
        (error) => withRemedy(error, options.directory)
      )
  )

/** Checks the options and reads the keys, then starts the member, and then opens its control port. */
const withControl = <A, E>(
  { control, keyRingFile, ...options }: Options,
  start: (keys: Keys) => Effect.Effect<Context.Context<Gossip.Services | A>, E, Disk.Disk | Scope.Scope>
): Layer.Layer<Gossip.Services | A, E | GossipError | WireError> =>
  Layer.effectContext(Effect.gen(function*() {
    const root = typeof options.root === "string" ? yield* KeyFile.readRoot(options.root) : options.root
    if (control !== undefined) yield* ControlPort.check(control)
    const ring = yield* Layer.build(keyRingFile === undefined ? KeyRing.layerNone : KeyRing.layerFile(keyRingFile))
    const services = yield* start({ root, ring })
    if (control !== undefined) yield* Effect.provideContext<Gossip.Services>(services)(ControlPort.serve(control))
    return services
  })).pipe(
    Layer.provide([NodeDisk.layer, NodeFileSystem.layer]),
    Layer.fresh
  )

/** Opens the directory, and starts the member on it. Only one that `refills` may start on a tree that is not complete. */
const open = Effect.fnUntraced(function*<A>(
  member: Member<A>,
  network: Layer.Layer<Network>,
  { directory, openFilesMax = Infinity, ...options }: Options,
  { ring, root }: Keys,
  { refills } = { refills: false }
) {
  yield* GossipDirectory.claim(directory)
  yield* GossipDirectory.noticeLoss(directory)
  if (!refills && (yield* GossipDirectory.needsRefill(directory))) {
    return yield* new Storage.StorageError({
      reason: "Corrupt",
      message: "its tree was lost, and is not complete again"
    })
  }
  const storage = yield* Layer.build(
    RocksDbStorage.layer({ directory: GossipDirectory.treePath(directory), openFilesMax })
  )
  const name = options.name ?? nameOf(options.namePrefix ?? "agent", yield* GossipDirectory.id(directory))
  const services = yield* Layer.build(Layer.provide(member({ name, root, seeds: options.join }), [
    Layer.succeedContext(Context.merge(ring, storage)),
    network,
    Signatures.layerWorker
  ]))
  const { address } = Context.get(services, Wire).self
  yield* Effect.logInfo(`gossip member ${name} has the root ${shortId(root.id)}${address && `, peers on ${address}`}`)
  return services
})

const withRemedy = (error: Storage.StorageError, directory: string): Storage.StorageError =>
  error.reason !== "Corrupt" ? error : new Storage.StorageError({
    reason: "Corrupt",
    message: `the gossip data is damaged (${error.message}). To start empty, move ${directory} away: ` +
      "the other members send it again, except for writes that only this member has",
    cause: error
  })

/** Shortens the prefix if the name would be too long. */
const nameOf = (prefix: string, id: string): string =>
  `${prefix.slice(0, new TextEncoder().encodeInto(prefix, new Uint8Array(nameBytesMax - id.length - 1)).read)}-${id}`
