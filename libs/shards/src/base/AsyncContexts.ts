/**
 * The asynchronous context in which dkv calls a program: the values of all its `AsyncLocalStorage`s. A handler or a body begins with
 * none, so it never sees those of a caller, or of another run.
 *
 * Source: Node.js 24, "Asynchronous context tracking".
 */
import { Context } from "effect"
import { AsyncLocalStorage, AsyncResource, createHook } from "node:async_hooks"

/** What the running code belongs to. Only the code of a body has a `body`. */
export interface Code {
  readonly body?: object | undefined
  /** Stops it at a mistake, whatever it catches. */
  readonly refuse?: (error: Error) => void
}

/** Any code that is no part of a body: a step in Effect, a logger, or dkv itself. */
export const other: Code = {}

const storage = new AsyncLocalStorage<Code | undefined>()

/** Undefined for code that dkv has not called, or that has lost its context. */
export const current = (): Code | undefined => storage.getStore()

/** Runs a function as other code, with the values of the program that it has now. */
export const as = <A>(code: Code | undefined, run: () => A): A => storage.run(code, run)

export const capture = (): AsyncResource => new AsyncResource("dkv")

/** Runs a function in a copy of a context. So its `enterWith` reaches no other code. */
export const within = <A>(context: AsyncResource, code: Code | undefined, run: () => A): A =>
  context.runInAsyncScope(() => capture().runInAsyncScope(() => storage.run(code, run)))

/** The context of handlers and bodies, if that is not the empty one. A test has its clock in there. */
export const Root: Context.Reference<AsyncResource | undefined> = Context.Reference<AsyncResource | undefined>(
  "@dkv/actors/AsyncRoot",
  { defaultValue: () => undefined }
)

/** A copy of the empty context. */
export const withinEmpty = <A>(run: () => A): A => within(empty, undefined, run)

export const rootOf = (services: Context.Context<never>): AsyncResource => Context.get(services, Root) ?? empty

let empty = capture()

// A program may import dkv within a request. Node calls only a `destroy` hook outside of every context.
const hook = createHook({
  destroy: () => {
    hook.disable()
    empty = capture()
  },
  trackPromises: false
}).enable()
capture().emitDestroy()
