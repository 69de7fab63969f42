/** Makes steps of what a body does with actors and queues. Elsewhere, also within a step, these effects run as they are. */
import { Effect, Exit, Schema } from "effect"
import { ActorError } from "../../ActorError.ts"
import { persistently } from "../../Retries.ts"
import * as Exits from "../journal/Exits.ts"
import { Current, type Replay } from "../replay/Replay.ts"
import { Within } from "../replay/Step.ts"
import * as Activities from "./Activities.ts"
import * as Attempts from "./Attempts.ts"

/** Runs `inBody` in the body of a workflow, and otherwise `outside`. A fiber that outlasts its run is outside. */
export const match = <A, E, R>(
  outside: () => Effect.Effect<A, E, R>,
  inBody: (replay: Replay) => Effect.Effect<A, E, R>
): Effect.Effect<A, E, R> =>
  Effect.withFiber((fiber) => {
    const replay = fiber.getRef(Current)
    return replay === undefined || replay.hasFinished || fiber.getRef(Within) !== undefined ? outside() : inBody(replay)
  })

const errorSchemas = new WeakMap<Schema.Top, Schema.Top>()

/** A call without a timeout of its own is repeated until the actor answers. */
export const call = <R>(
  replay: Replay,
  name: string,
  { errorSchema, successSchema }: Exits.Schemas,
  hasTimeout: boolean,
  withKey: (idempotencyKey: string) => Effect.Effect<unknown, unknown, R>
): Effect.Effect<unknown, unknown, R> => {
  if (!errorSchemas.has(errorSchema)) errorSchemas.set(errorSchema, Schema.Union([ActorError, errorSchema]))
  const schemas = { successSchema, errorSchema: errorSchemas.get(errorSchema)! }
  const attempt: Attempts.Attempt = ({ key }) =>
    Effect.flatMap(
      Effect.exit(withKey(key) as Effect.Effect<unknown, unknown>),
      (exit) =>
        !hasTimeout && Exit.isFailure(exit) &&
          exit.cause.reasons.some((reason) => reason._tag === "Fail" && reason.error instanceof ActorError)
          ? Effect.failCause(exit.cause)
          : Exits.encode(schemas, exit)
    )
  return Effect.flatten(replay.perform({
    ...schemas,
    kind: "call",
    name: replay.numbered("call", name),
    outlastsBody: true,
    work: Attempts.work(Attempts.defaults, attempt)
  }))
}

/** The message commits with its entry. */
export const send = <E, R>(
  replay: Replay,
  name: string,
  sent: Effect.Effect<void, E, R>
): Effect.Effect<void, never, R> =>
  Activities.once(replay, { name: replay.numbered("send", name) }, Effect.orDie(sent) as Effect.Effect<void>, {
    withTransaction: true
  })

/**
 * `DurableQueue` offers its element at each replay, with an id that an earlier run with the same key has used too. So the journal decides
 * whether it was offered, and the queue takes the id again.
 */
export const offer = <E extends { readonly message: string }>(
  queue: string,
  id: string,
  add: (reopens: boolean) => Effect.Effect<void, E>
): Effect.Effect<void, E> =>
  Effect.withFiber((fiber) => {
    const [replay, name] = [fiber.getRef(Current), `${queue}/${id}`]
    if (replay === undefined || !queue.startsWith("DurableQueue/")) {
      return replay?.isTrial === true ? Effect.void : add(false)
    }
    const unlessAnswered = Effect.suspend(() => replay.journal.events.has(name) ? Effect.void : add(true))
    return Activities.once(replay, { name }, persistently("offer to a queue")(unlessAnswered))
  })
