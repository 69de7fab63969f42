/**
 * What a mirror stores in dkv, in two keys. `position` is written in the transaction of each change. `owner` is written when a
 * mirror starts, and its mod revision is the fencing token of that mirror.
 */
import { type Client, Transaction } from "@dkv/client"
import { Effect, Option, Schema } from "effect"
import * as Crypto from "node:crypto"
import * as Text from "../terminal/Text.ts"
import { type Entry, ownPrefix } from "./Entry.ts"
import { failed, fromDkv, type MirrorError } from "./Errors.ts"
import type { Head, Source } from "./Source.ts"

export interface Dkv extends Pick<Client.Client["Service"], DkvCall> {}
type DkvCall = "allLeases" | "count" | "getMany" | "lease" | "renewLease" | "skipTo" | "stream" | "transact"

export const ownerKey = `${ownPrefix}owner`
export const positionKey = `${ownPrefix}position`

/** A put of etcd. The key is in Base64. */
const Sample = Schema.Struct({ key: Schema.String, revision: Schema.Int, sha256: Schema.String })
export type Sample = typeof Sample.Type

const Position = Schema.Struct({
  /** The id of etcd's cluster. */
  cluster: Schema.String,
  /** All revisions of etcd are below this one, and those of the keys in dkv are above it. */
  floor: Schema.Int,
  /** The last revision of etcd that dkv had whole. 0 before the first copy. */
  revision: Schema.Int,
  /** Whether dkv has exactly the keys of that revision. Otherwise they have to be copied. */
  isWhole: Schema.Boolean,
  /** The newest put that the mirror has got. */
  lastPut: Schema.optional(Sample),
  /** The revision of dkv, and the version of `owner`, that the mirror knew before this write. */
  after: Schema.Int,
  owners: Schema.Int
})
export type Position = typeof Position.Type

const Json = Schema.fromJsonString(Position)

export const encode: (position: Position) => string = Schema.encodeSync(Json)

export interface Stored {
  /** The revision of dkv at which this was read. */
  readonly at: number
  /** Its `isWhole` is false if anything else has changed dkv since: a program, or the end of a lease. */
  readonly position: Position | undefined
  /** The mod revision of `position`, and that of `owner` with its version. 0 if there is no such key. */
  readonly writtenAt: number
  readonly token: number
  readonly owners: number
}

export const load = Effect.fnUntraced(function*(dkv: Dkv): Effect.fn.Return<Stored, MirrorError> {
  const { kvs, revision: at } = yield* Effect.mapError(dkv.getMany([positionKey, ownerKey]), fromDkv)
  const [written, owner] = kvs.map(Option.getOrUndefined)
  const stored = {
    at,
    writtenAt: written?.modRevision ?? 0,
    token: owner?.modRevision ?? 0,
    owners: owner?.version ?? 0
  }
  if (written === undefined) return { ...stored, position: undefined }
  const position = Option.getOrUndefined(Schema.decodeUnknownOption(Json)(Text.utf8(written.value)))
  if (position === undefined) return yield* failed(`the position of the mirror cannot be read: ${beginAgain}`)
  const ownRevisions = 1 + stored.owners - position.owners
  return { ...stored, position: { ...position, isWhole: position.isWhole && at === position.after + ownRevisions } }
})

/** The conditions that no other mirror has started, and that no delayed write of this one has arrived. */
export const fence = ({ token, writtenAt }: Stored): ReadonlyArray<Transaction.Condition> => [
  Transaction.modRevision(ownerKey, "=", token),
  Transaction.modRevision(positionKey, "=", writtenAt)
]

export const beginAgain = "to begin again, use an empty cluster, or empty this one with dkvctl delete --all"

export const sampleOf = ({ key, modRevision, value }: Entry): Sample => ({
  key: Text.toBase64(key),
  revision: modRevision,
  sha256: Crypto.createHash("sha256").update(value).digest("hex")
})

export const keyOf = ({ key }: Sample): Uint8Array => Text.fromBase64(key)!

/**
 * Fails if the position is from another etcd. An etcd that is founded again or restored with the same flags has the same id,
 * so its history is checked too. Read `head` after the position.
 */
export const checkSource = Effect.fnUntraced(function*(
  source: Source,
  head: Head,
  { cluster, floor, lastPut, revision }: Position
): Effect.fn.Return<void, MirrorError> {
  const refuse = (reason: string) => failed(`${reason}. Check --from; ${beginAgain}`)
  const replaced = "so etcd was restored or founded again"
  if (head.cluster !== cluster) {
    return yield* refuse(`dkv has a copy of the etcd cluster ${cluster}, not of ${head.cluster}`)
  }
  if (head.revision >= floor) return yield* refuse(`etcd has revision ${head.revision}, which is among those of dkv`)
  const reached = Math.max(revision, lastPut?.revision ?? 0)
  if (head.revision < reached) {
    return yield* refuse(`dkv has a copy of revision ${reached}, but etcd is at ${head.revision}, ${replaced}`)
  }
  if (lastPut === undefined) return
  const found = yield* source.get(keyOf(lastPut), lastPut.revision)
  if (found === "compacted") return
  if (found?.modRevision !== lastPut.revision || sampleOf(found).sha256 !== lastPut.sha256) {
    return yield* refuse(`revision ${lastPut.revision} of etcd is not the one that was copied, ${replaced}`)
  }
})
