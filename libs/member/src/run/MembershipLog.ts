/** Log lines about the changes of members that are complete: a join, a replacement, a removal. */
import { Configuration } from "@dkv/raft"
import type { RaftNode } from "@dkv/raft"
import { Effect } from "effect"
import * as MemberNames from "../control/MemberNames.ts"

/**
 * Returns a function that takes each new status of a member, and logs what has changed. `isNew` is for a member that
 * was added to a running cluster and starts with an empty log.
 */
export const make = (
  isNew: boolean,
  atStart: Configuration.Configuration
): (status: RaftNode.Status) => Effect.Effect<void> => {
  let logged = isNew || atStart.members.length === 0 ? undefined : atStart
  /** A status has the newest configuration of the log. It counts once that log is committed. */
  let waiting: RaftNode.Status | undefined
  return Effect.fnUntraced(function*(status) {
    if (waiting?.term !== status.term) waiting = status
    if (status.commitIndex < waiting.lastIndex) return
    const { configuration, id } = waiting
    waiting = undefined
    // A new member first gets the configurations from before its time.
    if (configuration.outgoing.length > 0 || Configuration.find(configuration, id) === undefined) return
    const names = yield* MemberNames.Current
    const before = logged ?? (isNew ? beforeJoin(configuration, id, names.hasNamesake(id)) : configuration)
    logged = configuration
    for (const line of changesOf(before, configuration)) yield* Effect.logInfo(line)
  })
}

/** One line for each member that has become a voter or has left. */
const changesOf = (
  before: Configuration.Configuration,
  after: Configuration.Configuration
): ReadonlyArray<string> => {
  const voters = after.members.filter(({ id }) => after.voters.includes(id))
  const gone = before.members.filter((member) =>
    !Configuration.isReserved(member) && Configuration.find(after, member.id) === undefined
  )
  const changes = [
    ...gone.filter(({ name }) => !after.members.some((member) => member.name === name))
      .map(({ name }) => `the removal of ${name} is complete`),
    ...voters.filter(({ id }) => !before.voters.includes(id)).map(({ id, name }) =>
      gone.some((former) => former.name === name)
        ? `the replacement of ${name} (member ${id}) is complete`
        : `${name} has caught up, and its join is complete`
    )
  ]
  return changes.map((change) => `${change}: the voters are ${voters.map(({ name }) => name).join(", ")}`)
}

/** A new member may be a voter in the first configuration that it gets, and its former id may be gone from it. */
const beforeJoin = (
  configuration: Configuration.Configuration,
  id: string,
  hasReturned: boolean
): Configuration.Configuration => ({
  ...configuration,
  members: configuration.members.map((member) =>
    hasReturned && member.id === id ? { ...member, id: "former" } : member
  ),
  voters: configuration.voters.filter((voter) => voter !== id)
})
