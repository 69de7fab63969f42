/** Describes the machine and the program versions of a run. */
import { Effect, FileSystem } from "effect"
import { ChildProcess, ChildProcessSpawner } from "effect/process"
import { createRequire } from "node:module"
import * as Os from "node:os"
import * as Checkout from "./Checkout.ts"
import * as EtcdCluster from "./clusters/EtcdCluster.ts"

const output = Effect.fnUntraced(function*(command: string, args: ReadonlyArray<string>) {
  const spawner = yield* ChildProcessSpawner.ChildProcessSpawner
  return (yield* spawner.string(ChildProcess.make(command, args, { cwd: import.meta.dirname }))).trim()
}, Effect.orElseSucceed(() => ""))

const versionOf = Effect.fnUntraced(function*(packageFile: string) {
  const files = yield* FileSystem.FileSystem
  const require = createRequire(import.meta.url)
  const text = yield* files.readFileString(require.resolve(packageFile))
  return (JSON.parse(text) as { readonly version: string }).version
}, Effect.orElseSucceed(() => "unknown"))

/** Describes this machine, with the file system of `directory`. */
export const describe = Effect.fnUntraced(function*(directory: string) {
  const processors = Os.cpus()
  const fileSystem = yield* output("stat", ["--file-system", "--format=%T", directory])
  return {
    processor: processors[0]?.model.trim() ?? "unknown",
    cores: processors.length,
    memoryBytes: Os.totalmem(),
    system: `${Os.type()} ${Os.release()} ${Os.arch()}`,
    fileSystem: fileSystem === "" ? "unknown" : fileSystem,
    loadAverageBefore: Os.loadavg()[0] ?? 0
  }
})

/** A `+` after the commit means that there were uncommitted changes. */
const commitOf = Effect.fnUntraced(function*(checkout: string) {
  const commit = yield* output("git", ["-C", checkout, "rev-parse", "HEAD"])
  const changes = yield* output("git", ["-C", checkout, "--no-optional-locks", "status", "--porcelain"])
  return commit === "" ? "unknown" : `${commit}${changes === "" ? "" : "+"}`
})

/** Versions of all programs that affect the figures. */
export const versions = Effect.fnUntraced(function*(baseline: string | undefined) {
  const etcd = yield* EtcdCluster.version.pipe(Effect.orElseSucceed(() => null))
  return {
    dkv: yield* versionOf("../package.json"),
    commit: yield* commitOf(Checkout.own),
    ...baseline === undefined ? {} : { baseline: yield* commitOf(baseline) },
    node: process.version,
    effect: yield* versionOf("effect/package.json"),
    rocksdbNative: yield* versionOf("rocksdb-native/package"),
    etcd
  }
})
