/**
 * Detects that another process has the place of this member: the same settings are used on two machines, or this member
 * runs on a copy of the data of another one.
 *
 * The others refuse this member while the owner of the place answers. They notice within seconds that an owner is down.
 * So a place that stays in use has a living owner, which must not lose it to this member when it restarts.
 */
import { Monotonic } from "@dkv/protocol"
import { Effect } from "effect"
import type { Answer } from "../control/ControlMessage.ts"
import * as Limits from "../Limits.ts"

export interface DuplicateMember {
  /** Records the answer to a request for the place of this member. */
  readonly note: (answer: Answer) => Effect.Effect<void>
  /** True once the place has been in use for too long: this member does not ask for it again until it is restarted. */
  readonly isOwner: () => boolean
}

export const make = (electionTimeoutMillis = 1000): DuplicateMember => {
  const limitMillis = Limits.namesakeElectionTimeouts * electionTimeoutMillis
  let since = -Infinity
  let last = -Infinity
  let isOwner = false
  return {
    note: (answer) =>
      Effect.map(Monotonic.now, (now) => {
        if (answer._tag !== "Refused" || answer.reason !== "InUse") return
        if (now - last > limitMillis) since = now
        last = now
        isOwner ||= now - since >= limitMillis
      }),
    isOwner: () => isOwner
  }
}

/** What to do about it. */
export const advice =
  "another process has its place, so this one stays out until it is restarted: stop one of the two, " +
  "or give this one another name. If it runs on a copy of the data, make that a cluster of its own with dkv recover"
