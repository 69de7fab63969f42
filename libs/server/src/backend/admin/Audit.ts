/**
 * Logs each change of users, roles, members, settings and alarms, with who has made it. The member that a client has called
 * writes the line, whatever the protocol. A call that was refused has changed nothing, and is not logged.
 *
 * The message has only fixed words. All text of a client is in fields, which are chosen one by one, so that a password
 * cannot get there.
 */
import { Access, type Kv } from "@dkv/kv"
import type { Admin } from "@dkv/protocol"
import { Configuration } from "@dkv/raft"
import { Cause, Effect, Exit, Option } from "effect"
import { wrongSoFar } from "../../auth/Authenticator.ts"
import type { Failure } from "../../BackendError.ts"
import type { Call, Unguarded } from "../Call.ts"
import type { Maintenance } from "./Maintenance.ts"
import type { Members } from "./Members.ts"
import type { Users } from "../users/Users.ts"

type Fields = Readonly<Record<string, string | number | boolean>>

export const members = (call: Call, calls: Unguarded<Members>): Unguarded<Members> => {
  const about = <A>(action: string, member: string, fields: Fields, change: Effect.Effect<A, Failure>) =>
    Effect.flatMap(nameOf(call, member), (name) => record(call, action, { member: name, ...fields }, change))
  return {
    list: calls.list,
    endpoints: calls.endpoints,
    join: (joining) => {
      const { learnerOnly, name, peerAddress } = joining
      return record(call, "add member", { member: name, peerAddress, learnerOnly }, calls.join(joining))
    },
    reserve: (place) => record(call, "add member", { ...place }, calls.reserve(place), ({ id }) => ({ member: id })),
    leave: (member, force) => about("remove member", member, { force }, calls.leave(member, force)),
    promote: (member, force) => about("promote member", member, { force }, calls.promote(member, force)),
    update: (member, changes) => about("update member", member, changes, calls.update(member, changes)),
    transferLeader: (to) =>
      Option.isSome(to)
        ? about("transfer leadership", to.value, {}, calls.transferLeader(to))
        : record(call, "transfer leadership", {}, calls.transferLeader(to), ({ name }) => ({ member: name }))
  }
}

export const maintenance = (call: Call, calls: Unguarded<Maintenance>): Unguarded<Maintenance> => ({
  ...calls,
  settings: (changes) =>
    Object.keys(changes).length === 0
      ? calls.settings(changes)
      : record(call, "change settings", changes, calls.settings(changes)),
  skipTo: (revision) => record(call, "skip revisions", { revision }, calls.skipTo(revision)),
  erase: (revision) => record(call, "erase deleted data", { revision }, calls.erase(revision)),
  raiseAlarm: (alarm) => record(call, "raise alarm", ofAlarm(alarm), calls.raiseAlarm(alarm)),
  disarm: (alarm) => record(call, "disarm alarm", ofAlarm(alarm), calls.disarm(alarm))
})

const ofAlarm = ({ kind, member }: Kv.Alarm): Fields => ({ kind, member })

export const users = (call: Call, calls: Unguarded<Users>): Unguarded<Users> => ({
  ...calls,
  change: (change, options) => record(call, actions[change._tag], fieldsOf(change), calls.change(change, options))
})

const actions: Readonly<Record<Admin.AccessChange["_tag"], string>> = {
  AddUser: "add user",
  SetPassword: "set password",
  DeleteUser: "delete user",
  GrantRole: "grant role",
  RevokeRole: "revoke role",
  AddRole: "add role",
  DeleteRole: "delete role",
  GrantPermission: "grant permission",
  RevokePermission: "revoke permission",
  Enable: "turn authorization on",
  Disable: "turn authorization off"
}

const fieldsOf = (change: Admin.AccessChange): Fields => ({
  ..."user" in change && { user: change.user },
  ..."role" in change && { role: change.role },
  ...change._tag === "GrantPermission" && { kind: change.permission.kind, ...rangeOf(change.permission) },
  ...change._tag === "RevokePermission" && rangeOf(change)
})

const rangeOf = ({ end, key }: { readonly key: Uint8Array; readonly end: Uint8Array }): Fields => ({
  key: new TextDecoder().decode(key),
  end: new TextDecoder().decode(end)
})

/** A client may give the id of a member. */
const nameOf = ({ shared }: Call, nameOrId: string): Effect.Effect<string, Failure> =>
  Effect.map(
    Effect.flatMap(shared.node, (node) => node.status),
    ({ configuration }) => Configuration.find(configuration, nameOrId)?.name || nameOrId
  )

const record = <A>(
  { caller }: Call,
  action: string,
  fields: Fields,
  change: Effect.Effect<A, Failure>,
  ofResult: (result: A) => Fields = () => ({})
): Effect.Effect<A, Failure> =>
  Effect.suspend(() => {
    // Read before the change, because a new password ends the login.
    const proof = caller.proof()
    const user = proof === wrongSoFar ? "" : proof.caller()
    const all = { ...fields, ...Access.isNamed(user) && { by: user }, from: caller.remote }
    return Effect.onExit(change, (exit) => {
      if (Exit.isSuccess(exit)) {
        return Effect.annotateLogs(Effect.logInfo(`audit: ${action}`), {
          ...ofResult(exit.value),
          ...all,
          outcome: "done"
        })
      }
      // After a defect, or when the client has left, the change may still take effect.
      const isRefused = Option.exists(Cause.findErrorOption(exit.cause), ({ reason }) => reason !== "Unknown")
      return isRefused
        ? Effect.void
        : Effect.annotateLogs(Effect.logWarning(`audit: ${action}`), { ...all, outcome: "unknown" })
    })
  })
