/** The options of a put: their types, their checks, and the operation that they make. All calls that put a key use this. */
import { LeaseId } from "@dkv/protocol"
import type { Operation } from "@dkv/protocol"
import { Effect } from "effect"
import type { Duration } from "effect"
import * as Is from "../arguments/Arguments.ts"
import { type CallOptions, millisOf } from "../arguments/CallOptions.ts"
import * as KeyText from "../arguments/KeyText.ts"
import { ClientError } from "../ClientError.ts"
import { type Bytes, bytesOf, isCount } from "./Range.ts"

/** How long a key stays; without either, for good. */
export interface Lasting {
  /** Id of a lease. When it ends, the key is deleted. */
  readonly lease?: Operation.LeaseId | undefined
  /**
   * The key is deleted after this time, or up to two seconds later, unless it is put again. Whole seconds; parts are
   * rounded up. Not together with `lease`.
   */
  readonly ttl?: Duration.Input | undefined
}

export interface PutOptions extends CallOptions, Lasting {}

export const optionNames: Readonly<Record<keyof Lasting, true>> = { lease: true, ttl: true }

export const checkOptions: Is.Check = Is.optional(
  Is.object(
    {
      lease: Is.optional(
        Is.must("the id of a lease, such as lease.id", (id) => typeof id === "number" || typeof id === "bigint")
      )
    },
    "{ ttl: \"10 minutes\" }"
  )
)

export type Put = Extract<Operation.Change, { readonly _tag: "Put" }>

export const make = (key: Bytes, value: Bytes, { lease, ttl }: Lasting = {}): Effect.Effect<Put, ClientError> => {
  const put = { _tag: "Put", key: KeyText.bytesOf(key), value: bytesOf(value) } as const
  if (lease !== undefined && !LeaseId.isValid(lease)) return invalidLease(lease)
  if (ttl === undefined) return Effect.succeed(lease === undefined ? put : { ...put, lease })
  const seconds = Math.ceil(millisOf(ttl) / 1000)
  if (lease !== undefined) return invalid("a key has a lease or a time to live, but not both")
  return isCount(seconds) && seconds > 0
    ? Effect.succeed({ ...put, ttl: seconds })
    : invalid("ttl is no time to live: write for example \"30 seconds\"")
}

export const invalidLease = (id: Operation.LeaseId): Effect.Effect<never, ClientError> =>
  invalid(LeaseId.invalidMessage(id))

const invalid = (message: string): Effect.Effect<never, ClientError> =>
  Effect.fail(new ClientError({ reason: "Invalid", message }))
