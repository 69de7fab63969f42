/** Makes the first member of a new cluster from a history, for an operator. It only reads the bucket. */
import { Effect } from "effect"
import * as Restore from "./Restore.ts"
import type { Options } from "../identity/MemberIdentity.ts"
import * as ApplicationHolds from "../repair/ApplicationHolds.ts"
import type { Parts } from "../Parts.ts"
import type { MemberRecord } from "../identity/MemberRecord.ts"
import type { Archive, Failure } from "../archive/Archive.ts"
import * as Replay from "../archive/Replay.ts"

export interface Restored extends Pick<Replay.Reached, "at" | "revision"> {
  readonly clusterId: string
  /** The prefixes of the applications. All their runs and timers are held. */
  readonly held: ReadonlyArray<string>
}

export const run = Effect.fnUntraced(function*<E, R>(
  parts: Pick<Parts<E, R>, "log" | "state">,
  options: Options,
  archive: Archive,
  target: Replay.Target
): Effect.fn.Return<Restored, E | Failure | Restore.RestoreError | Restore.Errors, R | MemberRecord> {
  const end = yield* Replay.endFor(archive, target)
  const isWhole = (target.at ?? target.revision) === undefined
  const held: Array<string> = []
  let reached!: Replay.Reached
  const clusterId = yield* Restore.makeMember<E, R, Failure | Restore.Errors, never>(
    parts,
    options,
    (member) =>
      Effect.map(Replay.run(archive, end, target, member), (found) => {
        const { folder, history, index, spans, term } = reached = found
        return {
          digest: `${history}-${term}-${index}`,
          continues: { history, folder, spans, index, term, ...isWhole && { end: end.number } }
        }
      }),
    ApplicationHolds.commands(held)
  )
  return { clusterId, held, at: reached.at, revision: reached.revision }
})
