/** Makes and changes the file of a key ring. It prints ids of keys, never keys. */
import { AtomicWrite, DurableFile } from "@dkv/base"
import * as TextFile from "@dkv/base/TextFile"
import { KeyRing } from "@dkv/gossip/keys"
import { Effect, FileSystem, Option, Result } from "effect"
import { randomUUID } from "node:crypto"
import * as Answer from "../Answer.ts"
import { ExitCode } from "../ExitCode.ts"
import { Failure } from "../Failure.ts"
import * as FileErrors from "../terminal/FileErrors.ts"
import type { Format } from "../Settings.ts"
import * as NewFiles from "./NewFiles.ts"
import { failed, table, wrong } from "./Output.ts"

export interface Target {
  readonly format: Format
  readonly path: string
}

type Lines = ReadonlyArray<string>

/** Returns the new lines of the file. */
export type Edit = (lines: Lines) => Effect.Effect<Lines, Failure>

export const create = Effect.fnUntraced(function*({ format, path }: Target) {
  const key = yield* KeyRing.generate
  yield* NewFiles.create([{ path, text: `${key}\n`, mode: 0o600, isSecret: true }])
  yield* Answer.printChange(format, answerOf([key]))
})

export const list = ({ format, path }: Target) =>
  Effect.flatMap(read(path), (lines) => Answer.print(format, answerOf(lines)))

export const change = Effect.fnUntraced(function*({ format, path }: Target, edit: Edit) {
  const lines = yield* edit(yield* read(path))
  const text = `${lines.join("\n")}\n`
  yield* Effect.fromResult(KeyRing.parse(text)).pipe(
    Effect.andThen(Effect.mapError(replace(path, text), FileErrors.describe)),
    Effect.mapError((fault) => failed(`the new key ring was not written to ${path}: ${fault}`))
  )
  yield* Answer.printChange(format, answerOf(lines))
})

export const add: Edit = (lines) => Effect.map(KeyRing.generate, (key) => [...lines, key])

export const use = (id: string): Edit => (lines) =>
  Effect.map(without(lines, id), (others) => [...lines.filter((line) => idOf(line) === id), ...others])

export const remove = (id: string): Edit => (lines) =>
  idsOf(lines)[0] === id ? failed(`members send with the key ${id}: use another one first`) : without(lines, id)

const without = (lines: Lines, id: string): Effect.Effect<Lines, Failure> =>
  idsOf(lines).includes(id)
    ? Effect.succeed(lines.filter((line) => idOf(line) !== id))
    : Failure.of(ExitCode.notFound, `the ring has no key with this id: it has ${idsOf(lines).join(", ")}`)

/** Undefined for a comment. */
const idOf = (line: string): string | undefined =>
  Result.getOrUndefined(
    Result.map(KeyRing.parse(line), ([key]) => KeyRing.idOf(key!))
  )

const idsOf = (lines: Lines): Lines => lines.flatMap((line) => idOf(line) ?? [])

const answerOf = (lines: Lines): Answer.Answer => {
  const ids = idsOf(lines)
  return table(["id", "use"], ids.map((id, at) => [id, at === 0 ? "sends" : "accepted"]), { ids })
}

const read = (path: string) =>
  FileSystem.FileSystem.use((files) => files.readFile(path)).pipe(
    Effect.mapError(FileErrors.describe),
    // A change writes the comments again, so they must be text too.
    Effect.flatMap((bytes) =>
      Effect.fromResult(Result.fromNullishOr(TextFile.decode(bytes), () => `it ${TextFile.notText}`))
    ),
    Effect.flatMap((text) => Effect.as(Effect.fromResult(KeyRing.parse(text)), text.trimEnd().split(/\r\n?|\n/))),
    Effect.mapError((fault) => wrong(`the key ring "${path}" cannot be used: ${fault}`))
  )

/** Owner and mode stay, so that the member can still read the file after `sudo`. */
const replace = Effect.fnUntraced(function*(link: string, text: string) {
  const files = yield* FileSystem.FileSystem
  const path = yield* files.realPath(link)
  const { gid, mode, uid } = yield* files.stat(path)
  const draftMode = 0o600
  const draft = `${path}.${randomUUID()}`
  yield* NewFiles.create([{ path: draft, text, mode: draftMode }])
  yield* files.chown(draft, Option.getOrElse(uid, () => -1), Option.getOrElse(gid, () => -1)).pipe(
    Effect.andThen(files.chmod(draft, mode & 0o777)),
    Effect.andThen(AtomicWrite.commit(DurableFile.filesOf(files, draftMode), draft, path)),
    Effect.tapError(() => files.remove(draft, { force: true }))
  )
})
