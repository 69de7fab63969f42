/** The command `hash`: whether all members have the same keys at one revision. */
import type { Admin } from "@dkv/protocol"
import { Effect } from "effect"
import { Command } from "effect/cli"
import * as Answer from "../Answer.ts"
import type { Cluster } from "../cluster/Cluster.ts"
import { ExitCode } from "../ExitCode.ts"
import { Failure } from "../Failure.ts"
import * as ReadFlags from "../keys/ReadFlags.ts"
import * as Limits from "../Limits.ts"
import * as Session from "../Session.ts"

/** The hash of a member, or why there is none. */
interface Reply {
  readonly name: string
  readonly hash?: string
  readonly error?: string
}

export const hash = Command.make(
  "hash",
  { revision: ReadFlags.revisionFlag("revision", "Compare the keys at this revision (default: the newest one)") },
  (given) =>
    Session.run(Effect.fnUntraced(function*({ format }, cluster) {
      const revision = (yield* ReadFlags.revisionOf(given)) ?? (yield* cluster.revision)
      const withData = (yield* cluster.members).members.filter(({ name, role }) => role !== "witness" && name !== "")
      const members = yield* Effect.forEach(withData, (member) => ask(cluster, member, revision), {
        concurrency: Limits.statusConcurrency
      })
      const objection = objectionTo(members, revision)
      const rows = members.map(({ error, hash, name }) => [name, hash ?? `no hash: ${error}`])
      const verdict = objection === undefined ? `all members agree at revision ${revision}\n` : ""
      yield* Answer.print(format, {
        simple: rows.map((row) => `${row.join("\t")}\n`).join("") + verdict,
        json: { revision, agree: objection === undefined, members },
        head: ["name", `hash at revision ${revision}`],
        rows
      })
      if (objection !== undefined) return yield* Failure.of(ExitCode.failed, objection)
    }))
).pipe(
  Command.withDescription(
    "Asks each member with data for the hash of its keys at one revision, at its advertised address. Exit code 1 if the hashes differ, or if one is missing."
  ),
  Command.withShortDescription("Check that all members have the same keys"),
  Command.withExamples([{ command: "dkvctl hash", description: "Compare all members at the newest revision" }])
)

const ask = (
  cluster: Cluster["Service"],
  { clientAddress, name }: Admin.MemberView,
  revision: number
): Effect.Effect<Reply> =>
  clientAddress === ""
    ? Effect.succeed({ name, error: "the cluster has no client address for it" })
    // A member that hangs must not take the long time of a hash.
    : Effect.match(Effect.andThen(cluster.status(clientAddress), cluster.hash(clientAddress, revision)), {
      onFailure: ({ message }) => ({ name, error: message }),
      onSuccess: (view) =>
        view.name === name ? { name, hash: view.hash } : { name, error: `${view.name} answers at ${clientAddress}` }
    })

/** Undefined if all members agree. */
const objectionTo = (members: ReadonlyArray<Reply>, revision: number): string | undefined => {
  if (new Set(members.flatMap(({ hash }) => hash ?? [])).size > 1) {
    return `the members differ at revision ${revision}: compare their keys with dkvctl range --stale --revision=${revision}`
  }
  const missing = members.filter(({ hash }) => hash === undefined).map(({ name }) => name)
  return missing.length === 0
    ? undefined
    : `the comparison is not complete: there is no hash from ${missing.join(", ")}`
}
