/** Log lines about the leader. */
import { Monotonic } from "@dkv/protocol"
import { Configuration } from "@dkv/raft"
import type { RaftNode } from "@dkv/raft"
import { Effect, Option } from "effect"
import * as Limits from "../Limits.ts"

/**
 * Logs each change of the leader, and a warning when there has been no leader for longer than an election should take.
 */
export const run = Effect.fnUntraced(
  function*(node: RaftNode.RaftNode["Service"], electionTimeoutMillis: number): Effect.fn.Return<never> {
    let reported = ""
    let lostAt: number | undefined
    while (true) {
      yield* Effect.sleep(Limits.leaderCheckMillis)
      const { configuration, leader, term } = yield* node.status
      const now = yield* Monotonic.now
      if (Option.isNone(leader)) {
        lostAt ??= now
        if (reported !== "none" && now - lostAt > Limits.leaderlessElectionTimeouts * electionTimeoutMillis) {
          reported = "none"
          yield* Effect.logWarning(
            `no leader in term ${term}: too few of the ${configuration.voters.length} voters reach each other, ` +
              "or this member does not reach the leader. Start those that are down, and check the network. " +
              "If some have new addresses, list these in --initial-cluster"
          )
        }
        continue
      }
      lostAt = undefined
      const seen = `${leader.value} ${term}`
      if (seen === reported) continue
      reported = seen
      // A member that was just added may not have received the configuration yet.
      const name = Configuration.find(configuration, leader.value)?.name
      const member = name === undefined ? `member ${leader.value}` : `${name} (member ${leader.value})`
      yield* Effect.logInfo(`${leader.value === node.id ? name ?? member : member} leads in term ${term}`)
    }
  }
)
