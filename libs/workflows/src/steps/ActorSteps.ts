/** Makes steps of what a body does with actors and queues. Elsewhere, also within a step, these effects run as they are. */
import { Effect, Exit, type Fiber, Schema, Cause } from "effect"
import { ActorError } from "@dkv/shards/base/errors/ActorError"
import { persistently } from "@dkv/shards/base/Retries"
import * as Changes from "@dkv/shards/storage/Changes"
import { type Body, Current, nothing } from "../body/Body.ts"
import * as Task from "../body/Task.ts"
import * as Attempts from "../core/Attempts.ts"
import * as Exits from "../journal/Exits.ts"

export const inRun = <A, E, R>(use: (body: Body) => Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.withFiber((fiber) => {
    const body = fiber.getRef(Current)
    return body === undefined
      ? Effect.die(new Error("a step needs a workflow: use it in the body of one, on a layer of Actors"))
      : use(body)
  })

/** Runs `inBody` in the body of a workflow, and otherwise `outside`. A fiber that outlasts its run is outside. */
export const match = <A, E, R>(
  outside: () => Effect.Effect<A, E, R>,
  inBody: (body: Body, fiber: Fiber.Fiber<unknown, unknown>) => Effect.Effect<A, E, R>
): Effect.Effect<A, E, R> =>
  Effect.withFiber((fiber) => {
    const body = fiber.getRef(Current)
    return body === undefined || body.outcome?._tag === "Finished" || fiber.getRef(Task.Within) !== undefined
      ? outside()
      : inBody(body, fiber)
  })

/** The effect of a step has done nothing, and is to run again at this time. */
export class Later {
  readonly until: number

  constructor(until: number) {
    this.until = until
  }
}

/** Makes a step of an effect, so that a replay does not repeat it. If it is `transactional`, its writes commit with its entry. */
export const once = (
  body: Body,
  task: Pick<Task.Task, "name" | "topic" | "digest" | "isOptional" | "isAlwaysWanted">,
  effect: Effect.Effect<unknown>,
  way: "transactional" | "plain"
): Effect.Effect<void> => {
  const work = Task.inFiber(() => {
    const changes = way === "transactional" ? new Changes.Changes() : undefined
    return Effect.map(
      Effect.exit(Effect.provideService(effect, Changes.Current, changes)),
      (exit): Task.Ended => {
        if (Exit.isFailure(exit)) return endOf(task.name, exit)
        return exit.value instanceof Later
          ? { _tag: "Wait", until: exit.value.until }
          : Task.result(Exits.success(), changes)
      }
    )
  })
  return Effect.flatten(body.perform({ ...task, ...nothing, kind: "send", work })) as Effect.Effect<void>
}

/** A refusal for the state of the receiver is a result. Any other error is a mistake in the code, which the body must not catch. */
const endOf = (name: string, exit: Exit.Failure<unknown, never>): Task.Ended =>
  Cause.squash(exit.cause) instanceof ActorError || Cause.hasInterruptsOnly(exit.cause)
    ? Task.result(Exits.ofEncoded(exit))
    : {
      _tag: "Parked",
      pause: { status: "paused", error: new Error(`it cannot send "${name}": ${Exits.reasonOf(exit.cause)}`) }
    }

const errorSchemas = new WeakMap<Schema.Top, Schema.Top>()

/** A call or a message of a body. */
export interface Outgoing {
  readonly name: string

  readonly digest: string | undefined
}

/** A call is tried again like a step if its handler dies, or if it is refused, as at a paused inbox. Without a timeout of its own, it is also repeated until the actor answers. */
export const call = <R>(
  body: Body,
  outgoing: Outgoing,
  { errorSchema, successSchema }: Exits.Schemas,
  hasTimeout: boolean,
  withKey: (idempotencyKey: string) => Effect.Effect<unknown, unknown, R>
): Effect.Effect<unknown, unknown, R> => {
  if (!errorSchemas.has(errorSchema)) errorSchemas.set(errorSchema, Schema.Union([ActorError, errorSchema]))
  const schemas = { successSchema, errorSchema: errorSchemas.get(errorSchema)! }
  const work = Task.withInstance(({ key }) =>
    Effect.flatMap(
      Effect.exit(withKey(key) as Effect.Effect<unknown, unknown>),
      (exit): Effect.Effect<Task.Ended, unknown> => {
        const cause = Exit.isFailure(exit) ? exit.cause : Cause.empty
        // A handler that dies commits nothing. But the schema may also refuse the answer of one that has succeeded.
        if (Cause.hasDies(cause)) {
          return Effect.succeed({ ...Task.failure(cause), hasNoEffect: !Schema.isSchemaError(Cause.squash(cause)) })
        }
        const error = Cause.squash(cause)
        // A refusal has no cause.
        return error instanceof ActorError && (!hasTimeout || error.cause === undefined)
          ? Effect.failCause(cause)
          : Effect.map(Exits.encode(schemas, exit), (json) => Task.result(json))
      }
    )
  )
  return Effect.flatten(body.perform({
    ...schemas,
    kind: "call",
    ...numbered(body, "call", outgoing),
    outlastsBody: true,
    policy: Attempts.defaults,
    work
  }))
}

const Text = Schema.NullOr(Schema.String)

/** The journal has the state of an actor as it was stored, so a newer program migrates it. */
export const read = <A, E extends { readonly message: string }>(
  given: string,
  stored: Effect.Effect<string | null, E>,
  decode: (text: string | null) => Effect.Effect<A>
): Effect.Effect<A, E> =>
  match(
    () => Effect.flatMap(stored, decode),
    Effect.fnUntraced(function*(body) {
      const name = body.numbered("read", given)
      const work = Task.inFiber(() =>
        Effect.map(persistently("read a state")(stored), (text) => Task.result(Exits.success(text)))
      )
      const result = Effect.flatten(body.perform({ ...nothing, successSchema: Text, kind: "read", name, work }))
      const text = yield* body.orBlock(result, `it cannot record ${given}, so read that within a step`)
      return yield* body.orBlock(decode(text as string | null), `it cannot read ${given}`)
    })
  )

/** The message commits with its entry. */
export const send = <E, R>(
  body: Body,
  outgoing: Outgoing,
  sent: Effect.Effect<void, E, R>
): Effect.Effect<void, never, R> =>
  once(body, numbered(body, "send", outgoing), Effect.orDie(sent) as Effect.Effect<void>, "transactional")

const numbered = (
  body: Body,
  kind: "call" | "send",
  { digest, name }: Outgoing
): Pick<Task.Task, "name" | "digest"> => ({
  name: body.numbered(kind, name),
  digest
})
