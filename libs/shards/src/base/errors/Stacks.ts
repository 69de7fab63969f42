/** The stack of an error, as dkv stores and shows it: from the program's first frame on, and without the frames of dkv and Effect. */
import { Cause, Effect, Result } from "effect"
import { isError } from "../Builtins.ts"
import * as Limits from "../Limits.ts"
import * as CallSites from "../CallSites.ts"
import * as SourceMaps from "./SourceMaps.ts"

const causedBy = "\nCaused by: "
const firstFrame = /\n +at /

/** The stacks of an error and of its causes. Undefined if none has a frame, as for an error that dkv has made. */
export const of = (error: unknown): string | undefined =>
  Result.getOrUndefined(Result.try(() => {
    const chain = new Set<Error>()
    for (
      let one = error;
      isError(one) && !chain.has(one) && chain.size < Limits.stackCausesMax;
      one = one.cause
    ) {
      chain.add(one)
    }
    const whole = [...chain].flatMap(sectionsOf).join(causedBy)
    const end = whole.length <= Limits.stackLengthMax ? undefined : whole.lastIndexOf("\n", Limits.stackLengthMax)
    return whole.slice(0, end) || undefined
  }))

/** Gives an error the frames of a stored stack, in place of its own. */
export const restore = <E>(error: E, stack: unknown): E => {
  if (!(error instanceof Error)) return error
  const at = typeof stack === "string" ? stack.search(firstFrame) : -1
  Reflect.set(error, "stack", headerOf(error) + (at < 0 ? "" : (stack as string).slice(at)))
  return error
}

/** A stack as the cause of a line in the log. It has no field of the error, because those may hold secrets. */
export const forLog = (stack: string | undefined): Cause.Cause<never> => {
  if (stack === undefined) return Cause.empty
  const [, name = "Error", message = ""] = /^(.*?)(?:: (.*))?$/m.exec(stack)!
  return Cause.die(restore(named(new Error(message), name), stack))
}

/** A cause for the log, whose defects have such stacks. They are copies, because a reporter of errors may want the originals. */
export const readable = <E>({ reasons }: Cause.Cause<E>): Cause.Cause<E> =>
  Cause.fromReasons(reasons.map((reason) => {
    if (reason._tag !== "Die" || !isError(reason.defect)) return reason
    const error = reason.defect
    const copy = Result.try(() => {
      const stack = sectionsOf(error).join(causedBy)
      const plain = new Error(error.message, error.cause === undefined ? {} : { cause: error.cause })
      // An error without a frame of the program may be a bug of dkv.
      return stack === "" ? error : restore(Object.assign(named(plain, error.name), error), stack)
    })
    return Cause.makeDieReason(Result.getOrElse(copy, () => error)).annotate(Cause.reasonAnnotations(reason))
  }))

/**
 * Rejects with the error, and adds the code that awaits this promise to its stack. V8 finds that code in a callback of the promise,
 * so a call that succeeds pays nothing. The callback must come after the caller's promise has adopted this one.
 */
export const rejectAtCaller = (error: unknown): Promise<never> => {
  const reject = (): never => {
    if (error instanceof Error) {
      // The frames of an error that a fiber has made are mostly those of Effect.
      const stack = Effect.isEffect(error) ? sectionsOf(error).join(causedBy) || headerOf(error) : String(error.stack)
      const [own, ...causes] = stack.split(causedBy)
      const callers = framesOf(String(CallSites.capture(reject).stack)).filter((frame) => !own!.includes(frame))
      Reflect.set(error, "stack", [[own, ...callers].join("\n"), ...causes].join(causedBy))
    }
    throw error
  }
  return Promise.resolve().then().then(reject)
}

const named = (error: Error, value: string): Error => Object.defineProperty(error, "name", { value, writable: true })

const headerOf = ({ message, name }: Error): string => message === "" ? name : `${name}: ${message}`

/** A restored stack may have the sections of its causes already. */
const sectionsOf = (error: Error): Array<string> => {
  const { message, stack = "" } = error
  // A message may look like frames.
  const at = stack.indexOf(message)
  const isInHeader = at >= 0 && !firstFrame.test(stack.slice(0, at))
  return stack.slice(isInHeader ? at + message.length : 0).split(causedBy).flatMap((section, index) => {
    const header = index === 0 ? headerOf(error).replaceAll(/\s+/g, " ") : section.split("\n", 1)[0]!
    const frames = framesOf(section)
    return frames.length === 0 ? [] : [header.slice(0, Limits.reasonLengthMax), ...frames].join("\n")
  })
}

/** If the program has no frame, those of its libraries still show what has failed. */
const framesOf = (text: string): Array<string> => {
  const frames = text.split("\n").slice(0, Limits.stackFramesMax).flatMap((line) => {
    const [, before, name, row, column, after] = /^( +at (?:async )?(?:[^(]* \()?)(.+?):(\d+):(\d+)(\)?)$/.exec(line) ??
      []
    if (name === undefined || name.startsWith("node:") || CallSites.isOfRuntime(CallSites.pathOf(name))) return []
    const origin = SourceMaps.originOf({ file: CallSites.pathOf(name), line: Number(row), column: Number(column) })
    const { file } = origin
    return CallSites.isOfRuntime(file) ? [] : { file, text: `${before}${file}:${origin.line}:${origin.column}${after}` }
  })
  return frames.slice(Math.max(0, frames.findIndex(({ file }) => !CallSites.isOfPackage(file)))).map(({ text }) => text)
}
