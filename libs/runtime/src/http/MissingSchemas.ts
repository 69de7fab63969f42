/** Input from outside needs a schema. A type of TypeScript checks nothing: a form sends `"5"`, and `10 + "5"` is `"105"`. */
import { Effect, Predicate, Schema } from "effect"
import { EntityId } from "effect/cluster"
import * as Troubles from "@dkv/shards/delivery/outbox/Troubles"
import * as Problem from "@dkv/shards/delivery/relay/Problem"
import { timeOf } from "@dkv/workflows/journal/Format"
import { Actors } from "../actors/ActorsService.ts"

/** `id` is that of the actor, or the key of the run. */
export type Validator = (json: unknown, id: string) => Effect.Effect<unknown, Problem.Problem, Actors>

/** Only the async API can leave a schema out. It then adds no check, except `ownChecks`. */
export const isMissing = (schema: Schema.Top, ownChecks: number = 0): boolean =>
  Schema.resolveAnnotations(schema)?.["dkv/parse"] !== undefined && (schema.ast.checks?.length ?? 0) <= ownChecks

/** For a call or an event without a schema. Anyone may send a payload, so only the first refusal is reported. */
export const noPayload = (kind: "call" | "event", type: string, name: string): Validator => {
  const title = `the ${kind} ${name} of ${type} has refused a payload from outside`
  const remedy = kind === "call"
    ? `add payloads: { ${name}: z.object({ … }) } to the actor`
    : `write event("${name}", z.object({ … }))`
  const error = `the ${kind} ${name} of ${type} has no schema, so it takes no payload from outside: ${remedy}`
  let isReported = false
  return Effect.fnUntraced(function*(json, id) {
    if (isNothing(json)) return undefined
    if (!isReported) {
      isReported = true
      yield* Effect.logError(error)
      isReported = yield* report({ name: type, id, title, error })
    }
    return yield* Effect.fail(Problem.make("invalid_argument", error))
  })
}

const isNothing = (json: unknown): boolean =>
  json === undefined || json === null || (Predicate.isObject(json) && Object.keys(json).length === 0)

/** Returns false if the report may not be stored. */
const report = (
  fields: Pick<Troubles.Trouble, "error" | "id" | "name" | "title">
): Effect.Effect<boolean, never, Actors> =>
  Actors.use(({ commits, sender, sharding }) => {
    if (!sender.troubles.hasHook) return Effect.succeed(true)
    const key = sender.nextId()
    const { group, id } = sharding.getShardId(EntityId.make(fields.id), "default")
    const address = { shardId: { group, id }, entityType: fields.name, entityId: fields.id }
    const stop = { kind: "message", status: "failed", stack: undefined, isDeclared: false } as const
    const stored = commits.attempt((changes) =>
      Troubles.report(sender, changes, address, { ...fields, ...stop, key, sinceMillis: timeOf(key) })
    )
    return Effect.orElseSucceed(stored, () => false)
  })
