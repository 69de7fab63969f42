/** The actor for the events and starts that no run has taken. Each runner has it. See `Undelivered.ts`. */
import { type Context, Effect, Schema } from "effect"
import { Rpc } from "effect/rpc"
import { afterDefects, untilAnswered } from "@dkv/shards/base/Retries"
import * as Changes from "@dkv/shards/storage/Changes"
import * as Codecs from "@dkv/shards/storage/encoding/Codecs"
import * as State from "@dkv/shards/storage/encoding/State"
import * as EventQueue from "@dkv/workflows/requests/EventQueue"
import * as FirstPayload from "@dkv/workflows/requests/FirstPayload"
import * as Format from "@dkv/workflows/journal/Format"
import * as RunRequests from "@dkv/workflows/requests/RunRequests"
import * as SingleEvents from "@dkv/workflows/requests/SingleEvents"
import * as Undelivered from "@dkv/workflows/requests/Undelivered"
import type { Behaviour } from "./Instance.ts"

class NotDelivered extends Schema.Error<NotDelivered>("NotDelivered")({ message: Schema.String }) {}

export const behaviour = (access: RunRequests.Access, context: Context.Context<never>): Behaviour => ({
  name: Undelivered.type,
  state: State.make<unknown>(Undelivered.type, { state: Schema.Null, initial: null }),
  calls: new Map(
    ["emit", "start"].map((name) => [name, Codecs.ofCall(Rpc.make(name, { payload: Schema.Any, error: NotDelivered }))])
  ),
  build: () => ({
    emit: (payload) => orFail(emit(access, payload as Undelivered.Event)),
    start: (payload) => orFail(start(access, payload as Undelivered.Start))
  }),
  context,
  retry: afterDefects(undefined, undefined),
  hasDeadLetters: false,
  timeoutMillis: Infinity,
  idleMillis: undefined,
  runsAhead: false
})

/** Returns why the run does not take it. */
const emit = Effect.fnUntraced(function*(access: RunRequests.Access, event: Undelivered.Event) {
  if (event.refusal !== undefined && !(yield* isRetried)) return event.refusal
  const refused = yield* event.kind === "repeated"
    ? Effect.catchTag(EventQueue.send(access, event.address, event), "Refused", Effect.succeed)
    : SingleEvents.send(access, event)
  return refused?.message
})

/** The same for a start. The run that its commit has found may be gone, and then only a retry begins another one. */
const start = Effect.fnUntraced(function*(access: RunRequests.Access, { given, start }: Undelivered.Start) {
  const found = yield* untilAnswered(RunRequests.find(access.store, start.envelope.address))
  if (found !== undefined) {
    return FirstPayload.differs(found, start, given) ? FirstPayload.refusal(start).message : undefined
  }
  if (!(yield* isRetried)) return `${Format.titleOf(start)} was removed before this start could be compared with it`
  yield* RunRequests.start(access, { ...start, envelope: { ...start.envelope, requestId: access.nextId() } }, given)
  return undefined
})

const isRetried: Effect.Effect<boolean> = Effect.map(Changes.current, (changes) => changes?.handler?.isRetried === true)

const orFail = <E>(refusal: Effect.Effect<string | undefined, E>): Effect.Effect<void, NotDelivered> =>
  Effect.flatMap(
    Effect.orDie(refusal),
    (message) => message === undefined ? Effect.void : Effect.fail(new NotDelivered({ message }))
  )
