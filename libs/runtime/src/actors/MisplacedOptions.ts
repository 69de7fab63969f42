/** Finds the options of a call that stand in the place of its payload. There, an idempotency key would prevent no repeat. */
import { Effect, Predicate, Schema } from "effect"
import type { Target } from "./ActorClient.ts"
import { Mistake } from "@dkv/shards/base/errors/Mistake"
import { shown } from "@dkv/shards/base/ValueText"

const options: ReadonlyArray<string> = ["idempotencyKey", "onRetry", "timeout", "delay"]

/** What a call says about its payload: that it has none, nothing, or its schema. */
export type Declared = "none" | "any" | "schema"

/**
 * Throws if a call without options has them in its payload.
 *
 * @param checked what the schema has made of the payload
 */
export const refuse = (name: string, declared: Declared, payload: unknown, checked: unknown): void => {
  if (!Predicate.isObject(payload)) return
  const hasKey = payload.idempotencyKey !== undefined
  if (!hasKey && declared !== "none") return
  const fields = Object.keys(payload)
  if (declared !== "schema" && fields.length > 0 && fields.every((field) => options.includes(field))) {
    throw new Mistake(
      `${shown(payload)} would be the payload of ${name}. For options, write ${name}(undefined, ${shown(payload)}). ` +
        "For a payload, give the call a schema"
    )
  }
  if (hasKey && !Predicate.hasProperty(checked, "idempotencyKey")) {
    throw new Mistake(
      `the schema of ${name} drops the idempotencyKey in its payload: write ${name}(payload, { idempotencyKey }), or leave it out`
    )
  }
}

/** The same for a call with Effect, where the mistake is a defect. A payload that does not fit its schema is left to the call. */
export const unless = <A, E, R>(
  { codecs: { rpc: { _tag: name, payloadSchema } } }: Target,
  payload: unknown,
  given: unknown,
  call: Effect.Effect<A, E, R>
): Effect.Effect<A, E, R> => {
  if (given !== undefined || !Predicate.isObject(payload)) return call
  if (payloadSchema === Schema.Void) return Effect.suspend(() => (refuse(name, "none", payload, undefined), call))
  if (payload.idempotencyKey === undefined) return call
  return Effect.matchEffect(payloadSchema.makeEffect(payload), {
    onFailure: () => call,
    onSuccess: (checked) => (refuse(name, "schema", payload, checked), call)
  })
}
