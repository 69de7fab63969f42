/** The admin calls of Effect RPC, as calls of `Backend`. */
import { Admin } from "@dkv/protocol"
import { Effect, Stream } from "effect"
import type { Layer } from "effect"
import type { Headers } from "effect/http"
import type { Rpc, RpcGroup } from "effect/rpc"
import * as AdminReasons from "../AdminReasons.ts"
import * as Backend from "../backend/Backend.ts"
import type { BackendError } from "../BackendError.ts"
import { callerOf, RpcCallers } from "./RpcCallers.ts"

interface About {
  readonly client: Rpc.ServerClient
  readonly headers: Headers.Headers
}

const encode = ({ message, reason }: BackendError): Admin.AdminError =>
  new Admin.AdminError({ reason: AdminReasons.of(reason), message })

export const layer: Layer.Layer<
  Rpc.ToHandler<RpcGroup.Rpcs<typeof Admin.group>>,
  never,
  Backend.Backend | RpcCallers
> = Admin.group.toLayer(Effect.gen(function*() {
  const backend = yield* Backend.Backend
  const callers = yield* RpcCallers
  const callsOf = (payload: Backend.CallOptions | void, { client, headers }: About): Backend.Calls =>
    backend.as(callerOf(callers, client.id), { ...payload, protocol: "native", traceparent: headers["traceparent"] })
  const call =
    <Payload extends Backend.CallOptions | void, A>(
      use: (calls: Backend.Calls, payload: Payload) => Effect.Effect<A, BackendError>
    ) =>
    (payload: Payload, about: About) => Effect.mapError(use(callsOf(payload, about), payload), encode)
  const stream =
    <Payload extends Backend.CallOptions, A>(
      use: (calls: Backend.Calls, payload: Payload) => Stream.Stream<A, BackendError>
    ) =>
    (payload: Payload, about: About) => Stream.mapError(use(callsOf(payload, about), payload), encode)
  return Admin.group.of({
    MemberList: call(({ members }, { stale }) => members.list(stale)),
    MemberJoin: call(({ members }, joining) => members.join(joining)),
    MemberLeave: call(({ members }, { force, member }) => members.leave(member, force)),
    MemberPromote: call(({ members }, { force, member }) => members.promote(member, force)),
    MemberUpdate: call(({ members }, { changes, member }) => members.update(member, changes)),
    LeaderTransfer: call(({ members }, { to }) => members.transferLeader(to)),
    ClusterSettings: call(({ maintenance }, { changes }) => maintenance.settings(changes)),
    Status: call(({ maintenance }) => maintenance.status()),
    Compact: call(({ maintenance }, { revision }) => maintenance.compact(revision)),
    SkipTo: call(({ maintenance }, { revision }) => maintenance.skipTo(revision)),
    Erase: call(({ maintenance }, { revision }) => maintenance.erase(revision)),
    AlarmList: call(({ maintenance }) =>
      Effect.map(maintenance.alarms(), (alarms) => alarms.map((alarm) => new Admin.AlarmView(alarm)))
    ),
    AlarmRaise: call(({ maintenance }, { alarm }) => maintenance.raiseAlarm(alarm)),
    AlarmDisarm: call(({ maintenance }, { alarm }) => maintenance.disarm(alarm)),
    Hash: call(({ maintenance }, { revision }) => maintenance.hash(revision)),
    Backup: stream(({ maintenance }, { stale }) => maintenance.backup(stale)),
    SessionOpen: call(({ sessions }) => Effect.map(sessions.open(), (session) => new Admin.SessionView(session))),
    LeaseRenew: call(({ leases }, { ids }) => leases.renew(ids)),
    LeaseLook: call(({ leases }, { after, id }) => leases.look(id, after)),
    LeaseList: call(({ leases }, { after }) => Effect.map(leases.list(after), (ids) => ids.map(Number))),
    LeaseRenewWide: call(({ leases }, { ids }) => leases.renew(ids)),
    LeaseLookWide: call(({ leases }, { after, id }) => leases.look(id, after)),
    LeaseListWide: call(({ leases }, { after }) => leases.list(after, true)),
    AccessParts: stream(({ users }) => users.listInParts()),
    AccessChange: call(({ users }, { change }) => users.change(change)),
    Login: call(({ users }, { password, ttlMillis, user }) => users.logIn(user, password, ttlMillis)),
    LoginTicket: call(({ users }, { password, user }) => users.makeTicket(user, password)),
    Logout: call(({ users }, { token }) => users.logOut(token))
  })
}))
