/** Key pairs in files. The pair NAME is `NAME.pem` (private) and `NAME_key.pem` (public). */
import { HomePath } from "@dkv/cli"
import { Entity, hex } from "@dkv/gossip/client"
import { KeyFile } from "@dkv/gossip/keys"
import { Effect, FileSystem, Option } from "effect"
import { resolve } from "node:path"
import * as Answer from "../Answer.ts"
import type { Format } from "../Settings.ts"
import * as NewFiles from "./NewFiles.ts"
import { table, wrong } from "./Output.ts"

export interface Paths {
  readonly private: string
  readonly public: string
}

export const pathsOf = (name: string): Paths => {
  const stem = HomePath.expand(name).replace(/\.pem$/, "")
  return { private: `${stem}.pem`, public: `${stem}_key.pem` }
}

export const generate = Effect.fnUntraced(function*(format: Format, typed: string, all: ReadonlyArray<Paths>) {
  const type = typed.trim().toLowerCase()
  if (type !== "ed25519" && type !== "rsa") return yield* wrong(`--type "${typed}" is unknown: it is ed25519 or rsa`)
  const paths = all.flatMap((pair) => [pair.private, pair.public])
  if (paths.some((path) => /(^|\/)(\.pem)?$/.test(path))) {
    return yield* wrong("a name is empty: write one, such as root")
  }
  const twin = paths.map((path) => resolve(path)).find((path, at, full) => full.indexOf(path) !== at)
  if (twin !== undefined) return yield* wrong(`two keys would be in ${twin}: give each its own name`)
  const pairs = all.map((files) => ({ files, entity: Entity.generate(type) }))
  yield* NewFiles.create(pairs.flatMap(({ entity, files }) => [
    { path: files.private, text: Entity.toPem(entity), mode: 0o600, isSecret: true },
    { path: files.public, text: Entity.publicToPem(entity.publicKey), mode: 0o644 }
  ]))
  const rows = pairs.map(({ entity, files }) => [Entity.shortId(entity.publicKey.id), files.private, files.public])
  const json = { pairs: pairs.map(({ entity, files }) => ({ id: hex(entity.publicKey.id), ...files })) }
  yield* Answer.printChange(format, {
    ...table(["id", "private", "public"], rows, json),
    simple: rows.map(([id, secret, open]) => `${id}: keep ${secret} secret; ${open} is public\n`).join("")
  })
})

/** False also if it cannot be examined. */
export const exists = (path: string): Effect.Effect<boolean, never, FileSystem.FileSystem> =>
  FileSystem.FileSystem.use((files) => Effect.isSuccess(files.access(path)))

/** `text` is the name of a pair, or a file. */
export const find = Effect.fnUntraced(function*(text: string, kind: keyof Paths) {
  const [file, ofPair] = [HomePath.expand(text), pathsOf(text)[kind]]
  if (/^$|\.pem$/.test(text)) return file
  const others = file.endsWith("_key") ? [file, `${file}.pem`] : [file]
  return Option.getOrElse(yield* Effect.findFirst([ofPair, ...others], exists), () => ofPair)
})

export const publicKey = (text: string) => Effect.flatMap(find(text, "public"), KeyFile.readPublic)

export const signer = Effect.fnUntraced(function*(text: string | undefined) {
  if (text === undefined) return yield* wrong("this command signs: add --as NAME, or --as FILE with a private key")
  const path = yield* find(text, "private")
  const entity = yield* KeyFile.readPrivate(path)
  const { mode, type } = yield* (yield* FileSystem.FileSystem).stat(path)
  if (type === "File" && (mode & 0o044) !== 0) {
    yield* Effect.logWarning(`other users can read the private key "${path}": run chmod 600 ${path}`)
  }
  return entity
})
