/** The actor that gives each report of `Troubles.ts` to the hook of the program. */
import { Cause, Clock, type Context, Effect, Exit, Layer, Schema } from "effect"
import { Rpc } from "effect/rpc"
import { reasonOf } from "@dkv/shards/base/errors/Causes"
import * as Stacks from "@dkv/shards/base/errors/Stacks"
import * as Limits from "@dkv/shards/base/Limits"
import { afterDefects } from "@dkv/shards/base/Retries"
import * as Warnings from "@dkv/shards/base/Warnings"
import type { Sender } from "@dkv/shards/delivery/outbox/Sender"
import * as Troubles from "@dkv/shards/delivery/outbox/Troubles"
import * as Changes from "@dkv/shards/storage/Changes"
import * as Codecs from "@dkv/shards/storage/encoding/Codecs"
import * as State from "@dkv/shards/storage/encoding/State"
import type { Address } from "@dkv/shards/storage/Layout"
import { Actors } from "./ActorsService.ts"
import * as Registrar from "./Registrar.ts"
import type { Behaviour } from "./host/Instance.ts"

export type { Trouble } from "@dkv/shards/delivery/outbox/Troubles"

type Hook<R = never> = (trouble: Troubles.Trouble) => Effect.Effect<unknown, unknown, R>

class NotReported extends Schema.Error<NotReported>("NotReported")({ message: Schema.String }) {}

/**
 * Gives `hook` each run that fails, pauses or is blocked, and each sent message that does the same. Provide this layer to
 * those of the workflows and actors, so that it is there before they run.
 *
 * Each report comes at least once, also after a crash. If the hook fails, or takes more than 30 seconds, it gets the report again later.
 */
export const onTrouble = <R = never>(hook: Hook<R>): Layer.Layer<never, never, R | Actors> =>
  Layer.effectDiscard(Effect.gen(function*() {
    const [{ register, router, sender }, context] = [yield* Actors, yield* Effect.context<R>()]
    sender.troubles.ask = router.call
    const note = (hasHook: boolean): void => void (sender.troubles.hasHook = hasHook)
    yield* register(behaviourOf(sender, (trouble) => Effect.setContext(hook(trouble), context), context))
    // It stays set while the runner stops, because its last steps may still fail.
    yield* Registrar.register({
      title: "onTrouble",
      start: Effect.sync(() => note(true)),
      replace: () => note(true),
      remove: () => note(false)
    })
  }))

const behaviourOf = (sender: Sender, hook: Hook, context: Context.Context<never>): Behaviour => ({
  name: Troubles.type,
  state: State.make<unknown>(Troubles.type, { state: Schema.Null, initial: null }),
  calls: new Map([["report", Codecs.ofCall(Rpc.make("report", { payload: Schema.Any, error: NotReported }))]]),
  build: ({ address }) => ({ report: (payload) => deliver(sender, hook, address, payload as Troubles.Report) }),
  context,
  retry: afterDefects(undefined, undefined),
  hasDeadLetters: true,
  timeoutMillis: Infinity,
  idleMillis: undefined,
  runsAhead: false
})

/** The next attempt is a new message, so later reports do not wait for it. */
const deliver = Effect.fnUntraced(
  function*(sender: Sender, hook: Hook, address: Address, { failedAt, failures, trouble }: Troubles.Report) {
    const exit = yield* Effect.exit(
      Effect.timeoutOrElse(Effect.suspend(() => hook(trouble)), {
        duration: Limits.troubleMillis,
        orElse: () => Effect.die(new Error(`it has not ended within ${Limits.troubleMillis} ms`))
      })
    )
    if (Exit.isSuccess(exit)) return
    const message = `onTrouble has failed for the report that ${trouble.title}: ${reasonOf(exit.cause)}`
    const now = yield* Clock.currentTimeMillis
    if (now - (failedAt ?? now) >= Limits.troubleRetryMillis) return yield* new NotReported({ message })
    yield* Warnings.warn(
      "a failed onTrouble",
      `${message}. It gets that report again`,
      Stacks.of(Cause.squash(exit.cause))
    )
    const pauseMillis = Math.min(Limits.tickMillis * 2 ** failures, Limits.troublePauseMillisMax)
    Troubles.send(sender, (yield* Changes.current)!, address, {
      trouble,
      failures: failures + 1,
      failedAt: failedAt ?? now
    }, now + pauseMillis)
  }
)
