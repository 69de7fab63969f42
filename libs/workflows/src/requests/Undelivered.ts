/**
 * An event or a start that no run can take, from a sender that must continue: a handler, a step or a body.
 *
 * It becomes a message to an actor of dkv, whose handler fails. So it is an ordinary failed message, with the limit of that list. An
 * operator's retry runs that handler again, which then tries to deliver it. Nothing lies below the keys of the run, so it outlasts that.
 */
import type { Notice } from "@dkv/shards/storage/Changes"
import { type Message, tag } from "@dkv/shards/storage/encoding/Message"
import type { Address } from "@dkv/shards/storage/Layout"
import * as Records from "@dkv/shards/storage/Records"
import * as Format from "../journal/Format.ts"
import type { Store } from "@dkv/shards/storage/Store"

export const type = "dkv/Undelivered"

/** The payload of the call `emit`. */
export interface Event extends Pick<Format.Event, "name" | "exit"> {
  readonly address: Address
  /** `deferred` is Effect's own, which may get the same value twice. */
  readonly kind: "repeated" | "single" | "deferred"
  readonly idempotencyKey?: string | undefined
  /** Why its sender could not store it. With that, only a retry delivers it: it must not reach the next run of its key by itself. */
  readonly refusal?: string
}

/** The payload of the call `start`. Its commit has found a run with its key. */
export interface Start {
  readonly start: Format.Row
  /** From `FirstPayload.shapeOf`. */
  readonly given: unknown
}

type Sent = Pick<Message, "key" | "step"> & ({ name: "emit"; input: Event } | { name: "start"; input: Start })

/** The write that sends it. The id of the actor has the name of the workflow, and the key of the run if that is known. */
export const messageOf = (
  { nextId, store: { layout } }: { readonly nextId: () => string; readonly store: Store },
  run: Address,
  runKey: string | undefined,
  message: Sent
): Notice => {
  const address = { ...run, entityType: type, entityId: `${Format.nameOf(run)}/${runKey ?? run.entityId}` }
  const row = Format.row(nextId(), address, tag, undefined, message)
  return { key: layout.pending(row.envelope), value: Records.encode({ ...row, isSingle: true }) }
}

/** The engine and the workers of a queue repeat their events, and may send them late. */
export const isOfEngine = (name: string): boolean =>
  Format.isControl(name) || Format.isRace(name) || name.startsWith(Format.clockPrefix) ||
  name.startsWith(Format.jobPrefix)
