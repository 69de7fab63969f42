/**
 * Checks whether each quorum of one configuration overlaps with each quorum of another. Only then is the change from
 * one to the other safe (Raft paper §6). It tries all sets of members, and uses no code of `@dkv/raft`.
 */
import type { Configuration, MemberId } from "@dkv/raft"

/** The most voters of both configurations together. More would give too many sets to try. */
const votersMax = 16

export const haveOverlap = (one: Configuration.Configuration, other: Configuration.Configuration): boolean => {
  const ids = [...new Set([...one.voters, ...one.outgoing, ...other.voters, ...other.outgoing])]
  if (ids.length > votersMax) throw new RangeError(`${ids.length} voters are too many to try all sets of them`)
  for (let set = 0; set < 2 ** ids.length; set++) {
    const isIn = (id: MemberId) => (set & (1 << ids.indexOf(id))) !== 0
    if (isQuorum(one, isIn) && isQuorum(other, (id) => !isIn(id))) return false
  }
  return true
}

/**
 * Returns whether the selected members are a majority of the voters and, in a joint configuration, also of the outgoing
 * voters.
 */
export const isQuorum = (
  { outgoing, voters }: Configuration.Configuration,
  isIn: (id: MemberId) => boolean
): boolean => {
  const isMost = (half: ReadonlyArray<MemberId>) => half.length === 0 || half.filter(isIn).length * 2 > half.length
  return isMost(voters) && isMost(outgoing)
}
