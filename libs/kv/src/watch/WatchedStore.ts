/** What watches need of the state of a member. */
import type { Storage } from "@dkv/storage"
import type { Effect, Latch } from "effect"
import type { Rows } from "../mvcc/Rows.ts"
import type { Access } from "../users/Access.ts"
import type { Failure } from "../format/StoreFailure.ts"
import type { StoreMeta } from "../format/StoreMeta.ts"
import type { WatchHub } from "./WatchHub.ts"

export interface WatchedStore {
  readonly storage: Storage.Storage["Service"]
  readonly rows: Rows
  readonly meta: StoreMeta
  readonly access: Access
  readonly watches: WatchHub
  /** Closed while a snapshot replaces the state, and during a delete in slices. Then `replacing` is true. */
  readonly readable: Latch.Latch
  readonly replacing: boolean
  /** How often one of these has happened. */
  readonly replacements: number
  /** Fails if the store has failed. */
  readonly check: Effect.Effect<void, Failure>
  /** Completes when everything applied before the call is stored. */
  readonly settled: Effect.Effect<void, Failure>
}
