/** Makes the client with promises from an Effect client. */
import { Deferred, Effect, Option, Stream } from "effect"
import type { Duration, Scope } from "effect"
import * as Is from "../arguments/Arguments.ts"
import * as Effects from "../Client.ts"
import { ClientError, closed as closedError } from "../ClientError.ts"
import { deleteAll } from "../recipes/DeleteAll.ts"
import * as Election from "../recipes/Election.ts"
import { update } from "../recipes/Update.ts"
import type { Client } from "./Client.ts"
import * as Held from "./Held.ts"
import { type Abortable, call, iterable } from "./Run.ts"
import { strict } from "./Strictness.ts"

/** `scope` has what the client holds. `closing` completes before it closes, and `close` does both. */
export const make = (
  client: Effects.Client["Service"],
  { close, closing, scope }: {
    readonly scope: Scope.Scope
    readonly closing: Deferred.Deferred<void>
    readonly close: () => Promise<void>
  }
): Client => {
  const withClient = Effect.provideService(Effects.Client, client)
  /** A stream without an end of its own ends with the client, and that is no error. */
  const endless = <A, E>(stream: Stream.Stream<A, E>, options?: Abortable) =>
    iterable(Stream.interruptWhen(stream, Deferred.await(closing)), options)
  const closed = Effect.andThen(Deferred.await(closing), Effect.fail(closedError()))
  const calls = strict({
    put: (key, value, options) => call(client.put(key, value, options), options),
    get: (key, options) => call(client.get(key, options), options),
    getString: (key, options) => call(client.getString(key, options), options),
    getMany: (keys, options) => call(client.getMany(keys, options), options),
    increment: (key, by, options) => call(client.increment(key, by, options), options),
    delete: (key, options) => call(client.delete(key, options), options),
    deleteRange: (range) => call(client.deleteRange(range), range),
    deleteAll: (range) => call(deleteAll(client, range), range),
    stream: (range) => iterable(client.stream(range), range),
    page: (range) => call(client.page(range), range),
    count: (range) => call(client.count(range), range),
    compareAndSwap: (key, expected, value, options) =>
      call(client.compareAndSwap(key, expected, value, options), options),
    compareAndDelete: (key, expected, options) => call(client.compareAndDelete(key, expected, options), options),
    transact: (transaction, options) => call(client.transact(transaction, options), options),
    modify: (key, change, options) =>
      call(
        update(client, key, (current) =>
          Effect.suspend(() => {
            const value = change(Option.getOrUndefined(Option.map(current.value, Effects.text)))
            const fault = Is.value(value)
            return fault === undefined
              ? Effect.succeed({ value, result: value })
              : Effect.fail(new ClientError({ reason: "Invalid", message: `modify: the result of change${fault}` }))
          }), options),
        options
      ) as Promise<string>,
    // The result has the id as it was given.
    grantLease:
      ((ttl: Duration.Input, options?: Effects.GrantOptions & Abortable) =>
        call(client.grantLease(ttl, options), options)) as Client["grantLease"],
    revokeLease: (id, options) => call(client.revokeLease(id, options), options),
    renewLease: (id, options) => call(client.renewLease(id, options), options),
    lease: (id, options) => call(client.lease(id, options), options),
    leases: (options) => call(client.leases(options), options),
    allLeases: (options) => call(client.allLeases(options), options),
    watch: (options) => endless(client.watch(options), options),
    requestProgress: (options) => call(client.requestProgress(options), options),
    follow: (range) => endless(client.follow(range), range),
    ...Held.make(client, scope, closed),
    leader: (name, options) => call(withClient(Election.leader(name)), options),
    observe: (name, options) => endless(Stream.provideService(Election.observe(name), Effects.Client, client), options),
    compact: (revision, options) => call(client.compact(revision, options), options),
    alarms: (options) => call(client.alarms(options), options),
    erase: (revision, options) => call(client.erase(revision, options), options),
    skipTo: (revision, options) => call(client.skipTo(revision, options), options),
    raiseAlarm: (alarm, options) => call(client.raiseAlarm(alarm, options), options),
    disarmAlarm: (alarm, options) => call(client.disarmAlarm(alarm, options), options),
    hash: (revision, options) => call(client.hash(revision, options), options),
    backup: (options) => iterable(options?.stale === true ? client.staleBackup : client.backup, options),
    status: (options) => call(client.status, options),
    members: (options) => call(client.members(options), options),
    joinMember: (options) => call(client.joinMember(options), options),
    leaveMember: (member, options) => call(client.leaveMember(member, options), options),
    promoteMember: (member, options) => call(client.promoteMember(member, options), options),
    updateMember: (member, changes, options) => call(client.updateMember(member, changes, options), options),
    clusterSettings: (changes, options) => call(client.clusterSettings(changes, options), options),
    transferLeader: (to, options) => call(client.transferLeader(Option.fromNullishOr(to), options), options),
    access: (options) => call(client.access(options), options),
    changeAccess: (change, options) => call(client.changeAccess(change, options), options),
    logIn: (options) => call(client.logIn(options), options),
    logOut: (token, options) => call(client.logOut(token, options), options)
  })
  return { ...calls, close, [Symbol.asyncDispose]: close }
}
