/**
 * Services that outlive the runs of a supervised member. Each call goes to the present run. Between two runs, calls fail
 * as `Unavailable`, and what cannot fail is empty. Handlers and streams of events go on with the next run.
 */
import { Context, Effect, PubSub, Stream } from "effect"
import type { Scope } from "effect"
import * as GossipClient from "../client/GossipClient.ts"
import { Calls } from "../control/Calls.ts"
import { Authority } from "../grants/Authority.ts"
import type { PublicKey } from "../grants/Entity.ts"
import * as MemberLimits from "../members/Limits.ts"
import { Members } from "../members/Members.ts"
import { Sessions } from "../sync/Sessions.ts"
import { Content } from "../tree/Content.ts"
import { Replica } from "../tree/Replica.ts"
import { Watches } from "../tree/Watches.ts"
import { Wire, WireError } from "../wire/Wire.ts"
import type { Current, Services } from "./Current.ts"

export const make = Effect.fnUntraced(function*(
  current: Current,
  root: PublicKey
): Effect.fn.Return<Services, never, Scope.Scope> {
  const calls = callsOf(current)
  return Context.make(Calls, calls).pipe(
    Context.add(GossipClient.GossipClient, yield* GossipClient.make(root, [calls])),
    Context.add(Members, yield* membersOf(current)),
    Context.add(Replica, replicaOf(current, root)),
    Context.add(Sessions, sessionsOf(current)),
    Context.add(Wire, wireOf(current))
  )
})

const callsOf = (current: Current): Calls["Service"] => {
  const calls = Effect.map(current.serving, Context.get(Calls))
  return {
    getKey: (key) => Effect.flatMap(calls, (to) => to.getKey(key)),
    listKeys: (options) => Stream.unwrap(Effect.map(calls, (to) => to.listKeys(options))),
    subscribeKeyVer: (key) => Stream.unwrap(Effect.map(calls, (to) => to.subscribeKeyVer(key))),
    buildTransaction: (signer, write) => Effect.flatMap(calls, (to) => to.buildTransaction(signer, write)),
    putTransaction: (transaction) => Effect.flatMap(calls, (to) => to.putTransaction(transaction)),
    putGrants: (grants) => Effect.flatMap(calls, (to) => to.putGrants(grants)),
    putRevocation: (revocation) => Effect.flatMap(calls, (to) => to.putRevocation(revocation)),
    putCutOff: (cutOff) => Effect.flatMap(calls, (to) => to.putCutOff(cutOff)),
    getGrants: (which) => Effect.flatMap(calls, (to) => to.getGrants(which)),
    preview: (body) => Stream.unwrap(Effect.map(calls, (to) => to.preview(body))),
    status: Effect.flatMap(calls, (to) => to.status),
    sync: (address) => Effect.flatMap(calls, (to) => to.sync(address))
  }
}

const membersOf = Effect.fnUntraced(function*(
  current: Current
): Effect.fn.Return<Members["Service"], never, Scope.Scope> {
  const members = Effect.map(current.running, Context.get(Members))
  const present = () => current.services && Context.get(current.services, Members)
  const relay = Effect.fnUntraced(function*<A>(streamOf: (of: Members["Service"]) => Stream.Stream<A>, size: number) {
    const all = yield* Effect.acquireRelease(PubSub.sliding<A>(size), PubSub.shutdown)
    yield* current.register((services) =>
      Stream.runForEach(streamOf(Context.get(services, Members)), (item) => PubSub.publish(all, item)).pipe(
        Effect.forkScoped({ startImmediately: true })
      )
    )
    return Stream.fromPubSub(all)
  })
  return {
    list: Effect.suspend(() => present()?.list ?? Effect.succeed([])),
    peers: () => present()?.peers() ?? [],
    distanceMillis: (name) => present()?.distanceMillis(name),
    changes: yield* relay(({ changes }) => changes, MemberLimits.changesMax),
    events: yield* relay(({ events }) => events, MemberLimits.eventsMax),
    emit: (name, payload) => Effect.flatMap(members, (to) => to.emit(name, payload)),
    query: (name, payload, options) => Stream.unwrap(Effect.map(members, (to) => to.query(name, payload, options))),
    onQuery: (name, handle) => current.register((services) => Context.get(services, Members).onQuery(name, handle))
  }
})

const replicaOf = (current: Current, root: PublicKey): Replica["Service"] => {
  const replica = Effect.map(current.serving, Context.get(Replica))
  const none = { content: new Content(new Authority(root, [], 0)), watches: new Watches() }
  const present = () => current.services === undefined ? none : Context.get(current.services, Replica)
  return {
    get content() {
      return present().content
    },
    get watches() {
      return present().watches
    },
    digests: () => present().content.digests(),
    stored: Effect.flatMap(replica, (to) => to.stored),
    offer: (offer) => Effect.flatMap(replica, (to) => to.offer(offer)),
    values: (keys) => Effect.flatMap(replica, (to) => to.values(keys)),
    heads: (keys) => Effect.flatMap(replica, (to) => to.heads(keys)),
    scan: (prefix, isWanted) => Stream.unwrap(Effect.map(replica, (to) => to.scan(prefix, isWanted))),
    onCommit: (listener) => current.register((services) => Context.get(services, Replica).onCommit(listener)),
    running: Effect.flatMap(replica, (to) => to.running),
    stopped: Effect.flatMap(current.running, (services) => Context.get(services, Replica).stopped)
  }
}

const sessionsOf = (current: Current): Sessions["Service"] => {
  const sessions = Effect.map(current.running, Context.get(Sessions))
  return {
    once: (address, tally) => Effect.flatMap(sessions, (to) => to.once(address, tally)),
    sync: (address) => Effect.flatMap(sessions, (to) => to.sync(address))
  }
}

const wireOf = (current: Current): Wire["Service"] => {
  const wire = Effect.mapBoth(current.running, {
    onSuccess: Context.get(Wire),
    onFailure: ({ message }) => new WireError({ message })
  })
  const present = () => current.services && Context.get(current.services, Wire)
  return {
    get self() {
      return present()?.self ?? { name: "", address: "" }
    },
    send: (address, topic, payload) => present()?.send(address, topic, payload),
    dial: (address, topic) => Effect.flatMap(wire, (to) => to.dial(address, topic)),
    onPacket: (topic, handle) => current.register((services) => Context.get(services, Wire).onPacket(topic, handle)),
    onChannel: (topic, handle) => current.register((services) => Context.get(services, Wire).onChannel(topic, handle))
  }
}
