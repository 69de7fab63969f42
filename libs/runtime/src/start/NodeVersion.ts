/** A runner does not start on a Node where one faulty step could end the process, and all other work with it. */
import { Runtimes } from "@dkv/base"
import { Effect } from "effect"
import { ActorsError } from "@dkv/shards/base/errors/ActorsError"

export const check: Effect.Effect<void, ActorsError> = Effect.suspend(() => {
  const message = Runtimes.refusalOfRunner(process.versions)
  return message === undefined ? Effect.void : Effect.fail(new ActorsError({ message }))
})
