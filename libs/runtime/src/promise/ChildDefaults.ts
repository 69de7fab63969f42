/**
 * The key of a child may come from a default that its schema generates:
 *
 *     payload: z.object({ id: z.string().default(() => randomUUID()), to: z.string() })
 *
 * Each replay must find the same child. So the turn that starts it stores the fields that the schema has added.
 */
import { Effect, Record } from "effect"
import { isDeepStrictEqual } from "node:util"
import * as ErrorValues from "@dkv/shards/base/errors/ErrorValues"
import * as Limits from "@dkv/shards/base/Limits"
import type { Body } from "@dkv/workflows/body/Body"
import * as Exits from "@dkv/workflows/journal/Exits"
import * as Format from "@dkv/workflows/journal/Format"

type Fields = Readonly<Record<string, unknown>>

interface Child {
  readonly _tag: string
  readonly idempotencyKey: (payload: never) => string
}

/** `copy` is the `given` payload with its defaults. `draw` makes another one with the chance of the run, which outlasts a restore. */
export const stable = (
  body: Body,
  { _tag, idempotencyKey }: Child,
  given: unknown,
  copy: unknown,
  draw: () => Effect.Effect<unknown, unknown, unknown>
): Effect.Effect<unknown, unknown, unknown> => {
  const { state: { journal, markers, turn }, surroundings } = body
  const keyOf = (payload: unknown): string => surroundings.withRandomBytes(() => idempotencyKey(payload as never))
  if (keyOf(copy) === keyOf(given)) return Effect.succeed(copy)
  const name = body.numbered("marker", `defaults of ${_tag}`)
  const stored = journal.entries.get(Format.memoKeyOf(name))?.exit as Exits.Success | undefined
  // An earlier release has refused this child, and the body has gone on without it.
  if (stored === undefined && turn.kind === "exact") return Effect.die(new Error(unstable(_tag)))
  const drawn = surroundings.withRandomBytes(() => Effect.runSync(draw() as Effect.Effect<Fields>))
  const added = stored?.value ??
    ErrorValues.encode(Record.filter(drawn, (value, at) => !isDeepStrictEqual(value, (given as Fields)[at])))
  const payload = { ...drawn, ...ErrorValues.decode(added) as Fields }
  // The function of the key may draw values too, and so may a transform.
  const isStable = surroundings.withRealChance(() => keyOf(payload) === keyOf({ ...payload }))
  if (!isStable || JSON.stringify(added).length > Limits.inlineBytesMax) return Effect.die(new Error(unstable(_tag)))
  if (stored === undefined) markers.push({ ...Format.memo(name, turn.at, {}), exit: Exits.success(added) })
  return Effect.succeed(payload)
}

const unstable = (name: string): string =>
  `the key of the child ${name} would be another one in each replay: give its fields yourself, from run.key or randomUUID()`
