/** The flags of all commands that read keys. */
import type { Operation } from "@dkv/protocol"
import { Effect, Option } from "effect"
import { Flag } from "effect/cli"
import * as Params from "../Params.ts"
import * as Session from "../Session.ts"
import { type UsageError, wrong } from "../UsageError.ts"

const stale = Params.toggle(
  "stale",
  "Read from the member at the endpoint alone: faster, works without a majority, and may miss recent writes"
)

const maxStaleness = Params.textOption(
  "max-staleness",
  "TIME",
  "The result has all writes older than this time (500ms, 5s, 1m), and may miss newer ones. The member contacts the leader only if it has not done so within that time"
)

/** A flag that takes a revision. */
export const revisionFlag = (name: string, description: string) =>
  Flag.Int(name).pipe(Flag.withMetavar("REVISION"), Flag.withDescription(description), Flag.optional)

export const consistencyFlags = { stale, maxStaleness }

export const flags = {
  ...consistencyFlags,
  revision: revisionFlag("revision", "Read the store as it was at this revision (default: as it is now)")
}

/** The revision that a flag or an argument has, if any. `name` is how it begins on the command line. */
export const valueOf = (name: string, given: Option.Option<number>): Effect.Effect<number | undefined, UsageError> =>
  Option.isSome(given) && (given.value < 1 || !Number.isSafeInteger(given.value))
    ? wrong(`${name} ${given.value} is not a revision: give a number from 1 up`)
    : Effect.succeed(Option.getOrUndefined(given))

export const revisionOf = (given: { readonly revision: Option.Option<number> }) => valueOf("--revision", given.revision)

export const consistencyOf = Effect.fnUntraced(function*(
  given: { readonly stale: boolean; readonly maxStaleness: Option.Option<string> }
): Effect.fn.Return<Operation.Consistency, UsageError> {
  if (Option.isNone(given.maxStaleness)) return given.stale ? "stale" : "linearizable"
  if (given.stale) return yield* wrong("--stale and --max-staleness exclude each other: give one")
  return {
    maxStalenessMillis: yield* Session.millisOf({ text: given.maxStaleness.value, from: "--max-staleness" })
  }
})
