/** `run.step`. Neither the wait for its result nor its attempt needs a fiber. */
import { Cause, Context, Effect, Exit, Result, Tracer } from "effect"
import * as AsyncContexts from "@dkv/shards/base/AsyncContexts"
import * as RuntimeClock from "@dkv/shards/base/time/RuntimeClock"
import type * as Workflows from "../Workflows.ts"
import type { Body } from "@dkv/workflows/body/Body"
import * as Task from "@dkv/workflows/body/Task"
import * as Exits from "@dkv/workflows/journal/Exits"
import * as Steps from "@dkv/workflows/steps/Steps"
import type { BodyBridge } from "./BodyBridge.ts"
import * as Bridge from "./Bridge.ts"
import { type Failure, failureSchema } from "./Failure.ts"
import * as ErrorValues from "@dkv/shards/base/errors/ErrorValues"
import * as StandIns from "@dkv/shards/base/errors/StandIns"
import * as Schemas from "./Schemas.ts"
import type { Limits } from "../WorkflowSettings.ts"
import * as Format from "@dkv/workflows/journal/Format"
import * as Appends from "@dkv/workflows/steps/Appends"
import { type Append, entryOf } from "./Stream.ts"
import type { WithTexts } from "@dkv/shards/base/time/Durations"
import type { OperationPromise } from "./OperationPromise.ts"

export interface Attempt extends Workflows.Attempt {
  /** Aborted at the timeout of the attempt, when the step is stopped, and at its end. */
  readonly signal: AbortSignal
}

export interface Options<A> extends Omit<Workflows.StepOptions<never, never, never>, "success" | "error" | "undo"> {
  readonly undo?: ((result: A, attempt: Attempt) => unknown) | undefined
}

export interface StepAttempt extends Attempt {
  /** Appends to a stream of the run. Entries are stored in batches, and all before the result. It waits only if the store is behind. */
  readonly append: Append
}

export interface StepOptions<A> extends WithTexts<Omit<Options<never>, "limit" | "undo">>, Pick<Options<A>, "undo"> {
  readonly limit?: Limits
}

export interface Until {
  /** When this promise settles, the `signal` of the step is aborted. Its work may still return a result. If not, that is undefined. */
  readonly until?: PromiseLike<unknown> | undefined
}

/** The run that a step belongs to. */
export interface Owner extends Bridge.Owner {
  readonly body: Body
  /** Its attempts that have not ended. */
  readonly attempts: Set<Bridge.Bridge>
}

type Code = (attempt: StepAttempt) => unknown

const schemas: Exits.Schemas = { successSchema: Schemas.any, errorSchema: failureSchema }

export const ask = <A>(
  owner: Owner,
  bridge: Bridge.Bridge,
  name: string,
  code: Code,
  options: StepOptions<A> & Until
): Promise<A> => {
  let source: string | undefined
  const operation: OperationPromise<A> = bridge.operate<A>("work", (end) => {
    const { body } = owner
    const { interruptible = true, undo, until } = options
    const context = bridge.context()
    let hasReturned = false
    Steps.check("step", name, context)
    // The wait of `until` ends with the body, so nothing could stop the step after that.
    const given = until === undefined || undo !== undefined ? options : { ...options, interruptible }
    const task = Steps.plan(body, name, given as Steps.Options, {
      ...schemas,
      context,
      source: code,
      work: workOf(owner, code),
      undo: undo && {
        errorSchema: failureSchema,
        workOf: (result) => workOf(owner, (attempt) => undo(result as A, attempt), true),
        standIn: (name, stored) =>
          stored.of === "string" && undo.length === 0 ? undefined : standIn(owner, name, stored)
      },
      fate: () => {
        // Nothing shows which async function has awaited a step that has not returned.
        const mayBeLeft = !hasReturned && !operation.consumers.isAbandoned && (bridge as BodyBridge).trails.hasPending
        return operation.isLeftByAll || mayBeLeft ? "left" : hasReturned && !operation.isIgnored ? "kept" : "lost"
      },
      hasLost: () => operation.consumers.isAbandoned
    })
    source = task.digest
    const stop = until === undefined
      ? undefined
      : stopAt(until, () => body.host.input({ _tag: "Stop", key: Format.keyOf(task) }))
    return body.ask(task, {
      take: (exit) => {
        const rejection = stop?.()
        hasReturned = exit._tag === "Success" && rejection === undefined
        if (rejection !== undefined) {
          body.errors.allow(rejection.error)
          end(Exit.die(rejection.error))
        } else if (exit._tag === "Failure") bridge.fork(Effect.flatten(body.decode(task, exit)), end)
        else if (StandIns.isJson(exit.value)) end(Exit.succeed(standIn(owner, task.name, exit.value)))
        else end(Exit.succeed(ErrorValues.decode(Exits.valueOf(exit) ?? null)))
      }
    })
  })
  operation.name = name
  operation.source = source
  return operation
}

/** A use pauses the run. An attempt that may have caught its error has no result, and begins again after the resume. */
const standIn = ({ attempts, body }: Owner, name: string, stored: StandIns.Stored): object => {
  if (stored.of === "string") body.onUnstored(name, stored)
  return StandIns.make(stored, (error) => {
    const current = Bridge.current()
    body.onUnstored(name, error)
    if (body.surroundings.isOpen && current?.body === body) return
    for (const attempt of attempts.has(current!) ? [current!] : attempts) spoilt.add(attempt)
  })
}

const spoilt = new WeakSet<Bridge.Bridge>()

/** Returns what ends the wait for `until`, and gives its error. It is a race, so a wait for a repeated event takes none after that. */
const stopAt = (until: PromiseLike<unknown>, stop: () => void): () => { readonly error: unknown } | undefined => {
  const { promise, resolve } = Promise.withResolvers<void>()
  let rejection: { readonly error: unknown } | undefined
  Promise.race([until, promise]).then(stop, (error) => {
    rejection = { error }
    stop()
  })
  return () => (resolve(), rejection)
}

const workOf = (owner: Owner, code: Code, isUndo = false): Task.Work => (job) => {
  let own: Bridge.Bridge
  const begin = (bridge: Bridge.Bridge): unknown => {
    owner.attempts.add(own = bridge)
    job.onAbort = bridge.abort.bind(bridge)
    return code(new OwnAttempt(job, bridge))
  }
  const end = (exit: Exit.Exit<unknown, Failure>): void => {
    // A result may have a stand-in within it.
    const ended = AsyncContexts.as(own, () => endOf(isUndo ? Exit.asVoid(exit) : exit, job))
    owner.attempts.delete(own)
    job.end(spoilt.has(own) ? { _tag: "Parked" } : ended)
  }
  const { context } = Task.of(job.step)
  // A tracer needs a span, and a test that skips time finds real work by the fibers that wait for it.
  if (
    Context.get(context, Tracer.Tracer) !== Tracer.nativeTracer ||
    Context.get(context, RuntimeClock.Skipping) !== undefined
  ) {
    const traced = Effect.withSpan(Bridge.run(owner, begin), job.step.request.name, {
      captureStackTrace: false,
      attributes: { "dkv.step.attempt": job.attempt }
    })
    const fiber = Effect.runForkWith(job.context())(traced)
    fiber.addObserver(end)
    return () => fiber.interruptUnsafe()
  }
  const bridge = new Bridge.Bridge(owner, job.context, end)
  void bridge.start(() => begin(bridge))
  return () => (bridge.close(), end(Exit.interrupt()))
}

const endOf = (exit: Exit.Exit<unknown, Failure>, { step }: Task.Job): Task.Ended => {
  if (Exit.isFailure(exit) && !Cause.hasFails(exit.cause)) return Task.failure(exit.cause)
  const plain = Exit.isSuccess(exit) ? Result.try(() => ErrorValues.encode(exit.value)) : undefined
  if (plain?._tag === "Success") return Task.result(Exits.success(plain.success))
  // The schema says which part of a value cannot be stored.
  const encoded = Effect.runSyncExit(Steps.encode(schemas, exit, step))
  return Exit.isSuccess(encoded) ? Task.result(encoded.value) : Task.failure(encoded.cause)
}

/** Most work takes no signal, so it is made on demand. */
class OwnAttempt implements StepAttempt {
  readonly key: string
  readonly attempt: number
  declare readonly signal: AbortSignal
  readonly #bridge: Bridge.Bridge
  readonly #job: Task.Job

  constructor(job: Task.Job, bridge: Bridge.Bridge) {
    this.key = job.key
    this.attempt = job.attempt
    this.#job = job
    this.#bridge = bridge
    Object.defineProperty(this, "signal", OwnAttempt.signal)
  }

  /** It is no own field, because a program may return or send `{ ...attempt }` without its signal. */
  get append(): Append {
    return (stream, value) => {
      const bridge = this.#bridge
      const { promise, resolve } = Promise.withResolvers<void>()
      // The caller may be a listener of a socket, where an error would end the process. So a mistake fails the attempt itself.
      try {
        if (!bridge.isOver) Appends.inStep(this.#job, entryOf(stream, value), resolve)
      } catch (error) {
        bridge.fail(error)
      }
      // Within the work, a rejection ends a loop that ignores its signal.
      return !bridge.isOver ? promise : Bridge.current() === bridge ? bridge.perform(Effect.void) : Promise.resolve()
    }
  }

  /** `{ ...attempt }` would lose a getter of the class, and one in an object literal is slow to make. */
  private static readonly signal: PropertyDescriptor = {
    enumerable: true,
    get(this: OwnAttempt): AbortSignal {
      return this.#bridge.signal
    }
  }
}
