/**
 * What the client with promises refuses beyond the Effect client. Its callers may have no compiler, and an option or an argument
 * that is left out in silence can turn a conditional write into a plain one, or a range into all keys.
 */
import { Effect, Predicate, Record, Stream } from "effect"
import * as Is from "../arguments/Arguments.ts"
import type { KeyRange } from "../Client.ts"
import type { ClientError } from "../ClientError.ts"
import * as Put from "../keys/Put.ts"
import type { Client } from "./Client.ts"
import * as Run from "./Run.ts"

type Calls = Omit<Client, "close" | typeof Symbol.asyncDispose>

/** The options of a call are its last parameter. */
type OptionsOf<Call extends (...given: never) => unknown> = Required<Parameters<Call>> extends
  [...Array<unknown>, infer Last] ? NonNullable<Last>
  : never

const signal = { signal: true } as const
const call = { ...signal, timeout: true, timeoutMillis: true } as const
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
const watched = { ...bounds, ...signal, key: true, timeout: true, maxSilence: true } as const
const lease = { ...signal, ttl: true, grace: true, renewUntil: true } as const
const lock = { ...lease, lease: true } as const

/** The type makes sure that no call and no option is missing. */
const known: { readonly [Name in keyof Calls]: Record<keyof OptionsOf<Calls[Name]> & string, true> } = {
  put: { ...call, ...Put.optionNames },
  get: read,
  getString: read,
  getMany: read,
  increment: { ...call, ...Put.countingNames },
  delete: call,
  deleteRange: { ...call, ...bounds },
  deleteAll: { ...call, ...bounds },
  stream: { ...read, ...filters, pageSize: true, sortBy: true },
  page: { ...read, ...paged },
  count: { ...read, ...bounds },
  compareAndSwap: { ...call, ...Put.optionNames },
  compareAndDelete: call,
  transact: { ...call, consistency: true },
  modify: call,
  grantLease: { ...call, id: true },
  revokeLease: call,
  renewLease: call,
  lease: call,
  leases: call,
  allLeases: call,
  watch: { ...watched, afterRevision: true, withPrevious: true, withProgress: true, only: true },
  requestProgress: call,
  follow: { ...watched, ...call },
  keepLease: lease,
  lock,
  tryLock: lock,
  withLock: lock,
  campaign: lock,
  tryCampaign: lock,
  leader: signal,
  observe: signal,
  compact: call,
  alarms: call,
  skipTo: call,
  raiseAlarm: call,
  disarmAlarm: call,
  hash: call,
  backup: { ...signal, stale: true },
  status: signal,
  members: { ...call, stale: true },
  joinMember: {
    ...call,
    name: true,
    peerAddress: true,
    clientAddress: true,
    id: true,
    learnerOnly: true,
    witness: true
  },
  leaveMember: { ...call, force: true },
  promoteMember: { ...call, force: true },
  updateMember: call,
  clusterSettings: call,
  transferLeader: call,
  access: call,
  changeAccess: call,
  logIn: { ...call, user: true, password: true, ttl: true },
  logOut: call
}

/** An object that has no other fields than these. */
export const only = (fields: Readonly<Record<string, true>>): Is.Check => {
  const names = Object.keys(fields).filter((name) => name !== "timeoutMillis").join(", ")
  const isObject = Is.must(`an object with some of these fields: ${names}`, Predicate.isObject)
  return Is.optional((value) => {
    const fault = isObject(value)
    if (fault !== undefined) return fault
    const unknown = Object.keys(value as object).find((name) => !Object.hasOwn(fields, name))
    return unknown === undefined ? undefined : ` has the unknown field "${unknown}". These are known: ${names}`
  })
}

/** A bound from a variable that is not set must not delete more keys. */
export const bounded: Is.Check = (value) => {
  const range = (value ?? {}) as KeyRange
  if (range.prefix !== undefined) return undefined
  if ((range.from ?? range.to) === undefined) {
    return " has no bound: write { prefix }, or { from, to }. To delete all keys, write { prefix: \"\" }"
  }
  const unset = (["from", "to"] as const).find((name) => name in range && range[name] === undefined)
  return unset === undefined
    ? undefined
    : `.${unset} is undefined: set it, or leave it out to delete all keys on that side`
}

const isFunction = Is.must("a function", Predicate.isFunction)
export const surplus: Is.Check = Is.optional(() => " is one too many: the options are one object")

/** Checks of the parameters that come before the options. */
const others: { readonly [Name in keyof Calls]?: Is.Checks } = {
  withLock: { name: Is.any, work: isFunction },
  modify: { key: Is.any, change: isFunction }
}

const loops: ReadonlySet<string> = new Set<keyof Calls>(["stream", "watch", "follow", "observe", "backup"])

export const strict = (calls: Calls): Calls =>
  Record.map(calls, (f: (...given: never) => unknown, name) => {
    const options = only(known[name])
    const before = others[name] ??
      Object.fromEntries(Array.from({ length: f.length - 1 }, (_, at) => [`argument ${at + 1}`, Is.any]))
    const parameters: Is.Checks = {
      ...before,
      options: name === "deleteRange" || name === "deleteAll" ? (value) => options(value) ?? bounded(value) : options,
      [`argument ${f.length + 1}`]: surplus
    }
    const refuse = (error: ClientError) =>
      loops.has(name) ? Run.iterable(Stream.fail(error)) : Run.promise(Effect.fail(error))
    return Is.guard(name, parameters, refuse, f)
  }) as Calls
