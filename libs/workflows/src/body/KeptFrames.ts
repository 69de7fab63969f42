/**
 * Keeps what a fiber would have done with a result, when Effect interrupts its wait for that. See `core/LateResults.ts`.
 *
 * Effect has no public way to do so. This is the only file that reads a private part of it: `_stack`, the frames of a fiber. A probe
 * learns their form from Effect itself, and a runner does not start if that fails.
 */
import { Context, Effect, Fiber, Result, Scope } from "effect"
import { Workflow, WorkflowEngine } from "effect/workflow"

type AnyFiber = Fiber.Fiber<unknown, unknown>
type Frame = Readonly<Record<string, unknown>>

/** The frames that a success would have run, without the finalizers. Those run at the interrupt. */
export interface Kept {
  /** The innermost comes last. Each has the services that it would have run with. */
  readonly frames: ReadonlyArray<{ readonly frame: Frame; context: Context.Context<never> | undefined }>
  readonly context: Context.Context<never>
  /** Whether a `withCompensation` is among them. */
  readonly isCompensated: boolean
}

interface Form {
  /** The two frames of `withCompensation`. The second one is known by the text of its function. */
  readonly mask: Frame
  readonly adding: string
  /** The fields that a frame has if it takes a success, and if it is a finalizer. */
  readonly onSuccess: string
  readonly onAll: string
}

const stackOf = (fiber: AnyFiber): Array<Frame> => (fiber as unknown as { readonly _stack: Array<Frame> })._stack

export const depthOf = (fiber: AnyFiber): number => stackOf(fiber).length

/** Whether a `withCompensation` of this fiber encloses its present code. */
export const isCompensated = (fiber: AnyFiber): boolean => compensates(stackOf(fiber), form!)

/** @param depth that of the fiber when its wait began */
export const keep = (fiber: AnyFiber, depth: number): Kept => {
  const { onAll, onSuccess } = form!
  const stack = stackOf(fiber)
  const all = stack.slice(0, depth)
  const frames = all.flatMap((frame, at) =>
    frame[onSuccess] !== undefined && frame[onAll] === undefined
      ? { frame, at, context: undefined as Kept["context"] | undefined }
      : []
  )
  // The interrupt now leaves each `provide` on its way out. That shows the services of the frames around it.
  const setContext = fiber.setContext.bind(fiber)
  Object.assign(fiber, {
    setContext: (context: Context.Context<never>) => {
      const next = frames.findLast(({ at, frame }) => stack[at] === frame)
      if (next !== undefined) next.context = context
      setContext(context)
    }
  })
  return { frames, context: fiber.context, isCompensated: compensates(all, form!) }
}

/** Runs the frames in a new fiber, with this result. `change` adapts their services. */
export const resume = (
  kept: Kept,
  result: Effect.Effect<unknown>,
  change: (context: Context.Context<never>) => Context.Context<never>
): AnyFiber => {
  let { context } = kept
  const whole = kept.frames.reduceRight((inner: Effect.Effect<unknown>, { context: outer, frame }) => {
    const own = change(context = outer ?? context)
    return Effect.flatMap(Effect.exit(inner), (exit) => Effect.withFiber((fiber) => {
      fiber.setContext(own)
      stackOf(fiber).push(frame)
      return exit
    }))
  }, result)
  return Effect.runForkWith(change(kept.context))(whole)
}

const compensates = (stack: ReadonlyArray<Frame>, { adding, mask }: Form): boolean =>
  stack.some((frame, at) => stack[at - 1] === mask && String(frame.payload) === adding)

let form: Form | undefined

/** Throws if this version of Effect has other frames. */
export const probe = (): void => {
  if (form !== undefined || Result.getOrElse(Result.try(works), () => false)) return
  form = undefined
  throw new Error(
    "workflows cannot run on this version of effect, because dkv would miss their compensations: install the version that dkv names in its peerDependencies"
  )
}

/** Learns the form, and tries it: an interrupted wait must add its compensation afterwards, run its finalizer once, and leave its services. */
const works = (): boolean => {
  const scope = Scope.makeUnsafe()
  const compensated = <A>(effect: Effect.Effect<A>): Effect.Effect<A> =>
    Effect.provideService(
      Workflow.withCompensation(effect, () => Effect.void) as Effect.Effect<A>,
      WorkflowEngine.WorkflowInstance,
      { scope } as WorkflowEngine.WorkflowInstance["Service"]
    )
  let learned: ReadonlyArray<Frame> = []
  Effect.runSyncExit(compensated(Effect.withFiber((fiber) => (learned = stackOf(fiber).slice(-3), Effect.die(0)))))
  const [mask, adding] = learned as [Frame, Frame]
  const fieldOf = (frame: Frame, end: string): string | undefined => {
    for (const field in frame) if (field.endsWith(end)) return field
    return undefined
  }
  form = {
    mask,
    adding: String(adding.payload),
    onSuccess: fieldOf(adding, "successCont")!,
    onAll: fieldOf(mask, "ensureCont")!
  }
  const seen: Array<unknown> = []
  let kept: Kept | undefined
  const wait = Effect.withFiber((fiber) => {
    const depth = depthOf(fiber)
    return Effect.callback<string>(() => Effect.sync(() => void (kept = keep(fiber, depth))))
  })
  const program = Effect.gen(function*() {
    seen.push(isCompensated(Fiber.getCurrent()!))
    seen.push(yield* compensated(Effect.ensuring(wait, Effect.sync(() => seen.push("finalizer")))))
    seen.push(Context.getOrUndefined(yield* Effect.context<never>(), WorkflowEngine.WorkflowInstance))
  })
  Effect.runFork(program).interruptUnsafe()
  resume(kept!, Effect.succeed("result"), (context) => context)
  return kept!.isCompensated && scope.state._tag === "Open" && seen.join() === "false,finalizer,result,"
}
