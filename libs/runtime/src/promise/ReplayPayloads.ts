/** The key and the payload that each replay of an async body gets. */
import { Predicate, Result } from "effect"
import { isDeepStrictEqual } from "node:util"
import * as Limits from "@dkv/shards/base/Limits"
import { type Body } from "@dkv/workflows/body/Body"
import * as Exits from "@dkv/workflows/journal/Exits"
import * as Format from "@dkv/workflows/journal/Format"
import * as ErrorValues from "@dkv/shards/base/errors/ErrorValues"
import * as Schemas from "./Schemas.ts"

/**
 * The stored key, because a deploy may change the function. Released programs name the children of each round of `continueWith`
 * after the key of its payload, so later rounds have none. Nor has a run whose key was cut off.
 */
export const storedKey = ({ head, start }: Body["state"]["journal"]): string | undefined =>
  head?.generation === undefined && start!.ownKey?.length !== Limits.namePartLengthMax ? start!.ownKey : undefined

/**
 * The output of the schema. The stored input has its defaults, but a transform may generate more:
 *
 *     z.object({ id: z.string() }).transform((order) => ({ ...order, token: nanoid() }))
 *
 * So if the schema changes the input, the first turn stores the fields in which two outputs differ.
 */
export const parse = <A>(body: Body, schema: Schemas.Standard<unknown, A> | undefined, stored: unknown): A => {
  const { journal, markers, turn } = body.state
  const input = ErrorValues.decode(stored)
  const parsed = (): A => body.surroundings.withRealChance(() => Schemas.parse(schema, input))
  const payload = parsed()
  if (!Predicate.isObject(payload) || payload === input) return payload
  const recorded = journal.entries.get(Format.keyOf(Format.payloadStep))?.exit
  if (recorded?._tag === "Success") {
    return Object.assign(Object.isFrozen(payload) ? { ...payload } : payload, ErrorValues.decode(recorded.value))
  }
  if (turn.kind !== "new" || isDeepStrictEqual(payload, input)) return payload
  const other = parsed() as typeof payload
  const generated = Object.entries(payload).filter(([name, value]) =>
    !isDeepStrictEqual(value, other[name]) && Result.isSuccess(Result.try(() => ErrorValues.encode(value)))
  )
  const exit = Exits.success(ErrorValues.encode(Object.fromEntries(generated)))
  const bytes = generated.length > 0 ? Buffer.byteLength(JSON.stringify(exit)) : 0
  if (bytes > Limits.inlineBytesMax) {
    throw new Error(
      `its schema generates other values at each reading in ${
        generated.map(([name]) => name).join(", ")
      }. Those fields have ` +
        `${bytes} bytes, and the limit is 1 MiB: generate the values with a default of the schema, or in a step`
    )
  }
  if (generated.length > 0) markers.push({ ...Format.payloadStep, startedAt: turn.at, isOptional: true, exit })
  return payload
}
