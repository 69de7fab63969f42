/** Results without the types of Effect: each `Option` becomes its value, or undefined. */
import { KeyValues } from "@dkv/protocol/internal"
import { Option } from "effect"

export type Plain<A> = A extends Option.None<unknown> ? undefined
  : A extends Option.Some<infer Value> ? Plain<Value>
  : A extends Uint8Array | ReadonlyMap<unknown, unknown> ? A
  : A extends object ? { readonly [Name in keyof A]: Plain<A[Name]> }
  : A

export const plain = <A>(result: A): Plain<A> => convert(result) as Plain<A>

const convert = (result: unknown): unknown => {
  if (typeof result !== "object" || result === null || result instanceof Uint8Array || result instanceof Map) {
    return result
  }
  if (Array.isArray(result)) return result.map(convert)
  if (Option.isOption(result)) return convert(Option.getOrUndefined(result))
  const fields: Record<string, unknown> = { ...result }
  for (const name in fields) fields[name] = convert(fields[name])
  return KeyValues.withJson(fields)
}
