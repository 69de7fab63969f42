/** Tells a member that is cut off from one that only waits for an election, as `monitorLeader` of etcd does. */
import { Effect, Option, Stream } from "effect"
import type { RaftNode } from "../RaftService.ts"
import * as Times from "./Times.ts"

/** Returns when the member has had no leader for two election timeouts. That is about three after its last contact. */
export const untilCutOff = (node: RaftNode["Service"]): Effect.Effect<void> => {
  const wait = Effect.flatMap(
    node.status,
    ({ electionTimeoutMillis = Times.electionTimeoutMillis }) =>
      Effect.sleep(cutOffElectionTimeouts * electionTimeoutMillis)
  )
  return node.leader.pipe(
    Stream.map(Option.isSome),
    Stream.changes,
    Stream.switchMap((hasLeader) => hasLeader ? Stream.empty : Stream.fromEffect(wait)),
    Stream.runHead,
    Effect.flatMap((passed) => Option.isSome(passed) ? Effect.void : Effect.never)
  )
}

/** A member counts as cut off after this many election timeouts without a leader. It takes about one more to miss the leader. */
const cutOffElectionTimeouts = 2
