/** Reads and writes the signed tree. It verifies each value against the root's public key, and trusts no member. */
import { Clock, Context, Duration, Effect, Layer, Option, Stream } from "effect"
import type { Scope } from "effect"
import { type Affected, Calls, type Listed, type ListOptions, type Status } from "../control/Calls.ts"
import { GossipError, orInvalid } from "../GossipError.ts"
import type { Entity, PublicKey } from "../grants/Entity.ts"
import type { Proven } from "../grants/Proof.ts"
import * as Rule from "../grants/Rule.ts"
import type { Report } from "../sync/Sessions.ts"
import * as Checks from "./Checks.ts"
import * as Connections from "./Connections.ts"
import * as RemoteCalls from "./RemoteCalls.ts"
import * as Shared from "./Shared.ts"
import * as Subscriptions from "./Subscriptions.ts"
import * as Writes from "./Writes.ts"

export type { KeyState, ListEvent } from "./Subscriptions.ts"
export type { Written } from "./Writes.ts"

type Answer<A> = Effect.Effect<A, GossipError>

export interface Terms extends Omit<Rule.Terms, "expiry"> {
  /** Default: the grant does not expire. */
  readonly lifetime?: Duration.Input | undefined
}

export interface EndOptions {
  /** Only find the keys. The member gets no signature. */
  readonly dryRun?: boolean | undefined
  /** Do not look for the keys first, which takes a pass over the tree. The result is then empty. */
  readonly skipList?: boolean | undefined
}

/** A change is on the disk of one member when it succeeds. The others get it soon after. */
export class GossipClient extends Context.Service<GossipClient, {
  readonly get: (key: string) => Answer<Option.Option<Proven>>
  readonly set: (signer: Entity, key: string, value: Uint8Array | string) => Answer<Writes.Written>
  readonly delete: (signer: Entity, key: string) => Answer<Writes.Written>
  /** Keys in order, with the hashes of their values. Lists are not signed. */
  readonly list: (options?: Omit<ListOptions, "watch">) => Answer<ReadonlyArray<Listed>>
  /** The present state, then each new one. It waits while no member answers. */
  readonly subscribe: (
    key: string,
    options?: { readonly dirtyOnDisconnect?: boolean | undefined }
  ) => Stream.Stream<Subscriptions.KeyState, GossipError>
  readonly subscribeList: (filters?: ReadonlyArray<string>) => Stream.Stream<Subscriptions.ListEvent, GossipError>
  readonly grant: (issuer: Entity, terms: Terms) => Answer<Rule.Grant>
  /** Their signatures are verified. Default: the valid ones. */
  readonly grants: (which?: "valid" | "ended") => Answer<ReadonlyArray<Rule.Grant>>
  /** Returns the values and tombstones that it unsets. */
  readonly revoke: (issuer: Entity, grant: Rule.Grant, options?: EndOptions) => Answer<ReadonlyArray<Affected>>
  /** Removes for good all tombstones **and values** that match and are older than `time`, and returns them. */
  readonly cutOff: (
    root: Entity,
    options: { readonly pattern: string; readonly time: number } & EndOptions
  ) => Answer<ReadonlyArray<Affected>>
  readonly status: Answer<Status>
  /** Synchronizes the member in use with the one at this gossip address. */
  readonly sync: (address: string) => Answer<Report>
  readonly addConnection: Connections.Connections["add"]
}>()("@dkv/gossip/GossipClient") {}

export const make = Effect.fnUntraced(function*(
  root: PublicKey,
  members: ReadonlyArray<Calls["Service"]>
): Effect.fn.Return<GossipClient["Service"], never, Scope.Scope> {
  const connections = yield* Connections.make(members)
  const { call, follow } = connections
  const getKey = Checks.getKey(root)
  const write = Writes.make(root, connections)
  const subscribe = yield* Shared.make(Subscriptions.ofKey(connections, getKey))
  const subscribeList = yield* Shared.make(Subscriptions.ofList(connections))
  const statusOf = (calls: Calls["Service"]) => Effect.tap(calls.status, (status) => Checks.sameRoot(root, status.root))

  /** The status comes first: it has a timeout, and it tells a member that is down from a change that may be done. */
  const reached = <A>(use: (calls: Calls["Service"]) => Answer<A>) =>
    follow((calls) => Effect.andThen(statusOf(calls), use(calls)))

  const end = Effect.fnUntraced(function*(rule: Rule.Revocation | Rule.CutOff, options?: EndOptions) {
    const affected = yield* reached((calls) =>
      Stream.runCollect(options?.skipList === true ? Stream.empty : calls.preview(rule.body))
    )
    if (options?.dryRun === true) return affected
    yield* call((calls) => rule._tag === "CutOff" ? calls.putCutOff(rule) : calls.putRevocation(rule))
    return affected
  })

  const grant = Effect.fnUntraced(function*(issuer: Entity, { lifetime = Infinity, ...terms }: Terms) {
    const time = yield* Clock.currentTimeMillis
    const expiry = time + Math.ceil(Duration.toMillis(lifetime))
    const signed = yield* orInvalid(Rule.grant({ root, issuer, time }, { ...terms, expiry }))
    const revocations = yield* call((calls) => Effect.andThen(statusOf(calls), calls.putGrants([signed])))
    if (revocations.length === 0) return signed
    return yield* new GossipError({ reason: "Denied", message: "a grant with this very time was revoked: try again" })
  })

  return {
    get: (key) =>
      Effect.map(
        call((calls) => getKey(calls, key)),
        (found) => found?.isDeleted === false ? Option.some(found) : Option.none()
      ),
    set: (signer, key, value) => write(signer, { key, value: typeof value === "string" ? Buffer.from(value) : value }),
    delete: (signer, key) => write(signer, { key, value: undefined }),
    list: (options) => reached((calls) => Stream.runCollect(calls.listKeys({ ...options, watch: false }))),
    subscribe: (key, options) => subscribe({ key, dirtyOnDisconnect: options?.dirtyOnDisconnect ?? false }),
    subscribeList: (filters = []) => subscribeList([...filters]),
    grant,
    grants: (which = "valid") =>
      reached((calls) => Effect.tap(calls.getGrants(which), Effect.forEach((grant) => Checks.signed(root, grant)))),
    revoke: Effect.fnUntraced(function*(issuer, revoked, options) {
      const time = yield* Clock.currentTimeMillis
      return yield* end(yield* orInvalid(Rule.revocation({ root, issuer, time }, revoked)), options)
    }),
    cutOff: Effect.fnUntraced(function*(issuer, options) {
      return yield* end(yield* orInvalid(Rule.cutOff({ root, issuer, time: options.time }, options.pattern)), options)
    }),
    status: call(statusOf),
    // A failed session is no reason to go on to another member.
    sync: (address) => Effect.flatMap(reached((calls) => Effect.result(calls.sync(address))), Effect.fromResult),
    addConnection: connections.add
  }
})

export interface Options {
  readonly root: PublicKey
  /** Control addresses of members. */
  readonly endpoints: ReadonlyArray<RemoteCalls.Options>
}

/** A client of other processes. */
export const layer = ({ endpoints, root }: Options): Layer.Layer<GossipClient> =>
  Layer.effect(
    GossipClient,
    Effect.flatMap(Effect.forEach(endpoints, (one) => RemoteCalls.make(one)), (all) => make(root, all))
  )

/** A client of the member in this process. */
export const layerLocal = (root: PublicKey): Layer.Layer<GossipClient, never, Calls> =>
  Layer.effect(GossipClient, Effect.flatMap(Calls, (calls) => make(root, [calls])))
