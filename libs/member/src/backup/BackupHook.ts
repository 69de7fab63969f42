/**
 * Gives each finished backup to a function of the program, one at a time and in their order. It only reads the member's directory, so
 * a hook that is slow or fails never delays a backup. A hidden file names the last backup that the hook has taken, for the next start.
 */
import { Effect } from "effect"
import * as Fs from "node:fs/promises"
import * as Path from "node:path"
import { inspect } from "node:util"
import * as Limits from "../Limits.ts"
import { copiesIn, type Copy, type Place, prefixOf } from "./BackupNames.ts"

export type Hook = (backup: { readonly path: string; readonly name: string; readonly signal: AbortSignal }) => unknown

interface Failure {
  readonly message: string
  readonly cause?: unknown
}

/** The pause between two looks at the directory. It doubles with each failure. */
const pollMillis = 1000
const retryMillisMax = 5 * 60_000

/** A hook that hangs would hold back all later backups. */
const hookMillisMax = 60 * 60_000

/** Runs until it is interrupted, which aborts the signal of a running hook. */
export const run = Effect.fnUntraced(function*(place: Place, hook: Hook): Effect.fn.Return<never> {
  for (let pauseMillis = pollMillis;;) {
    yield* Effect.sleep(pauseMillis)
    const isDone = yield* Effect.catch(
      catchUp(place, hook),
      ({ message }) =>
        Effect.as(Effect.logWarning(`onBackup cannot use ${place.path}, and tries again: ${message}`), false)
    )
    pauseMillis = isDone ? pollMillis : Math.min(2 * pauseMillis, retryMillisMax)
  }
})

/**
 * Offers each waiting backup once, and returns whether the newest is taken. A failed one is not offered after a newer one has succeeded.
 * Otherwise a hook that always uploads to the same name would replace new data with old.
 */
export const catchUp = Effect.fnUntraced(function*(place: Place, hook: Hook): Effect.fn.Return<boolean, Failure> {
  const notePath = `${place.path}/.${prefixOf(place)}${place.clusterId}.taken`
  const list = Effect.map(orIfMissing(() => Fs.readdir(place.path), []), (names) => copiesIn(place, names))
  let [last] = copiesIn(place, [yield* orIfMissing(() => Fs.readFile(notePath, "utf8"), "")])
  for (let isTaken = true;;) {
    // The numbers begin again in a directory that was emptied, so only the whole name counts.
    const copies = yield* list
    const next = copies[copies.findIndex(({ path }) => path === last?.path) + 1]
    if (next === undefined) return isTaken
    const name = Path.basename(next.path)
    if (last !== undefined && next.number > last.number + 1) {
      yield* Effect.logWarning(
        `onBackup has missed ${next.number - last.number - 1} of the backups before ${name}, because only ` +
          `${Limits.backupsKept} are kept: mend the hook, or raise DKV_BACKUP_INTERVAL`
      )
    }
    isTaken = yield* Effect.catch(
      Effect.as(offer(place, next, hook), true),
      ({ message }) =>
        Effect.as(Effect.logWarning(`onBackup has failed for ${name}, and is tried again: ${message}`), false)
    )
    if (isTaken) yield* attempt(() => Fs.writeFile(notePath, name))
    last = next
  }
})

/** The hook gets a second name of the file, which stays when the member removes the first. */
const offer = (place: Place, copy: Copy, hook: Hook): Effect.Effect<unknown, Failure> => {
  const directory = Path.resolve(place.path, `.${prefixOf(place)}offered`)
  const name = Path.basename(copy.path)
  const path = Path.join(directory, name)
  const clear = attempt(() => Fs.rm(directory, { recursive: true, force: true }))
  // Some file systems have no hard links.
  const keep = attempt(() => Fs.link(copy.path, path).catch(() => Fs.copyFile(copy.path, path)))
  const call = Effect.timeoutOrElse(attempt((signal) => Promise.resolve(hook({ path, name, signal }))), {
    duration: hookMillisMax,
    orElse: () => Effect.fail({ message: `it has not ended within ${hookMillisMax / 60_000} minutes` })
  })
  return Effect.acquireUseRelease(
    Effect.andThen(clear, attempt(() => Fs.mkdir(directory, { mode: 0o700 }))),
    () => Effect.andThen(keep, call),
    () => clear
  )
}

const attempt = <A>(action: (signal: AbortSignal) => Promise<A>): Effect.Effect<A, Failure> =>
  Effect.tryPromise({ try: action, catch: (cause): Failure => ({ message: textOf(cause), cause }) })

/** The error of `fetch` has its reason in its cause. */
const textOf = (error: unknown): string =>
  !(error instanceof Error)
    ? inspect(error)
    : error.cause instanceof Error
    ? `${error.message}: ${error.cause.message}`
    : error.message

const orIfMissing = <A>(action: () => Promise<A>, missing: A): Effect.Effect<A, Failure> =>
  Effect.catchIf(
    attempt(action),
    ({ cause }) => (cause as NodeJS.ErrnoException).code === "ENOENT",
    () => Effect.succeed(missing)
  )
