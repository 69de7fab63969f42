/** Lets `Date.now()` and `new Date()` show the time of a test, only in the code that this test runs. */
import { AsyncContexts, Globals } from "@dkv/runtime/internal"
import { Context, Effect, type Scope } from "effect"
import { AsyncLocalStorage } from "node:async_hooks"

/** Undefined for the real time. */
type Now = () => number | undefined

const current = new AsyncLocalStorage<Now>()

/** Replaces the global `Date` until the scope closes. */
export const install: Effect.Effect<void, never, Scope.Scope> = Effect.acquireRelease(
  Effect.sync(() => {
    Globals.patch()
    Globals.shared.testClock = read
    Globals.replaceDate()
  }),
  () => Effect.sync(Globals.restoreDate)
)

/** The time holds in `run`, and in all that it starts. */
export const within = <A>(now: Now, run: () => A): A => current.run(now, run)

/** Gives the time to the handlers and the bodies that have these services. */
export const servicesWith = (now: Now): Context.Context<never> =>
  Context.make(AsyncContexts.Root, AsyncContexts.withinEmpty(() => within(now, AsyncContexts.capture)))

const read: Now = () => {
  const time = current.getStore()?.()
  return time === undefined ? undefined : Math.floor(time)
}
