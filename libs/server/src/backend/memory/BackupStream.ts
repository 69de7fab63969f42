/** Sends a backup to a client in small messages. It ends when the client stops reading. */
import { Limits as WireLimits, Monotonic } from "@dkv/protocol"
import { Effect, Exit, Scope, Stream } from "effect"
import type { Pull } from "effect"
import type { NonEmptyReadonlyArray } from "effect/Array"
import { type BackendError, type Failure, refuse } from "../../BackendError.ts"
import * as Limits from "../../Limits.ts"

const tooSlow = refuse(
  "Busy",
  `the client has read nothing for ${Limits.backupIdleMillis / 1000} s, so the backup was ended`
)
const tooMany = refuse("Busy", "this member sends other backups already: try again later, or use another one")

export type SendBackup = (backup: Stream.Stream<Uint8Array, Failure>) => Stream.Stream<Uint8Array, Failure>

/** Returns a function that makes the stream of one backup. It limits the number of backups at a time. */
export const sender = (): SendBackup => {
  let running = 0
  const begin = Effect.acquireRelease(
    Effect.sync(() => ++running),
    () => Effect.sync(() => running--)
  )
  return (backup) =>
    whileRead(
      Stream.unwrap(
        Effect.map(
          begin,
          (number) =>
            number > Limits.backupsMax ? Stream.fail(tooMany) : backup.pipe(Stream.flatMap(piecesOf), Stream.rechunk(1))
        )
      )
    )
}

const piecesOf = (bytes: Uint8Array): Stream.Stream<Uint8Array> => {
  const pieces: Array<Uint8Array> = []
  for (let start = 0; start < bytes.length; start += WireLimits.backupMessageBytes) {
    pieces.push(bytes.subarray(start, start + WireLimits.backupMessageBytes))
  }
  return Stream.fromIterable(pieces)
}

/**
 * Closes the source when nothing was taken from the stream for too long. A client that has stopped may never ask for the
 * next bytes, so this does not wait for it. If it does ask, the stream fails.
 */
const whileRead = <E>(source: Stream.Stream<Uint8Array, E>): Stream.Stream<Uint8Array, E | BackendError> =>
  Stream.unwrap(Effect.gen(function*() {
    const scope = yield* Scope.fork(yield* Effect.scope)
    const pull: Pull.Pull<NonEmptyReadonlyArray<Uint8Array>, E | BackendError> = yield* Scope.provide(
      Stream.toPull(source),
      scope
    )
    let takenAt = yield* Monotonic.now
    let isOver = false
    yield* Effect.forkScoped(Effect.gen(function*() {
      while ((yield* Monotonic.now) - takenAt < Limits.backupIdleMillis) {
        yield* Effect.sleep(Limits.backupIdleMillis / 4)
      }
      isOver = true
      yield* Scope.close(scope, Exit.void)
    }))
    const next = Effect.suspend((): typeof pull => {
      if (isOver) return Effect.fail(tooSlow)
      // While the member reads, the client has to wait.
      takenAt = Infinity
      return Effect.ensuring(pull, Effect.map(Monotonic.now, (at) => void (takenAt = at)))
    })
    return Stream.fromPull(Effect.succeed(next))
  }))
