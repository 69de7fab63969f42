/**
 * One run in this process. An exception counts as a failure of the run, because planted bugs and custom parts of a
 * member may throw anywhere.
 */
import { GossipRun } from "@dkv/testkit/gossip-run"
import { Run } from "@dkv/testkit/simulator"
import { Cause, Effect } from "effect"
import * as Protocol from "./Protocol.ts"

/** Returns the report, or fails with what was thrown. */
export const make = (
  seed: number,
  options: Run.RunOptions,
  run: typeof Run.run = Run.run
): Effect.Effect<Run.Report, string> => caught(() => run(seed, options))

export const gossip = (seed: number, trace?: (line: string) => void): Effect.Effect<GossipRun.Report, string> =>
  caught(() => GossipRun.run(seed, trace))

/** Loads the actors only for their own runs. */
export const actors = (seed: number, trace?: (line: string) => void): Effect.Effect<Protocol.Outcome, string> =>
  Effect.promise(() => import("./actors/ActorRun.ts")).pipe(
    Effect.flatMap(({ run }) => run(seed, trace)),
    Effect.catchCause((cause) => Effect.fail(Cause.pretty(cause)))
  )

const caught = <A>(run: () => A): Effect.Effect<A, string> =>
  Effect.try({
    try: run,
    catch: (error) => error instanceof Error ? error.stack ?? error.message : String(error)
  })

/** Returns the failure, if there is one. */
export const failure = (attempt: Effect.Effect<Run.Report, string>): Effect.Effect<string | undefined> =>
  Effect.match(attempt, { onFailure: Protocol.crash, onSuccess: ({ failure }) => failure })
