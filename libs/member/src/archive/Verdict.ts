/** Decides whether a member may append to the history that it finds in its bucket. */
import * as Limits from "./Limits.ts"
import type { End, Position } from "./Records.ts"

export interface Cluster {
  readonly cluster: string
  /** Its ids from before `dkv recover`. */
  readonly formerClusters: ReadonlyArray<string>
}

/** A leader whose majority has confirmed it after the end was read. */
export interface Leader extends Cluster {
  readonly writer: string
  readonly term: number
  readonly appliedIndex: number
  /** Its log begins after this index. */
  readonly previousIndex: number
  /** Its own entry at the index of the end, if its log has that. */
  readonly entry: Position | undefined
}

/**
 * - `Own`: it may append.
 * - `Anew`: it may append after a new base.
 * - `Replaced`: another process has continued this history, so the member has to stop.
 * - `Other`: the history is that of another store.
 * - `Wait`: the last writer may still run, and may not be of this cluster.
 */
export type Verdict =
  | { readonly _tag: "Own" | "Anew" }
  | { readonly _tag: "Replaced" | "Other" | "Wait"; readonly reason: string }

/** What any member can tell from the ids of the clusters. */
export const ofCluster = (url: string, end: End, { cluster, formerClusters }: Cluster): Verdict => {
  const { head } = end
  if (head.cluster === cluster) return { _tag: "Own" }
  if (head.former.includes(cluster)) return replaced(url, `cluster ${head.cluster}`)
  if (!formerClusters.includes(head.cluster)) {
    return {
      _tag: "Other",
      reason: `${url} has the backup of cluster ${head.cluster}, and this is cluster ${cluster}. ` +
        "Give this store a URL of its own. To go on with that backup, start with an empty data directory"
    }
  }
  return afterSilence(url, end)
}

/**
 * A copy of a data directory has the id of its cluster too. The leader tells it from the members of its own cluster:
 *
 * 1. It is confirmed, so none of those has led in its term or in a later one.
 * 2. It has applied all that they have committed, and committed entries are the same on all of them.
 *
 * It has no such proof if the newest record is damaged, or if its log has lost that entry. Then it waits for silence.
 */
export const ofLeader = (url: string, end: End, leader: Leader): Verdict => {
  const verdict = ofCluster(url, end, leader)
  if (verdict._tag !== "Own") return verdict
  const { last, term, writer } = end.head
  const { entry = last } = leader
  const isSame = entry.term === last.term && entry.digest === (last.digest ?? entry.digest)
  const isOfOther = writer !== leader.writer
  if ((isOfOther && term >= leader.term) || last.index > leader.appliedIndex || !isSame) {
    return replaced(url, "another copy of this data directory")
  }
  const isUnproven = end.damage !== undefined || (last.index > 0 && last.index < leader.previousIndex)
  return isOfOther && isUnproven ? afterSilence(url, end) : end.damage === undefined ? verdict : { _tag: "Anew" }
}

const afterSilence = (url: string, end: End): Verdict => {
  const reason = whyNotSilent(url, end)
  if (reason === undefined) return { _tag: "Anew" }
  const seconds = Limits.silenceMillis / 1000
  return {
    _tag: "Wait",
    reason: end.damage === undefined
      ? reason
      : `${end.damage.message}. A new base follows after ${seconds} s without a write`
  }
}

/** Undefined once the last writer counts as gone. */
export const whyNotSilent = (url: string, { ageMillis, damage, head }: End): string | undefined =>
  ageMillis >= Limits.silenceMillis || (head.hasStopped === true && damage === undefined)
    ? undefined
    : `${head.member} of cluster ${head.cluster} has just written to ${url}, so it may still run. ` +
      `This member takes over when that one has stopped in order, or has been silent for ${
        Limits.silenceMillis / 1000
      } s. ` +
      "If it is not meant to replace it, start it without the variables DKV_BACKUP_*"

const replaced = (url: string, by: string): Verdict => ({
  _tag: "Replaced",
  reason: `${by} has continued the history in ${url}, so the data of this member is out of date. It is kept. ` +
    "To go on with the backup, move the data directory away. To look at this data, start without the variables DKV_BACKUP_*"
})
