/**
 * Gives an idempotency key to each call and send of code that dkv may run again: a step, or a handler. So a later attempt repeats
 * nothing that an earlier one has committed.
 *
 * A request has two names at its actor:
 *
 * 1. Its `alias` counts the equal requests of the attempt. A repeat finds its result there, in whatever order the attempts call.
 * 2. Its `key` counts all calls with that name. If the alias has no result and the key has one, the payload has changed between two
 *    attempts. The request may be a repeat or a new one, so it is refused.
 *
 * A call that has committed nothing stores no result, and the next equal call gets the same names:
 *
 *     A step calls `tryTake` until the third call succeeds. In the next attempt, the first call gets that result, and takes nothing.
 *
 * An attempt may take a call back, and nothing shows that:
 *
 *     A step calls `lock`, fails, and calls `release` in `finally`. The next attempt must not get the old result of `lock`.
 *
 * That looks like `debit` and then `addPoints`, which must not run again. So an attempt that changes one actor by two different calls
 * leaves a _mark_ there. With that, a repeat is refused, unless the program has chosen with `onRetry`.
 */
import { Context, Effect, Exit } from "effect"
import { hash } from "node:crypto"
import * as Changes from "@dkv/shards/storage/Changes"
import type { Message } from "@dkv/shards/storage/encoding/Message"
import type { Entity } from "@dkv/shards/storage/Layout"
import { stepOf, Within } from "@dkv/workflows/body/Task"

export type OnRetry = "repeat" | "skip"

type Names = Required<Pick<Message, "key" | "alias">>

/** The requests of one attempt. Mutable. */
export class Attempt {
  /** One of its calls has committed. So its own result has to be stored, even if it writes nothing. */
  hasCommitted = false
  private readonly source: Changes.Source
  private id: string | undefined
  /** The names of the calls that may have committed, by the mark of their actor. */
  private readonly changed = new Map<string, Set<string>>()
  private readonly counts = new Map<string, number>()
  /** By request. */
  private readonly unused = new Map<string, Array<Names>>()

  constructor(source: Changes.Source) {
    this.source = source
  }

  /**
   * Sends a message that has a fingerprint. Unless it has certainly committed, the next equal one is its repeat.
   *
   * @param isCommitted returns undefined if the answer does not show that
   */
  withKey<A, E>(
    { entityId, entityType }: Entity,
    message: Message,
    { nextId, onRetry }: { readonly nextId: () => string; readonly onRetry: OnRetry | undefined },
    send: (keyed: Message) => Effect.Effect<A, E>,
    isCommitted: (answer: A, message: Message) => boolean | undefined
  ): Effect.Effect<A, E> {
    return Effect.suspend(() => {
      const { id, ...holders } = this.source
      this.id ??= nextId()
      const mark = `dkv:${short([id, entityType, entityId])}`
      const call = `dkv:${short([onRetry === "repeat" ? this.id : id, entityType, entityId, message.name])}`
      const request = `dkv:${short([call, message.fingerprint!])}`
      const names = this.unused.get(request)?.shift() ?? { key: this.next(call), alias: this.next(request) }
      const followsOther = this.changed.get(mark)?.values().some((name) => name !== message.name) === true
      const attempt = {
        id: this.id,
        mark,
        ...followsOther && { followsOther },
        ...onRetry && { isChosen: true as const }
      }
      return Effect.onExit(send({ ...message, ...holders, ...names, attempt }), (exit) =>
        Effect.sync(() => {
          const outcome = Exit.isSuccess(exit) ? isCommitted(exit.value, message) : undefined
          if (outcome !== false) this.changed.set(mark, (this.changed.get(mark) ?? new Set<string>()).add(message.name))
          if (outcome === true) this.hasCommitted = true
          else this.unused.set(request, [...this.unused.get(request) ?? [], names])
        }))
    })
  }

  private next(name: string): string {
    const count = this.counts.get(name) ?? 0
    this.counts.set(name, count + 1)
    return `${name}.${count}`
  }
}

/** The attempt whose code uses the application itself, and not its `self` or its `run`. */
export const Around: Context.Reference<Attempt | undefined> = Context.Reference<Attempt | undefined>(
  "@dkv/actors/AttemptAround",
  { defaultValue: () => undefined }
)

/** By their handlers, and by the jobs of their steps. */
const attempts = new WeakMap<object, Attempt>()

/** The attempt that has these services. The calls and sends of a body are steps themselves. */
export const attemptIn = (context: Context.Context<never>): Attempt | undefined => {
  const job = Context.get(context, Within)
  if (job !== undefined) {
    const { kind } = job.step.request
    return kind === "step" || kind === "activity"
      ? attemptOf(job, () => ({ id: job.key, step: stepOf(job) }))
      : undefined
  }
  const changes = Context.get(context, Changes.Current)
  const source = changes?.isOpen === true ? changes.handler?.source : undefined
  return source === undefined ? Context.get(context, Around) : attemptOf(changes!.handler!, source)
}

export const current: Effect.Effect<Attempt | undefined> = Effect.withFiber(({ context }) =>
  Effect.succeed(attemptIn(context))
)

export const hasCommitted = (handler: Changes.Handler): boolean => attempts.get(handler)?.hasCommitted === true

const attemptOf = (owner: object, source: () => Changes.Source): Attempt => {
  if (!attempts.has(owner)) attempts.set(owner, new Attempt(source()))
  return attempts.get(owner)!
}

const short = (parts: ReadonlyArray<string>): string => hash("sha256", JSON.stringify(parts), "base64url").slice(0, 22)
