/** Warnings from callbacks, limited in rate because any program on the network can cause them. */
import { LogLimit } from "@dkv/transport"
import { Effect } from "effect"

export type Warn = (message: string) => void

export const make: Effect.Effect<Warn> = Effect.gen(function*() {
  const log = yield* LogLimit.make
  const run = Effect.runForkWith(yield* Effect.context())
  return (message) => void run(log(message))
})
