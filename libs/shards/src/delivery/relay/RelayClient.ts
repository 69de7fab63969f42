/**
 * The client of the relay: sends requests from a member or from `dkvctl` to the runners. They travel through the store: each side
 * overwrites a key that the other side watches. So the store checks the rights of the user, and a member never connects to an
 * address that it has read in a key. Where a runner has opened a link to the member, they take that instead (`Links.ts`).
 */
import { Client, type ClientError, Transaction, type Watch } from "@dkv/client"
import { Monotonic } from "@dkv/protocol"
import { Deferred, Effect, FiberSet, type Scope, Stream } from "effect"
import { randomBytes } from "node:crypto"
import * as Limits from "../../base/Limits.ts"
import type { Keys } from "../../placement/PrefixCache.ts"
import type { Store } from "../../storage/Store.ts"
import { Catalog } from "./Catalog.ts"
import type * as Links from "./Links.ts"
import {
  declined,
  type RelayedOperation,
  type Provider,
  readerOf,
  readReplies,
  type Request,
  type Shortcut
} from "./RelayedOperation.ts"
import * as WriteBatches from "./WriteBatches.ts"
import * as Problem from "./Problem.ts"

export interface Runners {
  /** The newest release first, in the same order on all members. Equal catalogs are the same object. */
  readonly providers: Effect.Effect<ReadonlyArray<Provider>, Problem.Problem>
  /** Succeeds when a watch has failed, as after a loss of rights. From then on all requests fail. */
  readonly broken: Effect.Effect<unknown>
}

interface Pending {
  readonly runner: Client.KeyValue
  readonly reply: Deferred.Deferred<unknown, Problem.Problem>
}

const readCatalog = readerOf(Catalog)

export const connect = Effect.fnUntraced(
  function*(store: Store, links?: Links.OfUser): Effect.fn.Return<Runners, Problem.Problem, Scope.Scope> {
    const { client, layout } = store
    const from = randomBytes(12).toString("hex")
    const pending = new Map<number, Pending>()
    const broken = Deferred.makeUnsafe<Problem.Problem>()
    const post = yield* WriteBatches.make(writer(store))
    const now = yield* Monotonic.reader
    const fork = yield* FiberSet.makeRuntime<never>()
    let count = 0
    let providers: Runners["providers"] = Effect.succeed([])

    const ask = (runner: Client.KeyValue) => (operation: RelayedOperation): Effect.Effect<unknown, Problem.Problem> =>
      Effect.suspend(() => {
        const [number, reply] = [count++, Deferred.makeUnsafe<unknown, Problem.Problem>()]
        const text = JSON.stringify({ from, number, operation } satisfies Request)
        if (Buffer.byteLength(text) > Limits.relayedBytesMax) {
          return Effect.fail(Problem.tooLarge(Limits.relayedBytesMax))
        }
        pending.set(number, { runner, reply })
        return Effect.ensuring(
          Effect.andThen(post(runner, text), Deferred.await(reply)),
          Effect.sync(() => pending.delete(number))
        )
      })

    const shortcut = (runner: Client.KeyValue, { admit, find }: Links.OfUser): Shortcut => {
      const requests = requestsOf(store, runner)
      let invitedAt = -Infinity
      return {
        isOpen: () => find(requests) !== undefined,
        invite: () => {
          if (now() - invitedAt < Limits.inviteMillis) return
          invitedAt = now()
          // The request that has caused it fails for the same reason.
          fork(Effect.catch(writer(store)(runner, "[]"), ({ message }) => Effect.logDebug(`no invitation: ${message}`)))
        },
        perform: (operation, isStandIn) => {
          const [number, reply] = [count++, Deferred.makeUnsafe<unknown, Problem.Problem>()]
          const asked = Effect.flatMap(admit, (revision) => {
            const link = find(requests)
            return link === undefined || revision === undefined || Deferred.isDoneUnsafe(reply)
              ? Effect.succeed(declined)
              : link.ask(operation, isStandIn ? revision : undefined, reply)
          })
          return Effect.suspend(() => {
            pending.set(number, { runner, reply })
            return Effect.ensuring(asked, Effect.sync(() => pending.delete(number)))
          })
        }
      }
    }

    const abandon = (some: ReadonlyArray<Pending>, why: string): Effect.Effect<void> =>
      Effect.forEach(some, ({ reply }) => Deferred.fail(reply, Problem.unknown(why)), { discard: true })

    const onRunners = (keys: Keys): Effect.Effect<unknown> => {
      const newest = [...keys.values()].sort((one, other) => other.createRevision - one.createRevision)
      const releases = [...Map.groupBy(newest, ({ value }) => Client.text(value)).values()]
      providers = Effect.succeed(releases.flatMap((runners) => {
        const catalog = readCatalog(runners[0]!)
        return catalog === undefined
          ? []
          : runners.map((runner) => ({ catalog, perform: ask(runner), link: links && shortcut(runner, links) }))
      }))
      const lost = [...pending.values()].filter(({ runner }) => !keys.has(Client.keyText(runner.key)))
      // Its last replies come by the other watch, which may be later.
      return Effect.forkChild(Effect.delay(abandon(lost, "its runner has ended"), Limits.lastRepliesMillis))
    }

    const onReplies = ({ changes }: Watch.Changes): Effect.Effect<void> =>
      Effect.sync(() => {
        for (const { number, problem, value } of changes.flatMap((put) => readReplies(put as Watch.Put) ?? [])) {
          const reply = pending.get(number)?.reply
          if (reply) Deferred.doneUnsafe(reply, problem === undefined ? Effect.succeed(value) : Effect.fail(problem))
        }
      })

    /** Returns after the first element. */
    const listen = Effect.fnUntraced(
      function*<A>(
        stream: Stream.Stream<A, ClientError | Watch.Compacted>,
        use: (element: A) => Effect.Effect<unknown>
      ) {
        const begun = Deferred.makeUnsafe<void, Problem.Problem>()
        yield* Stream.runForEach(stream, (element) => Effect.andThen(use(element), Deferred.succeed(begun, undefined)))
          .pipe(
            Effect.catch((error) => {
              const problem = error._tag === "Compacted"
                ? Problem.make("unavailable", error.message)
                : Problem.ofClient(error)
              return Effect.all([
                Deferred.fail(begun, problem),
                abandon([...pending.values()], error.message),
                Deferred.succeed(broken, problem)
              ])
            }),
            Effect.forkScoped
          )
        yield* Deferred.await(begun)
      }
    )

    yield* listen(client.watch({ key: layout.relayedReplies(from), only: "puts", withProgress: true }), onReplies)
    yield* listen(client.follow({ prefix: layout.exposed }), onRunners)
    return {
      providers: Effect.suspend(() => Deferred.isDoneUnsafe(broken) ? Effect.flip(Deferred.await(broken)) : providers),
      broken: Deferred.await(broken)
    }
  }
)

/** A runner that stops changes its key first, and one that has crashed is soon evicted. Neither gets a request after that. */
const writer = (store: Store): WriteBatches.Write<Client.KeyValue, Problem.Problem> => (runner, text) => {
  const { client, layout } = store
  const { key, lease, modRevision } = runner
  return client.transact({
    if: [Transaction.modRevision(key, "=", modRevision), Transaction.isMissing(layout.evicted + lease)],
    then: { put: Transaction.put(requestsOf(store, runner), text, { ttl: Limits.relayedKeyMillis }) }
  }).pipe(
    Effect.mapError(Problem.ofClient),
    Effect.flatMap(({ succeeded }) =>
      succeeded ? Effect.void : Effect.fail(Problem.make("unavailable", "the runner has stopped: try again"))
    )
  )
}

const requestsOf = ({ layout }: Store, { key }: Client.KeyValue): string =>
  layout.relayedRequests(Client.keyText(key).slice(layout.exposed.length))
