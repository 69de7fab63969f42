/**
 * The links that runners have opened to one member. A link is only a shortcut: a request takes it if the store would have taken its
 * write. In every other case the request goes through the store, which then refuses it with the reason.
 */
import { Signal } from "@dkv/protocol"
import { Deferred, Effect, type Scope } from "effect"
import type { Socket } from "effect/socket"
import * as Limits from "../../base/Limits.ts"
import * as Frames from "../../network/Frames.ts"
import { Layout } from "../../storage/Layout.ts"
import { Link } from "./Link.ts"
import * as LinkFrames from "./LinkFrames.ts"

/** What the member provides. `Tunnels` of @dkv/server describes it. */
export interface Member {
  readonly confirm: Effect.Effect<number | undefined>
  readonly mayUse: (prefix: string) => (user: string | undefined) => boolean
}

export interface Tunnel {
  readonly socket: Socket.Socket
  readonly user: () => string | undefined
  readonly closing: Effect.Effect<void>
}

/** The links as one user of one application may use them. */
export interface OfUser {
  /** The open link of the runner with this key of requests. */
  readonly find: (requests: string) => Link | undefined
  /** A revision with all writes that were acknowledged before the call. Undefined if the request must go through the store. */
  readonly admit: Effect.Effect<number | undefined>
}

export interface Links {
  /** Serves a tunnel until it ends. */
  readonly accept: (tunnel: Tunnel) => Effect.Effect<void>
  readonly of: (user: string | undefined, prefix: string) => OfUser
}

export const make = Effect.fnUntraced(function*(member: Member): Effect.fn.Return<Links, never, Scope.Scope> {
  const links = new Map<string, Link>()
  const confirm = yield* shared(member.confirm)

  const serve = Effect.fnUntraced(function*({ closing, socket, user }: Tunnel) {
    const lines = yield* Frames.open(socket)
    const hello = Effect.timeout(Frames.expect(lines, LinkFrames.Hello), Limits.handshakeMillis)
    const { id, leaseMillis, prefix } = yield* Effect.raceFirst(
      hello,
      Effect.andThen(closing, broken("the port closes"))
    )
    const mayUse = member.mayUse(prefix)
    if (!mayUse(user())) return yield* broken(`its user may not read and write ${prefix}`)
    const key = new Layout(prefix).relayedRequests(id)
    const link = new Link(leaseMillis, () => mayUse(user()))
    // Two endpoints of a runner may lead to this member.
    if (links.get(key)?.isOpen === true) return yield* broken("the runner has a link already")
    yield* Effect.addFinalizer(() => Effect.sync(() => links.get(key) === link && links.delete(key)))
    links.set(key, link)
    yield* Effect.forkScoped(Effect.map(closing, () => link.drain()))
    return yield* link.run(lines)
  }, Effect.scoped)

  return {
    accept: (tunnel) =>
      Effect.catch(serve(tunnel), ({ message }) => Effect.logDebug(`a link of a runner has ended: ${message}`)),
    of: (user, prefix) => {
      const mayUse = member.mayUse(prefix)
      return {
        find: (requests) => {
          const link = links.get(requests)
          return link?.isOpen === true ? link : undefined
        },
        admit: Effect.map(confirm, (revision) => mayUse(user) ? revision : undefined)
      }
    }
  }
})

const broken = (message: string): Effect.Effect<never, Frames.Broken> => Effect.fail(new Frames.Broken({ message }))

/** Callers that wait together share one run. It begins after all of them have called, so it is as new as their own would be. */
export const shared = Effect.fnUntraced(function*<A>(
  effect: Effect.Effect<A>
): Effect.fn.Return<Effect.Effect<A>, never, Scope.Scope> {
  const wanted = new Signal()
  let next: Deferred.Deferred<A> | undefined
  const run = Effect.suspend(() => {
    const result = next!
    next = undefined
    return Deferred.into(effect, result)
  })
  // The yield lets in all requests of this turn of the event loop. Otherwise the first one would have a run of its own.
  yield* Effect.forkScoped(Effect.forever(Effect.andThen(wanted.wait, Effect.andThen(Effect.yieldNow, run))))
  return Effect.suspend(() => {
    if (next !== undefined) return Deferred.await(next)
    const result = next = Deferred.makeUnsafe<A>()
    wanted.raise()
    return Deferred.await(result)
  })
})
