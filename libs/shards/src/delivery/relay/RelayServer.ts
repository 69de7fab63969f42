/**
 * The server for `RelayClient.ts` in a runner: it publishes its catalog, and answers the requests that arrive in its key or on its
 * links.
 */
import { Transaction, type Watch } from "@dkv/client"
import { Deferred, Effect, FiberSet, Scope, Stream } from "effect"
import * as Limits from "../../base/Limits.ts"
import { persistently } from "../../base/Retries.ts"
import type { Session } from "../../placement/Session.ts"
import * as Records from "../../storage/Records.ts"
import type { Store } from "../../storage/Store.ts"
import * as Warnings from "../../base/Warnings.ts"
import * as RequestLimit from "./RequestLimit.ts"
import * as LinkDialer from "./LinkDialer.ts"
import type * as LinkFrames from "./LinkFrames.ts"
import { type RelayedOperation, type Provider, readRequests, type Reply, type Request } from "./RelayedOperation.ts"
import * as WriteBatches from "./WriteBatches.ts"
import * as Problem from "./Problem.ts"
import { withRank } from "../../storage/space/Overdraft.ts"
import { ranks } from "../../storage/space/Thresholds.ts"

export interface Runner extends Provider {
  /** Whether the inbox of the called actor is empty, at this revision or a later one. False if that cannot be read. */
  readonly hasEmptyInbox: (call: RelayedOperation, revision: number) => Effect.Effect<boolean>
}

/** Returns when the catalog is published. When the scope closes, the requests in progress have a few seconds to end. */
export const serve = Effect.fnUntraced(function*(
  store: Store,
  session: Session,
  id: string,
  { catalog, hasEmptyInbox, perform }: Runner,
  bytesMax: number
): Effect.fn.Return<void, never, Scope.Scope> {
  const { client, layout } = store
  const [own, requests, ttl] = [layout.exposed + id, layout.relayedRequests(id), Limits.relayedKeyMillis]
  const post = yield* WriteBatches.make((to: string, text) =>
    Effect.catch(
      Effect.asVoid(client.put(layout.relayedReplies(to), text, { ttl })),
      (error) => Warnings.warn(error, `could not answer requests from outside, so they time out: ${error.message}`)
    )
  ).pipe(Warnings.limited)
  const [working, capacity] = [yield* FiberSet.make(), RequestLimit.make(bytesMax)]
  const [watching, drained] = [Deferred.makeUnsafe<void>(), Deferred.makeUnsafe<void>()]

  const answer = ({ from, number, operation }: Request, bytes: number): Effect.Effect<void> =>
    Effect.matchEffect(capacity(bytes, perform(operation)), {
      onSuccess: (value) => post(from, textOf({ number, value })),
      onFailure: (problem) => post(from, textOf({ number, problem }))
    })

  const answerOnLink = ({ after, number, operation }: LinkFrames.Request, bytes: number): Effect.Effect<string> => {
    const performed = Effect.map(Effect.suspend(() => perform(operation)), (value) => textOf({ number, value }))
    const answered = after === undefined ? performed : Effect.flatMap(
      hasEmptyInbox(operation, after),
      (isEmpty) => isEmpty ? performed : Effect.succeed(JSON.stringify({ number, isDeclined: true }))
    )
    return Effect.catch(capacity(bytes, answered), (problem) => Effect.succeed(textOf({ number, problem })))
  }
  const fork = yield* FiberSet.runtime(working)()
  const links = yield* LinkDialer.make(
    store,
    { version: 1, prefix: layout.prefix, id, leaseMillis: session.ttlMillis },
    (request, bytes, reply) => void fork(Effect.map(answerOnLink(request, bytes), reply)),
    bytesMax
  )

  const receive = (put: Watch.Put): Effect.Effect<unknown> => {
    if (put.value.length === 0) return Deferred.succeed(drained, undefined)
    const all = readRequests(put)
    if (all?.length === 0) return links.invited
    return all === undefined
      ? Effect.logWarning(`the value of ${requests} is ignored, because it is no list of requests`)
      : Effect.forEach(all, (request) => FiberSet.run(working, answer(request, put.value.length / all.length)))
  }

  yield* client.watch({ key: requests, only: "puts", withProgress: true }).pipe(
    Stream.runForEach(({ changes }) =>
      Effect.andThen(
        Deferred.succeed(watching, undefined),
        Effect.forEach(changes as ReadonlyArray<Watch.Put>, receive)
      )
    ),
    persistently("watch requests from outside"),
    Effect.forkScoped
  )
  yield* Deferred.await(watching)

  const control = withRank(store, ranks.control)
  // The empty value is the last one in the key of requests.
  const withdraw = control.client.transact(
    { then: { own: Transaction.put(own, "", { keepLease: true }), last: Transaction.put(requests, "", { ttl }) } },
    { timeout: Limits.tickMillis }
  )
  yield* Effect.addFinalizer(() =>
    Effect.all([Effect.exit(Effect.andThen(withdraw, Deferred.await(drained))), links.drain], { concurrency: 2 }).pipe(
      // Without the store, the links still get their replies.
      Effect.flatMap(([withdrawn]) => withdrawn),
      Effect.andThen(FiberSet.awaitEmpty(working)),
      Effect.timeoutOption(Limits.relayDrainMillis),
      Effect.andThen(client.delete(own, { timeout: Limits.tickMillis })),
      Effect.catch(({ message }) => Effect.logDebug(`${own} stays until its lease ends: ${message}`))
    )
  )
  yield* publish(control, session, own, Records.encode(catalog))
})

/** Writes the key with each lease of the process. */
const publish = Effect.fnUntraced(function*({ client }: Store, session: Session, key: string, value: Uint8Array) {
  const write = persistently("publish the exposed schemas")(
    Effect.tap(session.tenure, ({ lease }) => client.put(key, value, { lease }))
  )
  let tenure = yield* write
  yield* Effect.forkScoped(Effect.forever(Effect.gen(function*() {
    const ended = Deferred.makeUnsafe<void>()
    yield* Scope.addFinalizer(tenure.scope, Deferred.succeed(ended, undefined))
    yield* Deferred.await(ended)
    tenure = yield* write
  })))
})

const textOf = (reply: Reply): string => {
  const text = JSON.stringify(reply)
  return Buffer.byteLength(text) <= Limits.relayedBytesMax ? text : JSON.stringify({
    number: reply.number,
    problem: Problem.unknown(`its answer has more than ${Limits.relayedBytesMax} bytes`)
  })
}
