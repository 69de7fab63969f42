/** What watches need of the state of a member. */
import type { Storage } from "@dkv/storage"
import type { Effect, Latch } from "effect"
import type { Access } from "../users/Access.ts"
import type { Failure } from "../format/StoreFailure.ts"
import type { StoreMeta } from "../format/StoreMeta.ts"
import type { WatchHub } from "./WatchHub.ts"

export interface WatchedStore {
  readonly storage: Storage.Storage["Service"]
  readonly meta: StoreMeta
  readonly access: Access
  readonly watches: WatchHub
  /** Closed while a snapshot replaces the state. */
  readonly readable: Latch.Latch
  /** How often a snapshot has replaced the state. */
  readonly replacements: number
  /** Completes when everything applied before the call is stored. */
  readonly settled: Effect.Effect<void, Failure>
}
