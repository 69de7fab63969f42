/**
 * Writes a warning to the log about each voter that has stopped answering, with what to do, and a line when it answers
 * again.
 */
import { Duration, Effect } from "effect"
import * as Configuration from "../core/Configuration.ts"
import type { MemberId } from "../core/Entry.ts"
import type { NodeContext } from "../loop/NodeContext.ts"

export const run = (member: NodeContext): Effect.Effect<never> =>
  Effect.forever(Effect.andThen(
    member.silencesWakeup.wait,
    Effect.suspend(() => {
      const found = [...member.silences]
      member.silences.clear()
      return Effect.forEach(found, ([id, isSilent]) => Effect.logWarning(describe(member, id, isSilent)))
    })
  ))

const describe = ({ core }: NodeContext, id: MemberId, isSilent: boolean): string => {
  const { configuration } = core
  const { deadMemberMillis, deadMembers } = configuration.settings
  const name = `voter ${Configuration.find(configuration, id)?.name ?? id}`
  if (!isSilent) return `${name} answers again`
  return `${name} has not answered for ${
    Duration.format(Duration.millis(deadMemberMillis))
  }: the cluster can lose one member ` +
    "less until it answers again. Start it again. If it is lost, remove it, or replace it with a new member." +
    (deadMembers === "replace" ? " If a learner is ready, it takes its place now." : "")
}
