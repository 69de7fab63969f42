/** The values of the keys in `Layout`. All are JSON. */
import { PayloadError } from "../base/errors/PayloadError.ts"
import * as Limits from "../base/Limits.ts"
import { Client } from "@dkv/client"
import type { Envelope, Reply } from "effect/cluster"
import type { Name } from "./Layout.ts"

/** The value of `request/`, and of a timer. */
export interface Request {
  readonly envelope: Envelope.PartialRequestEncoded
  readonly key?: string | undefined
  readonly deliverAt?: number | undefined
  /** It is only in its inbox, and has no key below `request/`. */
  readonly isSingle?: true | undefined
}

/** A request in an inbox. Its caller writes the two signals into it, so they end with the request. */
export interface Pending extends Request {
  readonly ack?: { readonly id: string; readonly replyId: string } | undefined
  readonly interrupt?: string | undefined
  /** Its attempts are used up. It holds its inbox until an operator removes this field, or the message. */
  readonly paused?: { readonly reason: string; readonly sinceMillis: number } | undefined
}

/** The chunks that were not acknowledged when it was written, and then the newest reply. */
export interface Replies extends Name {
  readonly replies: ReadonlyArray<Reply.Encoded>
}

/**
 * What to remove when its time is over. The keys are without the prefix. The first was written at `revision`, or else together with
 * this record. If it has changed since, nothing is removed.
 */
export interface Finished {
  readonly keys: readonly [string, ...ReadonlyArray<string>]
  readonly revision?: number
  readonly step?: StepOfRun | undefined
  /** It stays while one of these keys exists: those of a message whose handler may repeat the call. */
  readonly heldBy?: ReadonlyArray<string> | undefined
  /** The failed ticks of a repeating timer that this failed message stands for. */
  readonly ticks?: number
}

/** The keys from one up to another, which is not included. */
export type Range = Readonly<Record<"from" | "to", string>>

/** `step` is the key of its entry, and `generation` that of the run's head. */
export type StepOfRun = readonly [entityType: string, entityId: string, step: string, generation: number]

/** A message or a call that does not end. An operator cancels a call by making this value empty. */
export interface Notice {
  readonly type: string
  readonly id: string
  readonly message: string
  readonly name: string
  readonly status: "blocked" | "paused" | "retrying" | "running"
  readonly reason: string
  /** What an operator can do about a paused message. */
  readonly remedy?: string
  readonly sinceMillis: number
  readonly isCall: boolean
  /** The name of its timer. */
  readonly timer?: string
}

/** A call is not in the store, and a timer has to be set again. */
export const isCancelledByRunner = ({ isCall, status, timer }: Notice): boolean =>
  isCall || (timer !== undefined && status !== "blocked" && status !== "paused")

export const encode = (record: object): Uint8Array => Buffer.from(JSON.stringify(record))

export const decode = <A>({ value }: Pick<Client.KeyValue, "value">): A => JSON.parse(Client.text(value)) as A

/** Undefined if the value is no request. So a key that was written by hand does not stop its shard. */
export const decodePending = (stored: Client.KeyValue): Pending | undefined => {
  try {
    const record = decode<Pending>(stored)
    const { address, requestId, tag } = record.envelope
    const texts = [address.entityType, address.entityId, address.shardId.group, tag]
    return texts.every((text) => typeof text === "string") && /^-?\d+$/.test(requestId) ? record : undefined
  } catch {
    return undefined
  }
}

export const nameOf = ({ envelope: { address, requestId, tag }, key }: Request): Name => ({
  requestId,
  address,
  tag,
  key
})

export const exitOf = ({ replies }: Replies): Reply.WithExitEncoded | undefined => {
  const last = replies.at(-1)
  return last?._tag === "WithExit" ? last : undefined
}

/** The replies after the acknowledged one. */
export const unacknowledged = <A extends Reply.Encoded>(
  replies: ReadonlyArray<A>,
  pending: Pending | undefined
): ReadonlyArray<A> => replies.slice(replies.findIndex(({ id }) => id === pending?.ack?.replyId) + 1)

export const tooLarge = (
  { envelope: { address, tag } }: Request,
  bytes: number
): PayloadError => {
  const message = `the message ${tag} for ${address.entityType} has ${bytes} bytes, and the limit is ` +
    `${Limits.recordBytesMax}: store the data elsewhere, and send its name`
  return new PayloadError({ message, issues: [{ path: [], message }] })
}
