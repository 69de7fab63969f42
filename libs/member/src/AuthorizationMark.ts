/**
 * Remembers in a file whether authorization is on. Gossip serves before Raft has started and after it has stopped, and
 * must ask for a login then too.
 */
import { AtomicFile, Disk } from "@dkv/storage"
import { Effect } from "effect"
import type { Scope } from "effect"
import * as Limits from "./Limits.ts"

/** `look` is undefined while the member does not know. The result then gives the last known answer. */
export const make = Effect.fnUntraced(function*(
  path: string,
  look: Effect.Effect<boolean | undefined>
): Effect.fn.Return<Effect.Effect<boolean>, Disk.DiskError, Disk.Disk | Scope.Scope> {
  const disk = yield* Disk.Disk
  let isMarked = yield* AtomicFile.read(path, 1).pipe(
    Effect.as(true),
    Effect.catchIf(({ reason }) => reason === "NotFound", () => Effect.succeed(false))
  )
  let last = isMarked
  const isOn = Effect.map(look, (found) => last = found ?? last)
  const save = Effect.gen(function*() {
    if ((yield* isOn) === isMarked) return
    isMarked = last
    yield* isMarked ? AtomicFile.write(path, new Uint8Array()) : disk.remove(path)
  }).pipe(
    Effect.catch(({ message }) => Effect.logError(`gossip cannot note whether authorization is on: ${message}`)),
    Effect.uninterruptible
  )
  yield* Effect.addFinalizer(() => save)
  yield* Effect.forkScoped(Effect.forever(Effect.delay(save, Limits.authorizationMarkMillis)))
  return isOn
})
