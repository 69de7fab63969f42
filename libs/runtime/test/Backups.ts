/** Backups in memory. */
import { makeDisk } from "@dkv/fixtures/Disks"
import { listOf, start } from "@dkv/fixtures/Members"
import { Restore } from "@dkv/member"
import { BackupFile } from "@dkv/protocol"
import { Effect, FileSystem, Option } from "effect"
import { createHash } from "node:crypto"

/** Starts the member "a" from a backup, on a new disk. */
export const restore = Effect.fnUntraced(function*(bytes: Uint8Array, commands?: Parameters<typeof Restore.run>[3]) {
  const disk = makeDisk()
  const seat = { name: "a", peerAddress: "a:2380", clientAddress: "a", initialCluster: listOf(["a"]) }
  yield* Restore.run(
    { log: disk.parts.log!, state: disk.parts.state! },
    { ...seat, initialClusterState: "new", forceNewCluster: false },
    (onPart) => Effect.provide(Effect.scoped(BackupFile.read("", createHash("sha256"), onPart)), fileOf(bytes)),
    commands
  ).pipe(Effect.provide(disk.parts.record!))
  return yield* start("a", ["a"], undefined, disk)
})

/** A file system that has only these bytes, for any path. */
export const fileOf = (bytes: Uint8Array) => {
  let at = 0
  const readAlloc = (size: number) => Effect.sync(() => Option.liftPredicate(bytes.subarray(at, at += size), isFilled))
  const stat = Effect.succeed({ size: bytes.length })
  return FileSystem.layerNoop({ open: () => Effect.succeed({ readAlloc, stat } as unknown as FileSystem.File) })
}
const isFilled = ({ length }: Uint8Array): boolean => length > 0
