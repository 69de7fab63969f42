/** What travels to an actor, and back. Payloads and results are JSON. */
import { Predicate } from "effect"
import type { Envelope } from "effect/cluster"
import type { Trace } from "../../base/Spans.ts"
import type { Entity } from "../Layout.ts"
import type { StepOfRun } from "../Records.ts"

export interface Message {
  readonly name: string
  readonly input: unknown
  /** The idempotency key. */
  readonly key?: string
  /** Only if dkv has derived the key: the name of its result. See `DerivedKeys.ts`. */
  readonly alias?: string
  /** With `alias`. */
  readonly attempt?: Attempt
  /** Of the name and the payload, if the message has a key. Its result is only for the same request. */
  readonly fingerprint?: string
  /** Its sender waits for a stored reply. Only callers of layout 1 set it. */
  readonly isAwaited?: boolean
  readonly timer?: Timer
  /** It is a timer without a name. */
  readonly isTimer?: true
  /** Of a direct start, which is never stored: its caller takes the result of the run as the answer. */
  readonly takesResult?: true
  /** The user for whom it was sent. */
  readonly caller?: string
  /** The step that has sent it with that key. The result is kept for as long as the step may repeat it. */
  readonly step?: StepOfRun | undefined
  /** The same for the handler of a sent message, as in `Records.Finished`. */
  readonly heldBy?: ReadonlyArray<string> | undefined
  /** The same for the handler of a call without a key: the time for which its caller may still repeat that. */
  readonly repeatsForMillis?: number | undefined
  /** It was a failed message. So it runs again although its key has an error as its result. */
  readonly hasFailed?: true
}

/** The attempt of a step or a handler that has sent a message. See `DerivedKeys.ts`. */
export interface Attempt {
  readonly id: string
  /** The name of a result that all attempts share at this actor. It shows that one of them has made two different calls. */
  readonly mark: string
  /** This attempt has changed the actor by another call before. */
  readonly followsOther?: true
  /** The program has said what a retry does with this call. */
  readonly isChosen?: true
}

/** Of a timer with a name. It repeats if it has an interval or a cron expression. */
export interface Timer {
  readonly name: string
  /** From its second tick on: the id of the first. Each tick is another message, and an operator names them all by this id. */
  readonly id?: string | undefined
  readonly everyMillis?: number
  readonly cron?: readonly [expression: string, timeZone: string]
}

export const repeats = (timer: Timer | undefined): timer is Timer => (timer?.cron ?? timer?.everyMillis) !== undefined

/** An error of the user is a result too, because an idempotency key stores it. */
export interface Outcome {
  readonly isError?: boolean
  readonly output: unknown
  /** The message, if that had a fingerprint, and this is stored. */
  readonly of?: { readonly name: string; readonly fingerprint: string }
  /** It is the mark of the attempt with this id, and no result. */
  readonly markedBy?: string
}

/** After a defect with `isMistake`, a repeat would get the same one. */
export type Final = Outcome | { readonly defect: unknown; readonly isMistake?: boolean }

/** `wait` and `refused` have the reason why a call has not taken effect. After `wait`, its caller repeats it. */
export type Answer = Final | { readonly wait: string } | { readonly refused: string }

export type { Trace }

/** In the store, a message is a request of Effect with this tag. */
export const tag = "send"

/** The request of an entity counts as a call with the name of its tag. */
export const of = (envelope: Envelope.PartialRequestEncoded): Message => {
  const { payload } = envelope
  const isCall = envelope.tag === tag && Predicate.hasProperty(payload, "name") && typeof payload.name === "string" &&
    "input" in payload
  return isCall ? payload as Message : { name: envelope.tag, input: payload }
}

export const traceOf = (
  { sampled = true, spanId, traceId, traceState }: { readonly [Field in keyof Trace]?: Trace[Field] | undefined }
): Trace | undefined =>
  traceId === undefined || spanId === undefined
    ? undefined
    : { traceId, spanId, sampled, ...traceState !== undefined && { traceState } }

/** Why a message does not run, if its key has the result of another request. 0.3.0 has stored most results without `of`. */
export const conflictOf = (entity: Entity, message: Message, { markedBy, of }: Outcome): string | undefined => {
  const { fingerprint, key, name } = message
  if (of === undefined || fingerprint === undefined || of.fingerprint === fingerprint) return undefined
  if (markedBy !== undefined) {
    return `${
      titleOf(entity, message)
    } has not run, because an earlier attempt has made it, and its call ${of.name} may have ` +
      `taken an earlier one back. Give each of these calls { onRetry: "repeat" } if each attempt needs it, as with a lock, ` +
      `or { onRetry: "skip" } if it must take effect once`
  }
  if (key === undefined || message.alias !== undefined) {
    return `${
      titleOf(entity, message)
    } has not run, because an earlier attempt has made this call with another payload, ` +
      "so it may be a repeat: give it the same payload in each attempt, or an idempotencyKey of its own"
  }
  const other = of.name === name ? "another payload" : `the call ${of.name}`
  return `${titleOf(entity, message)} has not run, because its idempotency key ${
    JSON.stringify(key)
  } was used for ${other}: ` +
    "give each request an idempotencyKey of its own"
}

export const titleOf = ({ entityId, entityType }: Entity, { name }: Pick<Message, "name">): string =>
  `${name} of ${entityType} ${JSON.stringify(entityId)}`
