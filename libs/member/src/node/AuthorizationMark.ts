/**
 * Remembers in a file whether authorization is on. Gossip serves before Raft has started and after it has stopped, and
 * must ask for a login then too.
 */
import { AtomicFile, type Disk } from "@dkv/storage"
import { LogLimit } from "@dkv/transport"
import { Effect } from "effect"
import type { Scope } from "effect"
import * as Limits from "../Limits.ts"

export interface Options {
  readonly path: string
  /** Undefined while the member does not know. */
  readonly look: Effect.Effect<boolean | undefined>
  /** Whether the member has caught up with its cluster. Until then, `look` may be false because the state is old. */
  readonly confirm: Effect.Effect<boolean>
  /** The answer if the member has never known. */
  readonly isOnAtFirst: boolean
}

/** The result gives the last known answer. A damaged file counts as on. */
export const make = Effect.fnUntraced(function*(
  { confirm, isOnAtFirst, look, path }: Options
): Effect.fn.Return<Effect.Effect<boolean>, Disk.DiskError, Disk.Disk | Scope.Scope> {
  const log = yield* LogLimit.make
  let saved = yield* AtomicFile.read(path, 4).pipe(
    Effect.map((bytes) => new TextDecoder().decode(bytes) !== "off\n"),
    Effect.catchIf(({ reason }) => reason === "NotFound", () => Effect.undefined)
  )
  let last = saved
  const known = Effect.gen(function*() {
    const found = yield* look
    const isTurnedOff = found === false && (last ?? isOnAtFirst)
    if (!isTurnedOff) last = found ?? last
    else if (yield* confirm) last = (yield* look) ?? last
    return last
  })
  const save = Effect.gen(function*() {
    const isOn = yield* known
    if (isOn === saved) return
    yield* AtomicFile.write(path, new TextEncoder().encode(isOn === true ? "on\n" : "off\n"))
    saved = isOn
  }).pipe(
    Effect.catch(({ message }) => log(`gossip cannot note whether authorization is on, and tries again: ${message}`)),
    Effect.uninterruptible
  )
  yield* Effect.addFinalizer(() => save)
  yield* Effect.forkScoped(Effect.forever(Effect.delay(save, Limits.authorizationMarkMillis)))
  return Effect.map(known, (isOn) => isOn ?? isOnAtFirst)
})
