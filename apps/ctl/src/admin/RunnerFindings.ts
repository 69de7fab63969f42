/** What `dkvctl status` finds in an application: runners that wait or cannot be reached, no runner at all, or runs that are held or stuck. */
import type { Findings } from "@dkv/protocol"
import { Application, Shards, type Views } from "@dkv/runtime/internal/admin"
import { Config, Effect, Option } from "effect"
import type { Cluster } from "../cluster/Cluster.ts"
import { actorsPrefixVariable } from "../Flags.ts"
import * as Limits from "../Limits.ts"
import * as Text from "../terminal/Text.ts"
import * as RunFindings from "./RunFindings.ts"

export interface Finding extends Omit<Findings.Finding, "kind"> {
  readonly kind: Findings.Kind | "RunnerUnreachable" | "RunnersWait" | RunFindings.Finding["kind"]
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
  // A member within an application reports its own runner, with the name of the replica.
  const hasReplicas = members.some(({ status }) => status?.runnerMissingMillis !== undefined)
  const open = yield* Effect.cached(Effect.gen(function*() {
    const prefix = Option.getOrUndefined(yield* Config.option(Config.String(actorsPrefixVariable)))
    return yield* Application.open(yield* cluster.client, prefix)
  }))
  const findRunners = Effect.gen(function*() {
    const store = yield* open
    const runners = yield* Shards.runners(store)
    if (!hasReplicas && runners.length === 0) return [noRunner(store.layout.prefix)]
    return [...(yield* Shards.unreachable(store)).map(findingOf), ...ofWaiting(runners)]
  })
  const [ofRunners, ofHolds, ofSchedules, ofRuns] = yield* Effect.all(
    [
      orNone(findRunners),
      orNone(Effect.flatMap(open, RunFindings.ofHolds)),
      orNone(Effect.flatMap(open, RunFindings.ofSchedules)),
      orNone(Effect.flatMap(open, RunFindings.of))
    ],
    { concurrency: "unbounded" }
  )
  return [
    ...findings.filter(({ severity }) => severity !== "note"),
    ...ofRunners.filter(({ severity }) => severity !== "note"),
    ...ofHolds,
    ...ofSchedules,
    ...ofRuns,
    ...ofRunners.filter(({ severity }) => severity === "note"),
    ...findings.filter(({ severity }) => severity === "note")
  ]
})

const orNone = <E>(find: Effect.Effect<ReadonlyArray<Finding>, E>): Effect.Effect<ReadonlyArray<Finding>> =>
  find.pipe(Effect.timeout(Limits.listedMemberMillis), Effect.orElseSucceed(() => []))

const noRunner = (prefix: string): Finding => ({
  kind: "RunnerMissing",
  severity: "warning",
  members: [],
  message: Text.oneLine(Text.encode(`The application at ${prefix} has no runner, so its actors and workflows wait.`)),
  advice: "Start its program. If it is no longer in use, delete the keys below that prefix."
})

/** It is no fault, and a script that checks the status after each step of a deploy must go on. */
const ofWaiting = (runners: ReadonlyArray<Views.Runner>): ReadonlyArray<Finding> => {
  const addresses = (areWaiting: boolean): string =>
    runners.filter(({ isWaiting }) => isWaiting === areWaiting).map(({ address }) => address).join(", ")
  return addresses(true) === "" ? [] : [{
    kind: "RunnersWait",
    severity: "note",
    members: [],
    message: Text.oneLine(
      Text.encode(
        `These runners have a newer dkv, and only call until the older ones have stopped: ${addresses(true)}.`
      )
    ),
    advice: addresses(false) === ""
      ? "The last older runner is finishing its steps."
      : Text.oneLine(Text.encode(`To complete the upgrade, replace ${addresses(false)}.`))
  }]
}

const findingOf = ({ address, cause, from }: Shards.Unreachable): Finding => ({
  kind: "RunnerUnreachable",
  severity: "warning",
  members: [],
  message: Text.oneLine(
    Text.encode(`The runner ${address} cannot be reached from ${from.join(" and ")}${cause && `: ${cause}`}.`)
  ),
  advice: "Check its address, its certificate and the firewall."
})
