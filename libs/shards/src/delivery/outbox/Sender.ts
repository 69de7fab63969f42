/** Writes messages for actors. */
import type { Effect } from "effect"
import type { Snowflake } from "effect/cluster"
import { type Message, tag, type Trace } from "../../storage/encoding/Message.ts"
import * as Limits from "../../base/Limits.ts"
import type { ShardOwners } from "../../placement/ShardOwners.ts"
import type { Session } from "../../placement/Session.ts"
import type { Changes } from "../../storage/Changes.ts"
import type { Address } from "../../storage/Layout.ts"
import * as Records from "../../storage/Records.ts"
import type { Store } from "../../storage/Store.ts"
import type { Reserve } from "../../storage/space/Reserve.ts"

export interface Outgoing {
  readonly address: Address
  readonly message: Message
  readonly trace?: Trace | undefined
  readonly deliverAt?: number | undefined
}

export type Ask = (
  request: Pick<Outgoing, "address" | "message"> & { readonly trace: undefined; readonly deadline: number }
) => Effect.Effect<object>

export interface Sender {
  readonly store: Store
  readonly session: Session
  readonly owners: ShardOwners
  readonly reserve: Reserve
  /** Whether the program has a hook for `Troubles.ts`, the reports so far, and how to call other runners before one. Mutable. */
  readonly troubles: { hasHook: boolean; count: number; ask?: Ask }
  readonly nextId: () => string
  /** Adds a message to a commit. Throws if it is too large. */
  readonly write: (
    changes: Changes,
    outgoing: Outgoing
  ) => { readonly requestId: string; readonly key: string }
}

export const make = (
  store: Store,
  session: Session,
  owners: ShardOwners,
  reserve: Reserve,
  generator: Snowflake.Snowflake.Generator
): Sender => {
  const { layout } = store
  const nextId = (): string => String(generator.nextUnsafe())
  const write: Sender["write"] = ({ writes }, { address, deliverAt, message, trace }) => {
    const name = { requestId: nextId(), address, tag }
    // The key below `request/` lists a timer by its actor.
    const isSingle = deliverAt === undefined || undefined
    const record: Records.Request = {
      envelope: { _tag: "Request", ...name, payload: message, headers: {}, ...trace },
      deliverAt,
      isSingle
    }
    const value = Records.encode(record)
    if (value.length > Limits.recordBytesMax) throw Records.tooLarge(record, value.length)
    const key = deliverAt === undefined ? layout.pending(name) : layout.timer(name, deliverAt)
    writes.set(key, value)
    if (isSingle === undefined) writes.set(layout.request(name), value)
    return { requestId: name.requestId, key }
  }
  return { store, session, owners, reserve, troubles: { hasHook: false, count: 0 }, nextId, write }
}
