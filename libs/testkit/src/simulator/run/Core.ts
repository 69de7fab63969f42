/**
 * Chooses the members that have to recover at the end of a run. They are a random set that has a majority of the
 * configuration (of both halves if it is joint) and, in each half, a member with data. If witnesses vote, one certain
 * member must be in the set (`needed`): committed entries may be only on its disk and on witnesses, and then no other
 * member can be elected.
 */
import { Configuration } from "@dkv/raft"
import type { MemberId } from "@dkv/raft"
import type { Prng } from "@dkv/world/Prng"

/** Returns whether these members can elect a leader and commit. */
export const isEnough = (configuration: Configuration.Configuration, core: ReadonlySet<MemberId>): boolean =>
  [configuration.voters, configuration.outgoing].every((voters) => {
    const present = voters.filter((id) => core.has(id))
    return voters.length === 0 ||
      (present.length > voters.length / 2 && present.some((id) => !Configuration.isWitness(configuration, id)))
  })

export const choose = (
  prng: Prng,
  available: ReadonlyArray<MemberId>,
  configuration: Configuration.Configuration,
  needed: MemberId | undefined
): ReadonlyArray<MemberId> => {
  const core = new Set(available)
  for (const id of prng.shuffled(available)) {
    if (id === needed) continue
    core.delete(id)
    if (!isEnough(configuration, core)) core.add(id)
  }
  // Sometimes the core has more members than it needs.
  for (const id of available) if (prng.chance(0.3)) core.add(id)
  return [...core]
}
