/** What a client watches, and what it gets. The key-value service uses the same types as the client protocol. */
import type { KeyValue } from "./Operation.ts"

/** Watches the keys in `[key, end)`, or only `key` if `end` is empty. */
export interface Watch {
  /** Chosen by the client, and unique among the watches of its connection. */
  readonly id: number
  readonly key: Uint8Array
  /** One zero byte means "no upper bound". */
  readonly end: Uint8Array
  /** The first revision to deliver; 0: only changes after the call. */
  readonly from: number
  /** Deliver what was there before each change. */
  readonly previous: boolean
  readonly puts: boolean
  readonly deletes: boolean
  /** A watch from a compacted revision ends even if the member still has its changes in memory. It is for gateways. */
  readonly isStrict?: boolean
}

/**
 * A changed key. After a delete it has no value, `version` and `createRevision` are 0, and `modRevision` is that of the
 * delete.
 */
export interface Change {
  /** The watches that it belongs to. */
  readonly ids: ReadonlyArray<number>
  readonly kv: KeyValue
  /** The key before the change, if one of the watches wants it. None if there was no such key or it is compacted. */
  readonly previous?: KeyValue | undefined
}

/**
 * - `Cluster`: the cluster that the member belongs to. It comes first. The revisions of another cluster mean something else.
 * - `Begun`: the watch has begun, and delivers all changes after this revision. `storeRevision` is the member's revision at
 *   that moment. It is for gateways, and the client protocol leaves it out.
 * - `Changes`: all changes of a revision that belong to watches of this connection. If `more` is true, others of the same
 *   revision follow. Revisions come in order for each watch.
 * - `Compacted`: the watch has ended, because the next revision is gone. It can begin again at `revision`.
 * - `Refused`: the watch did not begin. Correct it.
 * - `Denied`: the caller may not read these keys, or not any more.
 * - `Progress`: all changes up to this revision were delivered, except for the watches in `except`. These still catch
 *   up, are at a later revision, or are about to be denied. It comes each second while the member follows the leader.
 * - `RequestedProgress`: the same, as the answer to the requests for progress. No watch still catches up.
 */
export type Delivery =
  | { readonly _tag: "Cluster"; readonly name: string }
  | { readonly _tag: "Begun"; readonly id: number; readonly revision: number; readonly storeRevision?: number }
  | {
    readonly _tag: "Changes"
    readonly revision: number
    readonly changes: ReadonlyArray<Change>
    readonly more: boolean
  }
  | { readonly _tag: "Compacted"; readonly id: number; readonly revision: number }
  | { readonly _tag: "Refused" | "Denied"; readonly id: number; readonly message: string }
  | { readonly _tag: "Progress"; readonly revision: number; readonly except: ReadonlyArray<number> }
  | { readonly _tag: "RequestedProgress"; readonly revision: number; readonly except: ReadonlyArray<number> }
