/** The work of an actor: calls, which are only in memory, and sent messages, which are in its inbox. */
import { type Effect, Result } from "effect"
import type { Message, Trace } from "@dkv/shards/storage/encoding/Message"
import type { InboxEntry } from "@dkv/shards/delivery/inbox/Mailboxes"
import type { Address, Layout } from "@dkv/shards/storage/Layout"
import type { CallReceipts } from "@dkv/shards/storage/CallReceipts"

export type Job = Call | Sent

export interface Call {
  readonly _tag: "Call"
  /** It stays the same when its caller sends it again. */
  readonly id: string
  readonly address: Address
  readonly message: Message
  readonly trace: Trace | undefined
  /** It does not start after this time of the monotonic clock. */
  readonly deadline: number
  /** Its connection, and its number there. */
  readonly receipts: CallReceipts
  readonly number: number
  /** Takes an `Answer` as JSON. */
  readonly answer: (json: string) => void
  /** It runs after the messages up to this revision, which were there when it arrived. */
  after: number
}

/** The job for one message in the inbox. */
export interface Sent {
  readonly _tag: "Sent"
  readonly entry: InboxEntry
  readonly message: Message
  readonly trace: Trace | undefined
  /** It may have run in a process that has died. */
  isSuspect: boolean
  /** Set while a suspect may run. Call it after the attempt. */
  leave?: ((hasCommitted: boolean) => void) | undefined
  /** The pause after a defect, or undefined if there is no further attempt. */
  pauseAfter?: (defect: unknown) => Effect.Effect<number | undefined>
  /** When the timer whose tick it is repeats. No attempt begins after that. */
  nextTickAt?: number | undefined
  /** Its handler does not run again. It pauses its inbox, or is listed as failed. */
  verdict?: { readonly defect: unknown; readonly isCancelled?: true } | undefined
  stall?: Stall | undefined
  /** The hook for trouble has got that it is blocked. */
  isReported?: true
}

/** Why a job does not end. */
export interface Stall {
  readonly status: "blocked" | "paused" | "retrying" | "running"
  readonly reason: string
  /** On the monotonic clock. */
  readonly since: number
}

/** The call has not taken effect, and its caller repeats it after a pause. */
export const putOff = (call: Call, wait: string): void => call.answer(JSON.stringify({ wait }))

/** The last part of the key that stores the result of a job, if it has one. */
export const resultNameOf = ({ message: { key } }: Pick<Job, "message">): string | undefined =>
  key === undefined ? undefined : `=${key}`

/**
 * Where else its result may be. That is the alias of a derived key. And 0.3.0 has stored the result of a request over HTTP elsewhere
 * if another call had used its key. It did so only with `authorize`, which makes a list of the user and the key.
 */
const spareNameOf = ({ message: { alias, key, name } }: Pick<Job, "message">): string | undefined =>
  alias ?? (key?.startsWith("[") === true ? JSON.stringify([name, key]) : undefined)

/**
 * 0.3.0 has given a request without `authorize` the key `k`, and today it gets `[null,"k"]`. A message of that release may still
 * arrive, before or after its repeat. It has no fingerprint. This is the name of the result of the other one.
 */
const twinNameOf = ({ fingerprint, key, step }: Message): string | undefined => {
  if (fingerprint === undefined) return step === undefined ? `=${JSON.stringify([null, key])}` : undefined
  const [, given] = /^\[null,(".*")\]$/s.exec(key!) ?? []
  return given && Result.getOrUndefined(Result.try(() => `=${JSON.parse(given)}`))
}

/** The keys of its result, of its spare result, and of the mark of its attempt or its twin. A twin may take the place of the spare result. */
export const resultKeysOf = (layout: Layout, address: Address, job: Pick<Job, "message">): Array<string> =>
  job.message.key === undefined
    ? []
    : [resultNameOf(job), spareNameOf(job), job.message.attempt?.mark ?? twinNameOf(job.message)]
      .filter((name) => name !== undefined).map((name) => layout.result(address, name))
