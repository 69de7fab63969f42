/** The checks of arguments for each call of the client. Admin calls also check theirs by their schemas. */
import { Effect, Predicate, Redacted, Stream } from "effect"
import * as Is from "../arguments/Arguments.ts"
import type { Client } from "../ClientService.ts"
import * as Put from "../keys/Put.ts"
import * as TransactionArguments from "../keys/TransactionArguments.ts"

type Service = Client["Service"]

const { key, options, readOptions, value } = Is
const alarm = Is.object({}, "{ kind: \"NoSpace\" }")
const settings = Is.object({}, "{ priority: 1 }")

const parameters: { readonly [Call in Exclude<keyof Service, "backup" | "staleBackup" | "status">]: Is.Checks } = {
  put: { key, value, options: Put.checkOptions },
  get: { key, options: readOptions },
  getString: { key, options: readOptions },
  getMany: { keys: Is.each(key, Is.must("an array of keys", Array.isArray)), options: readOptions },
  increment: { key, by: Is.optional(Is.number), options: Put.checkOptions },
  delete: { key, options },
  deleteRange: { range: Is.rangeToDelete },
  stream: { range: Is.optional(Is.range) },
  page: { range: Is.range },
  range: { range: Is.range },
  count: { range: Is.optional(Is.range) },
  compareAndSwap: { key, expected: Is.number, value, options: Put.checkOptions },
  compareAndDelete: { key, expected: Is.number, options },
  transact: { transaction: TransactionArguments.transaction, options: readOptions },
  grantLease: { ttl: Is.time, options },
  revokeLease: { id: Is.leaseId, options },
  renewLease: { id: Is.leaseId, options },
  lease: { id: Is.leaseId, options },
  leases: { options },
  allLeases: { options },
  watch: { options: Is.optional(Is.watched) },
  requestProgress: { options },
  follow: { range: Is.watched },
  compact: { revision: Is.nullable(Is.number), options },
  alarms: { options },
  skipTo: { revision: Is.number, options },
  raiseAlarm: { alarm, options },
  disarmAlarm: { alarm, options },
  hash: { revision: Is.nullable(Is.number), options },
  members: { options },
  joinMember: { options: Is.object({}, "{ name: \"db4\", peerAddress: \"db4:2380\" }") },
  leaveMember: { member: Is.text, options },
  promoteMember: { member: Is.text, options },
  updateMember: { member: Is.text, changes: settings, options },
  clusterSettings: { changes: Is.optional(Is.object({}, "{ historyTime: \"2 hours\" }")), options },
  transferLeader: { to: Is.any, options },
  access: { options },
  changeAccess: { change: Is.any, options },
  logIn: { options: Is.optional(Is.object({}, "{ user: \"shop\", password }")) },
  logOut: { token: Is.any, options }
}

const password = Is.must("a string", (value) => typeof value === "string" || Redacted.isRedacted(value))
const file = Is.optional(Is.text)

export const clientOptions: Is.Check = Is.object({
  endpoints: Is.optional(Is.each(Is.text, Is.must("an array such as [\"db1:3000\", \"db2:3000\"]", Array.isArray))),
  tls: Is.optional(Is.object({ caFile: file, certFile: file, keyFile: file, crlFile: file }, "{ caFile: \"ca.pem\" }")),
  login: Is.optional((login) =>
    Predicate.hasProperty(login, "token")
      ? Is.object({ token: Is.must("the bytes that logIn has returned", Predicate.isUint8Array) }, "")(login)
      : Is.object({ user: Is.text, password }, "{ user: \"shop\", password }")(login)
  )
}, "{ endpoints: [\"db1:3000\"] }")

const streams: ReadonlySet<string> = new Set<keyof Service>(["stream", "watch", "follow"])

/** The same client, whose calls fail with `Invalid` if an argument has the wrong type. */
export const checking = (client: Service): Service => ({
  ...client,
  ...Object.fromEntries(
    Object.entries(parameters).map(([call, checks]) => [
      call,
      Is.guard(call, checks, streams.has(call) ? Stream.fail : Effect.fail, client[call as keyof typeof parameters])
    ])
  )
})
