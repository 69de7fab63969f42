/**
 * The command `erase`: removes deleted data from the files of all members.
 *
 * A member gets a snapshot from the leader, with all that the leader still has. So the leader is erased first, and the others
 * count only if it has led until they are done.
 */
import type { Admin } from "@dkv/protocol"
import { Effect, Option } from "effect"
import { Command } from "effect/cli"
import * as Answer from "../Answer.ts"
import type { Cluster } from "../cluster/Cluster.ts"
import { ExitCode } from "../ExitCode.ts"
import { Failure } from "../Failure.ts"
import * as Limits from "../Limits.ts"
import * as Session from "../Session.ts"

interface Reply {
  readonly name: string
  /** Why the member is not done. */
  readonly error?: string
}

export const erase = Command.make(
  "erase",
  {},
  () =>
    Session.run(Effect.fnUntraced(function*({ format }, cluster) {
      const revision = yield* cluster.revision
      const { members, objection } = yield* eraseAll(cluster, revision)
      const rows = members.map(({ error, name }) => [name, error === undefined ? "erased" : `not erased: ${error}`])
      const verdict = objection === undefined
        ? `no member has what was deleted up to revision ${revision}; backups still have it\n`
        : ""
      yield* Answer.print(format, {
        simple: rows.map((row) => `${row.join("\t")}\n`).join("") + verdict,
        json: { revision, erased: objection === undefined, members },
        head: ["name", `deleted up to revision ${revision}`],
        rows
      })
      if (objection !== undefined) {
        return yield* Failure.of(ExitCode.failed, `the erasure is not complete, so run it again: ${objection}`)
      }
    }))
).pipe(
  Command.withDescription(
    "Removes all that was deleted, purged or overwritten from the files of each member, at its advertised address. It compacts the whole history, and deletes damaged/. Backups stay. Exit code 1 if a member is not done."
  ),
  Command.withShortDescription("Remove deleted data from the disks"),
  Command.withExamples([{ command: "dkvctl erase", description: "Leave no deleted data in the files of any member" }])
)

const eraseAll = Effect.fnUntraced(function*(cluster: Cluster["Service"], revision: number) {
  const leader = (yield* cluster.members).members.find(({ isLeader }) => isLeader)
  if (leader === undefined) return { members: [], objection: "the cluster has no leader" }
  const term = Effect.orElseSucceed(
    Effect.map(cluster.status(leader.clientAddress), ({ role, term }) => role === "Leader" ? term : undefined),
    () => undefined
  )
  const firstTerm = yield* term
  const first = yield* ask(cluster, leader, revision)
  if (first.error !== undefined) {
    const status = yield* Effect.option(cluster.status(leader.clientAddress))
    const waits = Option.getOrUndefined(status)?.continuousBackup === undefined
      ? ""
      : ". It waits while its continuous backup is behind"
    return {
      members: [first],
      objection: `the leader ${leader.name} is not done, and the others come after it${waits}`
    }
  }
  // A member may have joined meanwhile. A witness has no data, and neither has a reserved place.
  const others = (yield* cluster.members).members.filter(({ id, name, role }) =>
    id !== leader.id && role !== "witness" && name !== ""
  )
  const members = [
    first,
    ...yield* Effect.forEach(others, (member) => ask(cluster, member, revision), {
      concurrency: Limits.statusConcurrency
    })
  ]
  const left = members.filter(({ error }) => error !== undefined).map(({ name }) => name)
  if (left.length > 0) return { members, objection: `${left.join(", ")} may still have the data` }
  const hasLed = firstTerm !== undefined && (yield* term) === firstTerm
  return { members, objection: hasLed ? undefined : "the leader has changed meanwhile" }
})

const ask = (
  cluster: Cluster["Service"],
  { clientAddress, name }: Admin.MemberView,
  revision: number
): Effect.Effect<Reply> =>
  clientAddress === ""
    ? Effect.succeed({ name, error: "the cluster has no client address for it" })
    // A member that hangs must not take the long time of an erasure.
    : Effect.match(Effect.andThen(cluster.status(clientAddress), cluster.erase(clientAddress, revision)), {
      onFailure: ({ message }) => ({ name, error: message }),
      onSuccess: (other) => other === name ? { name } : { name, error: `${other} answers at ${clientAddress}` }
    })
