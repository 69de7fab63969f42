/** Lists, raises and disarms alarms (`Alarm`). */
import type { RaftError, RaftNode } from "@dkv/raft"
import { Effect } from "effect"
import * as Alarm from "../format/Alarm.ts"
import * as Space from "../format/Space.ts"
import type { GatedOperations } from "../propose/Proposals.ts"
import type { Failed, Invalid, ListedAlarm } from "../Types.ts"

interface Timeout {
  readonly timeoutMillis: number
}

export interface Alarms {
  /** The raised alarms, oldest first, with all changes acknowledged before the call. A full store adds an automatic one. */
  readonly list: (options: Timeout) => Effect.Effect<ReadonlyArray<ListedAlarm>, RaftError>
  /** Returns false if it was raised already. It is refused as `Unsupported` until the cluster has level 3. */
  readonly raise: (alarm: Alarm.Alarm, options: Timeout) => Effect.Effect<boolean | Invalid | Failed, RaftError>
  /** Returns false if it was not raised. An automatic alarm cannot be disarmed. */
  readonly disarm: (alarm: Alarm.Alarm, options: Timeout) => Effect.Effect<boolean | Invalid | Failed, RaftError>
}

const automatic: ListedAlarm = { kind: "NoSpace", member: Alarm.noMember, isAutomatic: true }

export const make = (
  raft: RaftNode.RaftNode["Service"],
  space: Effect.Effect<Space.Space>,
  setAlarm: GatedOperations["setAlarm"]
): Alarms => ({
  list: Effect.fnUntraced(function*({ timeoutMillis }) {
    yield* raft.readBarrier({ timeoutMillis })
    const present = yield* space
    const raised = Space.alarmsOf(present).map((alarm) => ({ ...alarm, isAutomatic: false }))
    return Space.isAtLimit(present) ? [...raised, automatic] : raised
  }),
  raise: (alarm, options) => setAlarm({ alarm, isRaised: true }, options),
  disarm: (alarm, options) => setAlarm({ alarm, isRaised: false }, options)
})
