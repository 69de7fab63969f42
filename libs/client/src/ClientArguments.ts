/** The parameters and options of each call, for both clients. Admin calls also check theirs by their schemas. */
import { Effect, Predicate, Record, Redacted, Stream } from "effect"
import * as Is from "./arguments/Arguments.ts"
import { ClientError } from "./ClientError.ts"
import type { Service } from "./ClientService.ts"
import * as Put from "./keys/Put.ts"
import * as TransactionArguments from "./keys/TransactionArguments.ts"

/** The names of the options of a call, which are its last parameter. */
type OptionsOf<Call> = Call extends (...given: infer Given) => unknown
  ? Required<Given> extends [...Array<unknown>, infer Last] ? Exclude<keyof NonNullable<Last>, "signal"> : never
  : never

/** The type makes sure that no call and no option is missing. Only the client with promises refuses other options. */
export type Table<Calls> = {
  readonly [Name in keyof Calls]: readonly [parameters: Is.Checks, options: Record<OptionsOf<Calls[Name]>, true>]
}

const { key, options, readOptions, value } = Is
const alarm = Is.object({}, "{ kind: \"NoSpace\" }")
const settings = Is.object({}, "{ priority: 1 }")

export const call = { timeout: true } as const
const read = { ...call, consistency: true, revision: true } as const
export const bounds = { prefix: true, from: true, to: true } as const
const filters = {
  ...bounds,
  limit: true,
  reverse: true,
  keysOnly: true,
  minModRevision: true,
  maxModRevision: true,
  minCreateRevision: true,
  maxCreateRevision: true
} as const
export const paged = { ...filters, sortBy: true, count: true, revision: true } as const
const watched = { ...bounds, key: true, timeout: true, maxSilence: true } as const

export const table: Table<Omit<Service, "backup" | "staleBackup" | "status">> = {
  put: [{ key, value, options: Put.checkOptions }, { ...call, ...Put.optionNames }],
  get: [{ key, options: readOptions }, read],
  getString: [{ key, options: readOptions }, read],
  getMany: [{ keys: Is.each(key, Is.must("an array of keys", Array.isArray)), options: readOptions }, read],
  increment: [{ key, by: Is.optional(Is.number), options: Put.checkOptions }, { ...call, ...Put.countingNames }],
  delete: [{ key, options }, call],
  deleteRange: [{ range: Is.rangeToDelete }, { ...call, ...bounds, all: true }],
  stream: [{ range: Is.optional(Is.range) }, { ...read, ...filters, pageSize: true, sortBy: true }],
  page: [{ range: Is.range }, { ...read, ...paged }],
  count: [{ range: Is.optional(Is.range) }, { ...read, ...bounds }],
  compareAndSwap: [{ key, expected: Is.number, value, options: Put.checkOptions }, { ...call, ...Put.optionNames }],
  compareAndDelete: [{ key, expected: Is.number, options }, call],
  transact: [{ transaction: TransactionArguments.transaction, options: readOptions }, { ...call, consistency: true }],
  grantLease: [{ ttl: Is.time, options }, { ...call, id: true }],
  revokeLease: [{ id: Is.leaseId, options }, call],
  renewLease: [{ id: Is.leaseId, options }, call],
  lease: [{ id: Is.leaseId, options }, call],
  leases: [{ options }, call],
  allLeases: [{ options }, call],
  watch: [
    { options: Is.optional(Is.watched) },
    { ...watched, afterRevision: true, withPrevious: true, withProgress: true, only: true }
  ],
  requestProgress: [{ options }, call],
  follow: [{ range: Is.watched }, { ...watched, ...call }],
  compact: [{ revision: Is.nullable(Is.number), options }, call],
  alarms: [{ options }, call],
  erase: [{ revision: Is.number, options }, call],
  skipTo: [{ revision: Is.number, options }, call],
  raiseAlarm: [{ alarm, options }, call],
  disarmAlarm: [{ alarm, options }, call],
  hash: [{ revision: Is.nullable(Is.number), options }, call],
  members: [{ options }, { ...call, stale: true }],
  joinMember: [
    { options: Is.object({}, "{ name: \"db4\", peerAddress: \"db4:2380\" }") },
    { ...call, name: true, peerAddress: true, clientAddress: true, id: true, learnerOnly: true, witness: true }
  ],
  leaveMember: [{ member: Is.text, options }, { ...call, force: true }],
  promoteMember: [{ member: Is.text, options }, { ...call, force: true }],
  updateMember: [{ member: Is.text, changes: settings, options }, call],
  clusterSettings: [{ changes: Is.optional(Is.object({}, "{ historyTime: \"2 hours\" }")), options }, call],
  transferLeader: [{ to: Is.any, options }, call],
  access: [{ options }, call],
  changeAccess: [{ change: Is.any, options }, call],
  logIn: [
    { options: Is.optional(Is.object({}, "{ user: \"shop\", password }")) },
    { ...call, user: true, password: true, ttl: true }
  ],
  logOut: [{ token: Is.any, options }, call]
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

export const streams: ReadonlySet<string> = new Set<keyof Service>(["stream", "watch", "follow"])

/** The same client, whose calls fail with `Invalid` if an argument has the wrong type. */
export const checking = (client: Service): Service => ({
  ...client,
  ...removed,
  ...Record.map(
    table,
    ([parameters], name) =>
      Is.guard(name, withIndex(parameters), streams.has(name) ? Stream.fail : Effect.fail, client[name])
  ) as Partial<Service>
})

const removed = {
  range: () =>
    Effect.fail(
      new ClientError({
        reason: "Invalid",
        message: "range does not exist: write page for the first keys of a range, or stream for all of them"
      })
    )
}

const withIndex = (parameters: Is.Checks): Is.Checks =>
  Object.keys(parameters)[1] === "options" ? { ...parameters, options: Is.orIndex(parameters.options!) } : parameters
