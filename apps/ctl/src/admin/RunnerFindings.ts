/** What `dkvctl status` finds in an application: runners that others cannot reach. */
import type { Findings } from "@dkv/protocol"
import { Application, Shards } from "@dkv/runtime/internal/admin"
import { Config, Effect, Option } from "effect"
import type { Cluster } from "../cluster/Cluster.ts"
import { actorsPrefixVariable } from "../Flags.ts"
import * as Limits from "../Limits.ts"
import * as Text from "../terminal/Text.ts"

export interface Finding extends Omit<Findings.Finding, "kind"> {
  readonly kind: Findings.Kind | "RunnerUnreachable"
}

/**
 * Adds to the findings about the members, and keeps the worst first. `status` must also answer for a store without an application, for
 * a user without the right to read it, and in an outage. So a read that fails adds nothing. `dkvctl actors runners` shows its error.
 */
export const add: (
  cluster: Cluster["Service"],
  report: Findings.Report
) => Effect.Effect<ReadonlyArray<Finding>> = Effect.fnUntraced(function*(cluster, { findings, members }) {
  if (members.length === 0 || findings.some(({ kind }) => kind === "NoLeader" || kind === "NoMajority")) return findings
  const unreachable = yield* Effect.gen(function*() {
    const prefix = Option.getOrUndefined(yield* Config.option(Config.String(actorsPrefixVariable)))
    return yield* Shards.unreachable(yield* Application.open(yield* cluster.client, prefix))
  }).pipe(Effect.timeout(Limits.listedMemberMillis), Effect.orElseSucceed(() => []))
  return [
    ...findings.filter(({ severity }) => severity !== "note"),
    ...unreachable.map(findingOf),
    ...findings.filter(({ severity }) => severity === "note")
  ]
})

const findingOf = ({ address, cause, from }: Shards.Unreachable): Finding => ({
  kind: "RunnerUnreachable",
  severity: "warning",
  members: [],
  message: Text.oneLine(
    Text.encode(`The runner ${address} cannot be reached from ${from.join(" and ")}${cause && `: ${cause}`}.`)
  ),
  advice: "Check its address, its certificate and the firewall."
})
