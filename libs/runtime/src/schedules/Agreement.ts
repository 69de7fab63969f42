/**
 * Which definition of a schedule counts while runners have different code. It is pure.
 *
 * No runner can tell old code from new, and a rollback is a deploy too. So the stored definition stays as long as a runner that is up
 * declares it. The same holds for a removal. Then the runners of a rolling deploy never take turns, and its last step brings the change.
 */
import type { Progress } from "./Progress.ts"

/** What one runner stores on its lease. */
export interface Declaration {
  /** Pairs of a name and a digest. */
  readonly schedules: ReadonlyArray<readonly [string, string]>
  /** The program has no others. Until then, a layer may still wait for a database, for example. */
  readonly isComplete: boolean
  /** Its shard groups. It says nothing about the schedules of workflows that run elsewhere. */
  readonly groups: ReadonlyArray<string>
}

export interface Runner extends Omit<Declaration, "schedules"> {
  readonly digests: ReadonlyMap<string, string>
}

export const runnerOf = ({ schedules, ...others }: Declaration): Runner => ({ ...others, digests: new Map(schedules) })

/** What a runner does with a stored schedule. `isOwn` is whether it declares one with that name. `runners` include it. */
export const verdictOf = (
  { definition: { group }, digest, name, removedAt }: Progress,
  isOwn: boolean,
  runners: ReadonlyArray<Runner>
): "keep" | "define" | "remove" => {
  const isLacked = runners.some(({ digests, groups, isComplete }) =>
    isComplete && groups.includes(group) && !digests.has(name)
  )
  if (removedAt !== undefined) return isOwn && !isLacked ? "define" : "keep"
  if (runners.some(({ digests }) => digests.get(name) === digest)) return "keep"
  if (isOwn) return "define"
  return isLacked && !runners.some(({ digests }) => digests.has(name)) ? "remove" : "keep"
}
