/** Changes of keys as they happen. The store checks the rights of the caller, also while a watch lasts. */
import type { Watch } from "@dkv/protocol"
import { Effect } from "effect"
import type { Scope } from "effect"
import { userOf } from "../../auth/Caller.ts"
import { type BackendError, errorOf, type Failure, refuse } from "../../BackendError.ts"
import type { Call } from "../Call.ts"
import { lacks } from "../parts/Parts.ts"
import { logInAgain } from "../users/Permission.ts"

/** Waits until there is something for the client. Call it again when the client has received that. */
export type Next = Effect.Effect<ReadonlyArray<Watch.Delivery>, BackendError>

export interface Staleness {
  /** "Now" is the state of this member, which may be old, as in etcd. The call needs no leader. */
  readonly stale?: boolean
}

/** The watches of one client. What they deliver waits in the member, up to a limit, and after that in the history. */
export interface WatchStream {
  /** A watch from now on delivers no change that was acknowledged before this call. So it needs a leader. */
  readonly begin: (watches: ReadonlyArray<Watch.Watch>, options?: Staleness) => Effect.Effect<void, BackendError>
  /**
   * `next` delivers a `RequestedProgress` as soon as all watches have caught up. Its revision covers every change that was
   * acknowledged before this call. So it needs a leader. Requests that wait together get one answer.
   */
  readonly requestProgress: (options?: Staleness) => Effect.Effect<void, BackendError>
  /** Nothing is delivered for the watch after this call. */
  readonly end: (id: number) => void
  readonly next: Next
}

export interface Watches {
  /** Its watches end with the scope. With `needsLeader`, `next` fails when this member is cut off. */
  readonly open: (options?: { readonly needsLeader?: boolean }) => Effect.Effect<WatchStream, BackendError, Scope.Scope>
  /** A stream with one watch, which needs a leader. */
  readonly one: (watch: Omit<Watch.Watch, "id">) => Effect.Effect<Next, BackendError, Scope.Scope>
  /** The error that a delivery stands for, if its watch was refused or denied. */
  readonly refusalOf: (delivery: Watch.Delivery) => BackendError | undefined
}

export const make = ({ caller, shared: { store }, timeoutMillis }: Call): Watches => {
  const toError = (failure: Failure): BackendError => errorOf(failure, userOf(caller))
  const unlessShutOut = Effect.suspend(() => caller.isShutOut?.() === true ? Effect.fail(logInAgain) : Effect.void)
  const open: Watches["open"] = (options) =>
    Effect.mapBoth(store.watch(() => userOf(caller), options), {
      onFailure: toError,
      onSuccess: (stream) => ({
        begin: (watches, options) =>
          Effect.andThen(
            unlessShutOut,
            () => Effect.mapError(stream.begin(watches, { ...options, timeoutMillis }), toError)
          ),
        requestProgress: (options) =>
          Effect.mapError(
            stream.requestProgress?.({ ...options, timeoutMillis }) ?? lacks("progress on request"),
            toError
          ),
        end: (id) => stream.end(id),
        // The check comes last, because authorization may be turned off during the wait.
        next: Effect.tap(Effect.mapError(stream.next, toError), unlessShutOut)
      })
    })
  return {
    open,
    one: (watch) =>
      Effect.flatMap(open({ needsLeader: true }), ({ begin, next }) => Effect.as(begin([{ id: 1, ...watch }]), next)),
    refusalOf: (delivery) =>
      delivery._tag === "Refused"
        ? refuse("Invalid", delivery.message)
        : delivery._tag === "Denied"
        ? toError({ reason: "PermissionDenied", message: delivery.message })
        : undefined
  }
}
