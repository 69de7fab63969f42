/**
 * Lets a section pass messages between clients in memory, where it would else write them into keys (`TunnelFrame` of @dkv/protocol).
 * Those messages do not pass the store. So the section makes the store's checks itself: first `confirm`, and then `mayUse`.
 */
import { Access } from "@dkv/kv"
import { Bytes, KeyBounds } from "@dkv/protocol"
import { Context, Effect, Layer, type Scope } from "effect"
import type { Socket } from "effect/socket"
import { shutOut } from "../auth/Caller.ts"
import type { Gateways } from "../Gateways.ts"
import * as Limits from "../Limits.ts"
import * as Parts from "./parts/Parts.ts"

export interface Tunnel {
  readonly socket: Socket.Socket
  /** Who has opened it. The login may end while it is open. */
  readonly user: () => string | undefined
  /** Completes when the port shuts down. */
  readonly closing: Effect.Effect<void>
}

export type Handler = (tunnel: Tunnel) => Effect.Effect<void>

export class Tunnels extends Context.Service<Tunnels, {
  /** Passes all tunnels to the handler until the scope closes. Without a handler they are refused. */
  readonly serve: (handler: Handler) => Effect.Effect<void, never, Scope.Scope>
  readonly handler: () => Handler | undefined
  /**
   * Waits until this member has all writes and all changes of rights that were acknowledged before the call, and returns its
   * revision. Undefined if the store would not take a write now: it has no leader, or is full, or has an alarm.
   */
  readonly confirm: Effect.Effect<number | undefined>
  /** The check whether a user may read and write all keys with a prefix, by the rights that this member has at each moment. */
  readonly mayUse: (prefix: string) => (user: string | undefined) => boolean
}>()("@dkv/server/Tunnels") {
  /** Provide it to the gateway of watches and to REST. Within one member they share it. */
  static readonly layer: Layer.Layer<Tunnels, never, Gateways> = Layer.effect(
    Tunnels,
    Effect.map(Parts.make, ({ store }) => {
      let present: Handler | undefined
      return Tunnels.of({
        serve: (handler) =>
          Effect.acquireRelease(
            Effect.sync(() => void (present = handler)),
            () => Effect.sync(() => present = undefined)
          ),
        handler: () => present,
        confirm: confirm(store),
        mayUse: (prefix) => mayUse(store, prefix)
      })
    })
  )
}

/** Listing the alarms is a linearizable read. The write that takes the place of the message reports a failure's cause. */
const confirm = (store: Parts.Store): Effect.Effect<number | undefined> =>
  Effect.matchEffect(Effect.suspend(() => store.alarms.list({ timeoutMillis: Limits.confirmMillis })), {
    onSuccess: (alarms) => alarms.length === 0 ? store.revision : Effect.undefined,
    onFailure: ({ message }) => Effect.as(Effect.logDebug(`tunnels are not used: ${message}`), undefined)
  })

const mayUse = ({ accounts }: Parts.Store, prefix: string): (user: string | undefined) => boolean => {
  const { end, key } = KeyBounds.ofPrefix(Bytes.utf8(prefix))
  const range = { from: textOf(key), to: KeyBounds.isZero(end) ? afterAllKeys : textOf(end) }
  return (user) => {
    const access = accounts.present()
    if (access === undefined || user === shutOut) return false
    if (user === undefined || !access.isEnabled) return true
    if (!access.users.has(user)) return false
    const rights = Access.rightsOf(access, user)
    return rights.mayRead(range) && rights.mayWrite(range)
  }
}

/** Rights have keys as texts with one character for each byte. */
const textOf = (key: Uint8Array): string => Buffer.from(key).toString("latin1")

const afterAllKeys = "\u0100"
