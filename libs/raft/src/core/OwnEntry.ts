/** Entries that a leader appends by itself, and configurations that take effect. */
import * as Configuration from "./Configuration.ts"
import type { CoreState } from "./CoreState.ts"
import type { LogIndex } from "./Entry.ts"
import { invariant } from "./Invariant.ts"
import * as Tracker from "./Tracker.ts"

/** Appends a configuration, or a no-op. A new leader commits the entries of earlier terms with a no-op. */
export const appendOwn = (core: CoreState, configuration: Configuration.Configuration | undefined): LogIndex => {
  const index = core.log.lastIndex + 1
  core.log.append(core.term, 1)
  core.appended(core.write({ _tag: "Own", index, term: core.term, configuration }))
  if (configuration !== undefined) adopt(core, index, configuration)
  return index
}

/** Puts the configuration that was just appended at `index` in force. */
export const adopt = (core: CoreState, index: LogIndex, configuration: Configuration.Configuration): void => {
  core.configurations.push({ index, configuration })
  core.out.configurationChanged = true
  const own = Configuration.find(configuration, core.id)
  if (own !== undefined) invariant(own.witness === core.witness, mistaken(own))
  if (core.role === "Leader") Tracker.followConfiguration(core)
}

/** The message for a member whose start options contradict the configuration. */
export const mistaken = ({ name, witness }: Configuration.Member): string =>
  witness
    ? `the cluster has ${name} as a witness, but it was started as a full member: start it as a witness`
    : `the cluster has ${name} as a full member, but it was started as a witness: start it as a full member`
