/**
 * A bucket in a directory, with a file for each object. An object is written and synced as a draft, and then gets its name as a hard
 * link. That is atomic, and fails if the name is taken.
 *
 * The root is never created. If its disk is not mounted, the bucket must fail, and must not look unused.
 */
// @effect-diagnostics asyncFunction:off globalDate:off
import { Effect, Fiber, Semaphore } from "effect"
import { randomBytes } from "node:crypto"
import * as Fs from "node:fs/promises"
import * as Path from "node:path"
import { type Bucket, BucketError, type Listed, type Range } from "../Bucket.ts"
import type * as BucketUrl from "./BucketUrl.ts"
import * as ObjectNames from "./ObjectNames.ts"

export const timeoutMillis = 60_000

/**
 * A call on a mount that hangs keeps a thread of libuv's pool, also after its timeout. The log needs that pool for each write, and it
 * has 4 threads by default.
 */
const callsMax = 2

const drafts = ".drafts"

/** An older draft is that of a process which was killed. */
const draftMillisMax = 3_600_000

const linkAttemptsMax = 5

export const make = ({ path: root, url }: BucketUrl.Directory): Bucket => {
  const calls = Semaphore.makeUnsafe(callsMax)
  let hasSwept = false
  const call = <A>(run: () => Promise<A>): Effect.Effect<A, BucketError> => {
    const attempt = Effect.tryPromise({ try: run, catch: (cause) => failureOf(root, cause) })
    const late = () => new BucketError({ message: `${root} has not answered for ${timeoutMillis / 1000} s` })
    return Effect.acquireUseRelease(
      Effect.forkDetach(calls.withPermit(Effect.uninterruptible(attempt))),
      (fiber) => Effect.timeoutOrElse(Fiber.join(fiber), { duration: timeoutMillis, orElse: late }),
      (fiber) => Effect.sync(() => fiber.interruptUnsafe())
    )
  }
  return {
    url,
    create: (name, bytes) =>
      call(async () => {
        await makeFolder(Path.join(root, drafts))
        if (!hasSwept) await sweep(Path.join(root, drafts))
        hasSwept = true
        return await create(root, name, bytes)
      }),
    get: (name) =>
      call(async () => await unless(["ENOENT"], Fs.readFile(Path.join(root, name))) ?? await checkRoot(root)),
    list: (range) =>
      call(async () => {
        const found: Array<Listed> = []
        await collect(root, "", range, found)
        await checkRoot(root)
        return found
      }),
    remove: (name) =>
      call(async () => {
        await unless(["ENOENT"], Fs.unlink(Path.join(root, name)))
        const folder = foldersOf(root, name).at(-1)
        if (folder !== undefined) await unless(["ENOENT", "ENOTEMPTY", "EEXIST"], Fs.rmdir(folder))
        await checkRoot(root)
      })
  }
}

const create = async (root: string, name: string, bytes: Uint8Array): Promise<boolean> => {
  const draft = Path.join(root, drafts, randomBytes(12).toString("hex"))
  try {
    await Fs.writeFile(draft, bytes, { flag: "wx", mode: 0o600, flush: true })
    const isNew = await link(root, draft, name)
    // The process that has made a folder or a name may have died before its sync.
    for (const folder of [root, ...foldersOf(root, name)]) await syncFolder(folder)
    return isNew
  } finally {
    await unless(["ENOENT"], Fs.unlink(draft))
  }
}

/** A removal of the last object of a folder removes that too, so a folder may be gone again at once. */
const link = async (root: string, draft: string, name: string): Promise<boolean> => {
  for (let attempt = 1;; attempt++) {
    try {
      await Fs.link(draft, Path.join(root, name))
      return true
    } catch (error) {
      if (codeOf(error) === "EEXIST") return false
      if (codeOf(error) !== "ENOENT" || attempt === linkAttemptsMax) throw error
    }
    for (const folder of foldersOf(root, name)) await unless(["ENOENT"], makeFolder(folder))
  }
}

/** Adds the objects in a folder to `found`. It opens only folders that may have some of the range. */
const collect = async (root: string, folder: string, range: Range, found: Array<Listed>): Promise<void> => {
  const { after = "", limit, prefix } = range
  const entries = await unless(["ENOENT"], Fs.readdir(Path.join(root, folder), { withFileTypes: true })) ?? []
  const names = entries.filter(({ name }) => ObjectNames.isValid(name))
    .map((entry) => folder + entry.name + (entry.isFile() ? "" : "/"))
  for (const name of names.sort()) {
    if (found.length >= limit) return
    const isInRange = name.startsWith(prefix) && name > after
    if (name.endsWith("/")) {
      const mayHaveSome = (name.startsWith(prefix) || prefix.startsWith(name)) &&
        (name > after || after.startsWith(name))
      if (mayHaveSome) await collect(root, name, range, found)
    } else if (isInRange) {
      const ageMillis = await ageOf(Path.join(root, name))
      if (ageMillis !== undefined) found.push({ name, ageMillis })
    }
  }
}

const sweep = async (folder: string): Promise<void> => {
  for (const name of await Fs.readdir(folder)) {
    const draft = Path.join(folder, name)
    if ((await ageOf(draft) ?? 0) > draftMillisMax) await unless(["ENOENT"], Fs.unlink(draft))
  }
}

const ageOf = async (path: string): Promise<number | undefined> => {
  const found = await unless(["ENOENT"], Fs.stat(path))
  return found && Math.max(0, Math.floor(Date.now() - found.mtimeMs))
}

/** The folders of a name, from the outer one to the inner one. */
const foldersOf = (root: string, name: string): ReadonlyArray<string> =>
  Array.from(name.matchAll(/\//g), ({ index }) => Path.join(root, name.slice(0, index)))

const makeFolder = (path: string): Promise<unknown> => unless(["EEXIST"], Fs.mkdir(path, { mode: 0o700 }))

const syncFolder = async (path: string): Promise<void> => {
  const folder = await Fs.open(path, "r")
  await folder.sync().finally(() => folder.close())
}

const checkRoot = (root: string): Promise<undefined> => Fs.stat(root).then(() => undefined)

const codeOf = (error: unknown): string => (error as NodeJS.ErrnoException).code ?? ""

/** Undefined if the call fails with one of these codes. */
const unless = <A>(codes: ReadonlyArray<string>, call: Promise<A>): Promise<A | undefined> =>
  call.catch((error) => codes.includes(codeOf(error)) ? undefined : Promise.reject(error))

const failureOf = (root: string, cause: unknown): BucketError => {
  const { code = "", message, syscall } = cause as NodeJS.ErrnoException
  const isLasting = ["ENOENT", "ENOTDIR", "EACCES", "EROFS", "EPERM", "ENOTSUP", "ENOSYS"].includes(code)
  const failure = (message: string): BucketError => new BucketError({ message, isLasting, cause })
  if (code === "ENOENT") return failure(`the directory ${root} is missing: mount its disk, or create it`)
  const lacksLinks = syscall === "link" && ["EPERM", "ENOTSUP", "ENOSYS"].includes(code)
  return failure(lacksLinks ? `the file system of ${root} has no hard links (${code}): use another one` : message)
}
