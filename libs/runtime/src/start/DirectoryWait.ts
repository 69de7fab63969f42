/** Waits for a data directory that another process has. A watcher or a supervisor may start a program while the former one stops. */
import { Console, Effect, Exit, Scope } from "effect"
import { readFile } from "node:fs/promises"
import { join } from "node:path"
import { ActorsError } from "@dkv/shards/base/errors/ActorsError"
import * as Limits from "@dkv/shards/base/Limits"
import type { InUse, OpenMember } from "./Durable.ts"

export const waiting = (openMember: OpenMember): OpenMember =>
  Effect.fnUntraced(function*(directory, runner) {
    const { dataDirectory } = directory
    const attempt = Effect.gen(function*() {
      const scope = yield* Scope.fork(yield* Effect.scope)
      return yield* Effect.onError(
        Scope.provide(openMember(directory, runner), scope),
        () => Scope.close(scope, Exit.void)
      )
    })
    const before = yield* holderOf(dataDirectory)
    const again = Effect.fnUntraced(function*({ error, isLocked }: InUse) {
      // A process of another container is known only from its lock.
      const pid = before ?? (yield* holderOf(dataDirectory)) ??
        (isLocked ? String((yield* lockerOf(dataDirectory)) || "(unknown)") : undefined)
      if (pid === undefined) return yield* error
      const inUse = `${dataDirectory} is in use by process ${pid}`
      yield* Console.error(
        `dkv: ${inUse}. This process waits up to ${Limits.directoryWaitMillis / 1000} s for it to stop`
      )
      yield* Effect.timeoutOption(typeof pid === "number" ? untilEnded(pid) : Effect.never, Limits.directoryWaitMillis)
      const message = `${inUse}, and only one process can serve it: stop that one. ` +
        `To call it from here, use connect({ endpoints: "localhost:${directory.port ?? 2380}" }) in place of serve`
      return yield* Effect.catchTag(attempt, "InUse", () => Effect.fail(new ActorsError({ message })))
    })
    return yield* Effect.catchTag(attempt, "InUse", again)
  })

/** The living process that has last locked the directory. It is only a hint, because ids are used again. */
const holderOf = (dataDirectory: string): Effect.Effect<number | undefined> =>
  Effect.gen(function*() {
    const pid = yield* lockerOf(dataDirectory)
    return pid > 0 && pid !== process.pid && (yield* isAlive(pid)) ? pid : undefined
  })

/** The process id in the lock file. Without one, it is 0 or not a number. */
const lockerOf = (dataDirectory: string): Effect.Effect<number> =>
  Effect.match(Effect.tryPromise(() => readFile(join(dataDirectory, "LOCK"), "utf8")), {
    onSuccess: Number,
    onFailure: () => 0
  })

const isAlive = (pid: number): Effect.Effect<boolean> => Effect.isSuccess(Effect.try(() => process.kill(pid, 0)))

const untilEnded = Effect.fnUntraced(function*(pid: number): Effect.fn.Return<void> {
  while (yield* isAlive(pid)) yield* Effect.sleep(Limits.retryMillis)
})
