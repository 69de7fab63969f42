/** Restores a continuous backup into a temporary directory, only to get the hash of its keys. */
import { hashOfKeys, KvReader, KvStateMachine } from "@dkv/kv"
import { NodeDisk } from "@dkv/storage/node"
import { RocksDbStorage } from "@dkv/storage/rocksdb"
import { Effect, Layer } from "effect"
import * as Fs from "node:fs/promises"
import * as Os from "node:os"
import * as Path from "node:path"
import { type Archive, ArchiveError } from "../archive/Archive.ts"
import type * as Records from "../archive/Records.ts"
import * as Replay from "../archive/Replay.ts"

export interface Trial extends Pick<Replay.Reached, "at" | "revision"> {
  /** As that of `Kv.hash` at this revision. */
  readonly hash: string
}

const member = {
  id: "0000000000000001",
  name: "trial",
  peerAddress: "",
  clientAddress: "",
  autoPromote: true,
  witness: false,
  priority: 0
}

export const run = (archive: Archive, end: Records.End): Effect.Effect<Trial, ArchiveError> =>
  Effect.acquireUseRelease(
    Effect.tryPromise({
      try: () => Fs.mkdtemp(Path.join(Os.tmpdir(), "dkv-verify-")),
      catch: (cause) => new ArchiveError({ message: `no temporary directory can be made: ${(cause as Error).message}` })
    }),
    (directory) => Effect.provide(restore(archive, end), stateIn(directory)),
    (directory) => Effect.promise(() => Fs.rm(directory, { recursive: true, force: true }))
  ).pipe(Effect.mapError(({ message }) => new ArchiveError({ message })))

const restore = Effect.fnUntraced(function*(archive: Archive, end: Records.End) {
  const { at, revision } = yield* Replay.run(archive, end, {}, member)
  const { read } = yield* KvReader
  const hash = yield* hashOfKeys(revision, (range) => Effect.map(read([range]), ([page]) => page!))
  return typeof hash === "string"
    ? { at, revision, hash }
    : yield* new ArchiveError({ message: `the restored keys cannot be read at revision ${revision}` })
})

const stateIn = (directory: string) =>
  KvStateMachine.layer({}).pipe(
    Layer.provide(RocksDbStorage.layer({ directory: Path.join(directory, "state") })),
    Layer.provide(NodeDisk.layer)
  )
