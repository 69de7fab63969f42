/** `Cluster` over the native client. */
import type { Transaction } from "@dkv/client"
import { Client, ClientError, deleteAll } from "@dkv/client"
import { Operation } from "@dkv/protocol"
import { Context, Effect, Exit, Layer, Option, Scope, Stream } from "effect"
import { Cluster, ClusterError } from "./Cluster.ts"
import * as Limits from "../Limits.ts"
import type { Settings } from "../Settings.ts"
import { coordination } from "./Coordination.ts"
import { fromClient, withGrant } from "./ClientFailure.ts"
import type { Pair } from "./ImportRecord.ts"
import * as CallDeadline from "./CallDeadline.ts"

/** Connects to the cluster over TCP when the first call is made. */
export const layer = (settings: Settings): Layer.Layer<Cluster> =>
  Layer.effect(
    Cluster,
    Effect.gen(function*() {
      const scope = yield* Scope.fork(yield* Effect.scope)
      const close = Scope.close(scope, Exit.void)
      const context = yield* Layer.buildWithScope(
        Layer.orDie(Client.layer(optionsOf(settings, settings.endpoints))),
        scope
      )
      const client = Context.get(context, Client.Client)
      const ask = <A>(call: Effect.Effect<A, ClientError>) =>
        CallDeadline.run(settings, { isChange: false, close }, Effect.mapError(call, fromClient))
      const change = <A>(call: Effect.Effect<A, ClientError>) =>
        CallDeadline.run(settings, { isChange: true, close }, Effect.mapError(call, fromClient))
      const waiting = <A>(call: (options: { readonly timeout: number }) => Effect.Effect<A, ClientError>) =>
        CallDeadline.untilReachable(settings, call)
      const download = (bytes: Stream.Stream<Uint8Array, ClientError>) =>
        Stream.catch(
          CallDeadline.streamUntilReachable(settings, bytes),
          (error) => Stream.fromEffect(Effect.flip(CallDeadline.explain(settings, fromClient(error))))
        )
      const givenMillis = settings.isPatient === true ? settings.timeoutMillis : undefined
      const turns = coordination(settings, client, ask(answering(client)))
      return Cluster.of({
        client: Effect.as(ask(answering(client)), client),
        put: (key, value, { ifRevision, ttlMillis: ttl, ...options } = {}) =>
          ifRevision === undefined
            ? change(client.put(key, value, { ...options, ttl }))
            : Effect.flatMap(
              change(client.compareAndSwap(key, ifRevision, value, { ...options, ttl })),
              (compared) =>
                Effect.as(ifMet(compared, ifRevision), { _tag: "Put", revision: compared.revision } as const)
            ),
        increment: (key, by, { lease, ttlMillis: ttl }) => change(client.increment(key, by, { lease, ttl })),
        getMany: (keys, options) => ask(client.getMany(keys, options)),
        // One call for all, so that the endpoints are checked once.
        putAll: (pairs) => change(putAll(client, pairs)),
        delete: (key, { end, ifRevision } = {}) =>
          end !== undefined
            ? change(deleteAll(client, { from: key, to: end, all: true, timeout: givenMillis }))
            : ifRevision === undefined
            ? change(client.delete(key))
            : Effect.flatMap(change(client.compareAndDelete(key, ifRevision)), (compared) =>
              Effect.as(
                ifMet(compared, ifRevision),
                { _tag: "Delete", revision: compared.revision, deleted: 1 } as const
              )),
        range: ({ details = {}, end, key, limit, reverse }, consistency, options) => {
          if (end.length === 0) {
            return Effect.map(
              ask(client.get(key, { consistency, revision: details.revision })),
              (found) => ({ _tag: "Range", revision: 0, kvs: Option.toArray(found), more: false }) as const
            )
          }
          const { countOnly, ...others } = details
          const range = { from: key, to: end, consistency }
          if (countOnly === true) {
            return Effect.map(
              ask(client.count({ ...range, revision: details.revision })),
              (count) => ({ _tag: "Range", revision: 0, kvs: [], more: false, count }) as const
            )
          }
          const page = client.page({ ...range, limit, reverse, ...others })
          return ask(
            options?.isLater === true
              ? Effect.catchIf(
                page,
                ({ reason }) => reason === "Incompatible",
                () => client.page({ ...range, limit, reverse, ...others, revision: undefined })
              )
              : page
          )
        },
        transact: (transaction, consistency) =>
          Effect.map(
            (Operation.onlyReads(transaction) ? ask : change)(
              client.transact(
                {
                  if: transaction.conditions.map((condition) => ({ condition: Effect.succeed(condition) })),
                  then: stepsOf(transaction.success),
                  else: stepsOf(transaction.failure)
                },
                { consistency }
              )
            ),
            ({ results, revision, succeeded }) =>
              ({ _tag: "Transaction", revision, succeeded, results: Object.values(results) }) as const
          ),
        grantLease: (ttlMillis, id) =>
          typeof id === "bigint"
            ? change(client.grantLease(ttlMillis, { id }))
            : change(client.grantLease(ttlMillis, { id })),
        revokeLease: (id) => change(client.revokeLease(id)),
        renewLease: (id) => ask(waiting((options) => client.renewLease(id, options))),
        lease: (id) => ask(waiting((options) => client.lease(id, options))),
        leases: ask(waiting(client.allLeases)),
        ...turns,
        take: (name, options) => Effect.mapError(turns.take(name, options), withGrant(name, "readwrite")),
        tryTake: (name, options) => Effect.mapError(turns.tryTake(name, options), withGrant(name, "readwrite")),
        leaders: (name) => Stream.mapError(turns.leaders(name), withGrant(name, "read")),
        compact: (revision) => change(waiting((options) => client.compact(revision, options))),
        alarms: ask(waiting(client.alarms)),
        raiseAlarm: (alarm) => change(waiting((options) => client.raiseAlarm(alarm, options))),
        disarmAlarm: (alarm) => change(waiting((options) => client.disarmAlarm(alarm, options))),
        revision: ask(Effect.map(client.getMany([]), ({ revision }) => revision)),
        hash: (endpoint, revision) =>
          askAt(
            { ...settings, timeoutMillis: givenMillis ?? Limits.hashMillis },
            endpoint,
            (client) => client.hash(revision)
          ),
        erase: (endpoint, revision) =>
          askAt(
            { ...settings, timeoutMillis: givenMillis ?? Limits.eraseMillis },
            endpoint,
            (client) => client.erase(revision)
          ),
        backup: download(client.backup),
        staleBackup: download(client.staleBackup),
        members: ask(waiting(client.members)),
        staleMembers: (at) =>
          at !== undefined
            ? askAt(
              { ...settings, timeoutMillis: at.timeoutMillis },
              at.endpoint,
              (client) => client.members({ stale: true })
            )
            : CallDeadline.run(
              settings,
              { isChange: false, isLocal: true, close },
              Effect.mapError(waiting((options) => client.members({ ...options, stale: true })), fromClient)
            ),
        join: ({ clientAddress, id, learnerOnly, name, peerAddress, witness }) =>
          change(waiting((options) =>
            client.joinMember({
              ...options,
              name,
              peerAddress,
              clientAddress,
              learnerOnly,
              witness,
              ...(Option.isSome(id) && { id: id.value })
            })
          )),
        leave: (member, force) => change(waiting((options) => client.leaveMember(member, { ...options, force }))),
        promote: (member, force) => change(waiting((options) => client.promoteMember(member, { ...options, force }))),
        update: (member, changes) => change(waiting((options) => client.updateMember(member, changes, options))),
        transfer: (to) => change(waiting((options) => client.transferLeader(to, options))),
        settings: ({ historyMillis, ...others }) => {
          const changes = { ...others, ...historyMillis === undefined ? {} : { historyTime: historyMillis } }
          return (Object.keys(changes).length > 0 ? change : ask)(
            waiting((options) => client.clusterSettings(changes, options))
          )
        },
        access: ask(waiting(client.access)),
        changeAccess: (wanted) => change(waiting((options) => client.changeAccess(wanted, options))),
        logIn: (ttl) => {
          const { login } = settings
          const given = login !== undefined && "user" in login ? login : { user: "", password: "" }
          return change(waiting((options) => client.logIn({ ...options, ...given, ttl })))
        },
        logOut: (token) => change(waiting((options) => client.logOut(token, options))),
        status: (endpoint, timeoutMillis = settings.timeoutMillis) =>
          askAt({ ...settings, timeoutMillis }, endpoint, (client) => client.status)
      })
    })
  )

/** Asks one member with the TLS and the login of the command. The client refuses to send a login unencrypted. */
const askAt = Effect.fnUntraced(function*<A>(
  settings: Settings,
  endpoint: string,
  call: (client: Client.Client["Service"]) => Effect.Effect<A, ClientError>
) {
  const scope = yield* Scope.fork(yield* Effect.scope)
  const context = yield* Effect.mapError(
    Layer.buildWithScope(Client.layer(optionsOf(settings, [endpoint])), scope),
    fromClient
  )
  return yield* CallDeadline.run(
    { ...settings, endpoints: [endpoint], isPatient: false },
    { isChange: false, isLocal: true, close: Scope.close(scope, Exit.void) },
    Effect.mapError(call(Context.get(context, Client.Client)), fromClient)
  )
}, Effect.scoped)

/** Whether the cluster answers reads. The caller need not be allowed to read this key. */
const answering = (client: Client.Client["Service"]): Effect.Effect<void, ClientError> =>
  Effect.catchIf(
    Effect.asVoid(client.get(Uint8Array.of(0))),
    ({ detail }) => detail === "PermissionDenied",
    () => Effect.void
  )

const putAll = Effect.fnUntraced(function*(
  client: Client.Client["Service"],
  pairs: ReadonlyArray<Pair>
) {
  const results = yield* Effect.forEach(
    pairs,
    ({ key, ttlMillis: ttl, value }) => Effect.result(client.put(key, value, { ttl })),
    {
      concurrency: "unbounded"
    }
  )
  const failures = results.flatMap((result) => result._tag === "Failure" ? [result.failure] : [])
  const first = failures.find(({ reason }) => reason === "Unknown") ?? failures[0]
  if (first === undefined) return
  return yield* failures.length === pairs.length
    ? first
    : new ClientError({ reason: "Unknown", message: first.message })
})

/** Operations under their positions, whose results are returned as they are. */
const stepsOf = (
  operations: ReadonlyArray<Operation.Step>
): { readonly [position: string]: Transaction.Step<Operation.StepResult> } =>
  Object.fromEntries(
    operations.map((operation, position) => [position, { operation: Effect.succeed(operation), read: Option.some }])
  )

/** Fails if the key had another revision than expected. */
const ifMet = ({ current, succeeded }: Client.Compared, expected: number): Effect.Effect<void, ClusterError> => {
  if (succeeded) return Effect.void
  return Effect.fail(
    Option.match(current, {
      onNone: () => new ClusterError({ reason: "NotFound", message: "there is no such key: nothing was changed" }),
      onSome: ({ modRevision }) =>
        new ClusterError({
          reason: "Failed",
          message: expected === 0
            ? `the key exists, with revision ${modRevision}: nothing was changed`
            : `the key has revision ${modRevision}, not ${expected}: nothing was changed`
        })
    })
  )
}

/** A single write needs no session, since the exit code reports an unknown outcome. */
export const optionsOf = (
  { login, plainLogin, timeoutMillis, tls }: Settings,
  endpoints: ReadonlyArray<string>
): Client.Options => ({
  endpoints,
  tls,
  login,
  plainLogin,
  timeout: timeoutMillis,
  exactlyOnce: false
})
