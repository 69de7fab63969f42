/** A gossip member on the disk and the sockets of this machine. Its directory has `tree/` (RocksDB) and the file `id`. */
import { AtomicFile, Disk, Storage } from "@dkv/storage"
import { NodeDisk } from "@dkv/storage/node"
import { RocksDbStorage } from "@dkv/storage/rocksdb"
import * as NodeFileSystem from "@effect/platform-node/NodeFileSystem"
import { Context, Effect, Layer } from "effect"
import { randomBytes } from "node:crypto"
import * as ControlPort from "./control/ControlPort.ts"
import * as Gossip from "./Gossip.ts"
import type { GossipError } from "./GossipError.ts"
import { type PublicKey, shortId } from "./grants/Entity.ts"
import * as Signatures from "./grants/Signatures.ts"
import * as KeyFile from "./KeyFile.ts"
import type { Members } from "./members/Members.ts"
import { type Report, Sessions } from "./sync/Sessions.ts"
import * as KeyRing from "./wire/KeyRing.ts"
import { nameBytesMax } from "./wire/Limits.ts"
import type { Network } from "./wire/Network.ts"
import * as NodeNetwork from "./wire/NodeNetwork.ts"
import { Wire } from "./wire/Wire.ts"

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

const compose = <A>(
  member: (options: Gossip.Options) => Layer.Layer<Gossip.Services | A, Gossip.StartError, Gossip.Parts>,
  network: Layer.Layer<Network>,
  { control, directory, keyRingFile, openFilesMax = Infinity, ...options }: Options
): Layer.Layer<Gossip.Services | A, StartError> =>
  Layer.effectContext(
    Effect.gen(function*() {
      const root = typeof options.root === "string" ? yield* KeyFile.readRoot(options.root) : options.root
      if (control !== undefined) yield* ControlPort.check(control)
      const ring = yield* Layer.build(keyRingFile === undefined ? KeyRing.layerNone : KeyRing.layerFile(keyRingFile))
      yield* claim(directory)
      const storage = yield* Layer.build(RocksDbStorage.layer({ directory: `${directory}/tree`, openFilesMax }))
      const name = options.name ?? nameOf(options.namePrefix ?? "agent", yield* idOf(directory))
      const services = yield* Layer.build(Layer.provide(member({ name, root, seeds: options.join }), [
        Layer.succeedContext(Context.merge(ring, storage)),
        network,
        Signatures.layerWorker
      ]))
      const { address } = Context.get(services, Wire).self
      yield* Effect.logInfo(
        `gossip member ${name} has the root ${shortId(root.id)}${address && `, peers on ${address}`}`
      )
      if (control !== undefined) yield* Effect.provideContext<Gossip.Services>(services)(ControlPort.serve(control))
      return services
    }).pipe(Effect.catchTag("StorageError", (error) => withRemedy(error, directory)))
  ).pipe(
    Layer.provide([NodeDisk.layer, NodeFileSystem.layer]),
    Layer.fresh
  )

const withRemedy = (error: Storage.StorageError, directory: string): Storage.StorageError =>
  error.reason !== "Corrupt" ? error : new Storage.StorageError({
    reason: "Corrupt",
    message: `the gossip data is damaged (${error.message}). To start empty, move ${directory} away: ` +
      "the other members send it again, except for writes that only this member has",
    cause: error
  })

/** A mistyped path must not mix the data with other files. */
const claim = Effect.fnUntraced(function*(directory: string) {
  const disk = yield* Disk.Disk
  const names = yield* Effect.mapError(
    Effect.andThen(disk.makeDirectory(directory), disk.list(directory)),
    (cause) => new Storage.StorageError({
      reason: "Io",
      message: `${directory} cannot hold the gossip data (${cause.message}): name a directory that this user may write`,
      cause
    })
  )
  const other = names.includes("tree") ? undefined : names.find((name) => name !== "id" && name !== "lost+found")
  if (other === undefined) return
  const message = `${directory} is not a gossip directory, it contains ${other}: choose another one, or an empty one`
  return yield* new Storage.StorageError({ reason: "Foreign", message })
})

/** The directory must be locked. */
const idOf = Effect.fnUntraced(function*(directory: string) {
  const path = `${directory}/id`
  if (!(yield* (yield* Disk.Disk).list(directory)).includes("id")) yield* AtomicFile.write(path, randomBytes(6))
  return Buffer.from(yield* AtomicFile.read(path, 6)).toString("hex")
})

/** Shortens the prefix if the name would be too long. */
const nameOf = (prefix: string, id: string): string =>
  `${prefix.slice(0, new TextEncoder().encodeInto(prefix, new Uint8Array(nameBytesMax - id.length - 1)).read)}-${id}`
