/** The keys of a permission, as they are typed and as they are printed. */
import type { Admin } from "@dkv/protocol"
import { Effect, Option } from "effect"
import { Argument } from "effect/cli"
import { behindAll, first, prefixBounds } from "../cluster/KeyBounds.ts"
import * as Notation from "../keys/Notation.ts"
import * as Params from "../Params.ts"
import * as Text from "../terminal/Text.ts"
import { wrong } from "../UsageError.ts"

const unbounded = Uint8Array.of(0)

const isSame = (one: Uint8Array, other: Uint8Array): boolean => Buffer.compare(one, other) === 0

/** A range as people read it. */
export const rangeText = ({ end, key }: Pick<Admin.Permission, "key" | "end">): string => {
  const from = Text.inList(key, "text")
  if (end.length === 0) return from
  if (isSame(end, unbounded)) return isSame(key, first) ? "everything" : `${from} and all after it`
  return isSame(prefixBounds(key).end, end) ? `${from}*` : `${from} to ${Text.inList(end, "text")}`
}

export const permissionText = (permission: Admin.Permission): string => `${permission.kind} ${rangeText(permission)}`

export const rangeFlags = {
  key: Argument.optional(Params.argument("key", "The key, or the first one")),
  end: Argument.optional(Params.argument("end", "The end, which is not included")),
  prefix: Params.textOption("prefix", "TEXT", "All keys that begin with this; an empty text means everything"),
  ...Notation.flags
}

export const rangeOf = Effect.fnUntraced(function*(given: {
  readonly key: Option.Option<string>
  readonly end: Option.Option<string>
  readonly prefix: Option.Option<string>
  readonly escaped: boolean
  readonly base64: boolean
}) {
  const notation = yield* Notation.notationOf(given)
  if (Option.isSome(given.prefix)) {
    if (Option.isSome(given.key)) return yield* wrong("--prefix and KEY exclude each other: give one of them")
    const { end, key } = prefixBounds(yield* Notation.bytesOf("the prefix", given.prefix.value, notation))
    return { key, end: isSame(end, behindAll) ? unbounded : end }
  }
  if (Option.isNone(given.key) || given.key.value === "") return yield* wrong("name a KEY, or --prefix TEXT")
  const pattern = /^(.*)\*$/s.exec(given.key.value)
  if (pattern !== null && !given.escaped && !given.base64) {
    return yield* wrong(`"${given.key.value}" is a single key: write --prefix ${pattern[1] || "''"} for all below it`)
  }
  const key = yield* Notation.bytesOf("the key", given.key.value, notation)
  if (Option.isNone(given.end)) return { key, end: new Uint8Array(0) }
  if (given.end.value === "") return { key, end: unbounded }
  const end = yield* Notation.bytesOf("the end", given.end.value, notation)
  return Buffer.compare(key, end) < 0 ? { key, end } : yield* wrong("no key comes before the end of this range")
})
