/**
 * State and actions that all kinds of fault share: the cluster, whether the faults have ended, how often each kind
 * struck, cuts of links and restarts of members.
 */
import type { MemberId } from "@dkv/raft"
import type { FaultKind, Options } from "../cluster/Options.ts"
import type { Prng } from "@dkv/world/Prng"
import type { SimCluster } from "../cluster/SimCluster.ts"
import type { SimMember } from "../cluster/SimMember.ts"

export class Scene<Services> {
  readonly hits = new Map<FaultKind, number>()
  readonly cluster: SimCluster<Services>
  readonly electionTimeoutMillis: number
  /** No new faults start. Present faults stay. */
  isOver = false

  constructor(cluster: SimCluster<Services>, { electionTimeoutMillis }: Options) {
    this.cluster = cluster
    this.electionTimeoutMillis = electionTimeoutMillis
  }

  hit(kind: FaultKind): void {
    this.hits.set(kind, (this.hits.get(kind) ?? 0) + 1)
  }

  /** Cuts links, and heals them when `later` runs its task. Returns false if all of them were cut already. */
  cutFor(cuts: ReadonlyArray<readonly [MemberId, MemberId]>, later: (task: () => void) => void): boolean {
    let isCut = false
    for (const [from, to] of cuts) isCut = this.cluster.network.cut(from, to) || isCut
    later(() => {
      // At the end of the run, the links may be cut for another reason.
      if (this.isOver) return
      for (const [from, to] of cuts) this.cluster.network.heal(from, to)
    })
    return isCut
  }

  /** Crashes or kills the members that run, and starts them again at once. */
  restart(members: ReadonlyArray<SimMember<Services>>, prng: Prng): void {
    for (const member of members) {
      if (member.machine === undefined) continue
      if (prng.chance(0.5)) member.crash()
      else member.kill()
      member.boot()
    }
  }
}

/** Returns both directions of every link between the two sides. */
export const pairs = (one: ReadonlyArray<MemberId>, other: ReadonlyArray<MemberId>) =>
  one.flatMap((a) => other.flatMap((b) => [[a, b] as const, [b, a] as const]))
