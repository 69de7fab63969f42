/** Reads the keys of a backup through a client. The copy is a member in a temporary directory, which opens no port and saves no backup. */
import { Client } from "@dkv/client"
import { Loopback } from "@dkv/protocol"
import { MemoryNetwork } from "@dkv/transport"
import * as NodeFileSystem from "@effect/platform-node/NodeFileSystem"
import { Context, DateTime, Effect, FileSystem, Layer, type Scope } from "effect"
import * as Path from "node:path"
import { RestoreError } from "../backup/Restore.ts"
import * as Dkv from "../Dkv.ts"
import * as MemoryParts from "../MemoryParts.ts"
import type * as NodeArchive from "./NodeArchive.ts"
import * as NodeParts from "./NodeParts.ts"
import * as NodeRestore from "./NodeRestore.ts"

/** A file, or a continuous backup. Both are only read. */
export type Backup = { readonly file: string } | NodeArchive.Options

export interface Copy {
  readonly client: Client.Client["Service"]
  /** When the file was saved, or the time of the last write in the bucket. */
  readonly time: string
}

const member = { name: "copy", peerAddress: "localhost:2380", clientAddress: "localhost:3000" }

/** Only this system user can read the directory. It is removed when the scope closes. */
export const open: (backup: Backup) => Effect.Effect<Copy, RestoreError, Scope.Scope> = Effect.fnUntraced(
  function*(backup: Backup) {
    const directory = yield* (yield* FileSystem.FileSystem).makeTempDirectoryScoped({ prefix: "dkv-copy-" })
    const options = { ...member, dataDirectory: Path.join(directory, "data") }
    const time = "file" in backup
      ? (yield* NodeRestore.run(backup.file, options)).about.savedAt
      : DateTime.formatIso(DateTime.makeUnsafe((yield* NodeRestore.fromUrl({ ...options, ...backup }, {})).at))
    const parts = { ...MemoryParts.make(member), ...NodeParts.dataOf(options) }
    const context = yield* Layer.build(
      Layer.provide(
        Dkv.layer<NodeParts.NodePartsError, MemoryNetwork.MemoryNetwork | Loopback.Loopback>(member, parts),
        [
          Layer.fresh(MemoryNetwork.MemoryNetwork.layer),
          Layer.fresh(Loopback.Loopback.layer)
        ]
      )
    )
    return { client: Context.get(context, Client.Client), time }
  },
  Effect.provide(NodeFileSystem.layer),
  Effect.mapError((cause) => new RestoreError({ message: cause.message, cause }))
)
