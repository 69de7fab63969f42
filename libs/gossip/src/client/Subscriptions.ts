/** The state of a key, and the list of keys, kept up to date across connections. */
import { Clock, Effect, Schedule, Stream } from "effect"
import type { Calls, Listed } from "../control/Calls.ts"
import { GossipError } from "../GossipError.ts"
import type { Proven } from "../grants/Proof.ts"
import { type Head, isSame } from "../grants/Value.ts"
import * as Limits from "../Limits.ts"
import type { GetKey } from "./Checks.ts"
import type { Connections } from "./Connections.ts"
import type { Source } from "./Shared.ts"

export interface KeyState {
  /** The state of the key is known: its value, or that it has none. */
  readonly hasValue: boolean
  /** The member has announced a version that is not fetched yet. `value` is still the one before. */
  readonly dirty: boolean
  readonly value: Uint8Array | undefined
  /** The value or the tombstone, with its time, signer and grants. */
  readonly transaction: Proven | undefined
}

export interface KeyRequest {
  readonly key: string
  readonly dirtyOnDisconnect: boolean
}

/** A hash is the SHA-256 of the value in hexadecimal. A `Snapshot` replaces all that came before. */
export type ListEvent =
  | { readonly _tag: "Snapshot"; readonly hashes: ReadonlyMap<string, string> }
  | { readonly _tag: "Add" | "Update"; readonly key: string; readonly hash: string }
  | { readonly _tag: "Remove"; readonly key: string }

export const ofKey =
  (connections: Connections, getKey: GetKey) =>
  ({ dirtyOnDisconnect, key }: KeyRequest, publish: (state: KeyState) => void): Source<KeyState> => {
    let state: KeyState = { hasValue: false, dirty: true, value: undefined, transaction: undefined }
    const soil = Effect.sync(() => state.dirty || publish(state = { ...state, dirty: true }))
    const settle = (transaction: Proven | undefined): void => {
      if (!state.dirty && transaction === state.transaction) return
      const value = transaction?.isDeleted === false ? transaction.value : undefined
      publish(state = { hasValue: true, dirty: false, value, transaction })
    }
    const announced = (calls: Calls["Service"]) => (head: Head | undefined) =>
      head === undefined || isSame(head, state.transaction)
        ? Effect.sync(() => settle(head && state.transaction))
        : Effect.map(Effect.andThen(soil, getKey(calls, key)), settle)
    // A dishonest member would not announce an expiry. An honest one has a renewed chain by now.
    const renew = Effect.fnUntraced(function*(calls: Calls["Service"]) {
      yield* Effect.sleep(Limits.probeMillis)
      const now = (yield* Clock.currentTimeMillis) - Limits.aheadMillisMax
      const before = state
      if (before.dirty || before.transaction?.grants.some(({ expiry }) => expiry <= now) !== true) return
      const transaction = yield* getKey(calls, key)
      if (state !== before) return
      if (isSame(transaction, before.transaction)) state = { ...state, transaction }
      else settle(transaction)
    })
    const watch = (calls: Calls["Service"]) =>
      Stream.runForEach(calls.subscribeKeyVer(key), announced(calls)).pipe(
        Effect.raceFirst(Effect.forever(renew(calls))),
        Effect.ensuring(dirtyOnDisconnect ? soil : Effect.void)
      )
    return { present: () => [state], run: keep(connections, watch) }
  }

export const ofList =
  (connections: Connections) =>
  (filters: ReadonlyArray<string>, publish: (event: ListEvent) => void): Source<ListEvent> => {
    let known: Map<string, string> | undefined
    const present = (): ReadonlyArray<ListEvent> =>
      known === undefined ? [] : [{ _tag: "Snapshot", hashes: new Map(known) }]
    const change = (key: string, hash: string): void => {
      const before = known?.get(key) ?? ""
      if (known === undefined || hash === before) return
      if (hash === "") known.delete(key)
      else known.set(key, hash)
      publish(hash === "" ? { _tag: "Remove", key } : { _tag: before === "" ? "Add" : "Update", key, hash })
    }
    const replace = (hashes: Map<string, string>): void => {
      if (known !== undefined) {
        for (const key of new Set([...known.keys(), ...hashes.keys()])) change(key, hashes.get(key) ?? "")
      } else {
        known = new Map(hashes)
        present().forEach(publish)
      }
      hashes.clear()
    }
    const watch = (calls: Calls["Service"]) => {
      const initial = new Map<string, string>()
      const take = ({ hash, isTail, key }: Listed) =>
        !isTail ? initial.set(key, hash) : key === "" ? replace(initial) : change(key, hash)
      return Stream.runForEach(calls.listKeys({ filters, watch: true }), (listed) => Effect.sync(() => take(listed)))
    }
    return { present, run: keep(connections, watch) }
  }

/** Starts the watch again after each loss. It fails only with errors that do not pass by themselves. */
const keep = (
  connections: Connections,
  watch: (calls: Calls["Service"]) => Effect.Effect<void, GossipError>
): Effect.Effect<never, GossipError> =>
  connections.follow((calls) =>
    Effect.flatMap(
      watch(calls),
      () => new GossipError({ reason: "Unavailable", message: "the member ended the watch" })
    )
  ).pipe(Effect.retry({
    while: ({ reason }) => reason === "Unavailable" || reason === "Busy",
    schedule: Schedule.jittered(Schedule.spaced(Limits.reconnectMillis))
  }))
