/**
 * Checks a cluster that has recovered and gets no more calls. Its queues must be empty, and all members must have the
 * same state.
 */
import { Cause, Exit } from "effect"
import { name } from "../Names.ts"
import type { Rules } from "../rules/Rules.ts"
import type { SimMember } from "../cluster/SimMember.ts"

/**
 * Gauges that count waiting calls and entries. The other gauges count caches, or messages to members that are dead or
 * cut off.
 */
const waiting: ReadonlySet<string> = new Set([
  "proposalsMax",
  "proposalBytesMax",
  "readsMax",
  "changesMax",
  "heldMessagesMax",
  "pendingAppendsMax",
  "uncommittedBytesMax"
])

/** Lists the queues of these members that are not empty. */
export const left = <Services>(members: ReadonlyArray<SimMember<Services>>): ReadonlyArray<string> =>
  members.flatMap((member) =>
    member.gauges().filter((gauge) => waiting.has(gauge.name) && gauge.value > 0).map((gauge) =>
      `${name(member.id)} has ${gauge.value} of ${gauge.name}`
    )
  )

/**
 * Reads the state of every member and checks that all are the same. Then it calls `done`. The members must be idle and
 * have applied the same entries.
 */
export const compare = <Services>(
  members: ReadonlyArray<SimMember<Services>>,
  rules: Rules,
  done: () => void
): void => {
  const asked = members.flatMap(({ contents, id, machine }) =>
    contents === undefined ? [] : [{ contents, id, machine }]
  )
  const held: Array<string> = []
  if (asked.length === 0) return done()
  for (const { contents, id, machine } of asked) {
    machine!.fork(contents).addObserver((exit) => {
      held.push(Exit.isSuccess(exit) ? exit.value : Cause.pretty(exit.cause))
      rules.check(
        "members that applied the same have the same state",
        held.at(-1) === held[0],
        () => `${name(id)} has ${held.at(-1)}, but another member has ${held[0]}`
      )
      if (held.length === asked.length) done()
    })
  }
}
