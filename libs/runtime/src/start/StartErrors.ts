/** The stack of a start error shows the line of the program, in place of the frames of Effect's fibers. */
// @effect-diagnostics asyncFunction:off
import { ActorsError } from "@dkv/shards/base/errors/ActorsError"

const frames = /\n +at .*/g
const framesOfEffect = /\n +at .*(?:node_modules[\\/]effect[\\/]|node:internal|\(<anonymous>\)).*/g

/** Call it before the first `await`, while the program is on the stack. */
export const fromCaller = async <A>(start: () => Promise<A>): Promise<A> => {
  const place = { stack: "" }
  Error.captureStackTrace(place, fromCaller)
  try {
    return await start()
  } catch (error) {
    const chain = new Set<Error>()
    for (let one = error; one instanceof Error && !chain.has(one); one = one.cause) chain.add(one)
    for (const one of chain) {
      const own = String(one.stack).replace(one instanceof ActorsError ? frames : framesOfEffect, "")
      const caller = one === error ? String(place.stack).match(frames) ?? [] : []
      Reflect.set(one, "stack", own + caller.join(""))
    }
    throw error
  }
}
