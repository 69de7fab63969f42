/**
 * A hash of all that readers see at a revision: keys, values, revisions and leases. It depends neither on how a member
 * has grouped its rows, nor on what it has compacted. So it is the same on all members.
 */
import { KeyBounds, Monotonic } from "@dkv/protocol"
import { RaftError } from "@dkv/raft"
import type { RaftNode } from "@dkv/raft"
import { Effect, Semaphore } from "effect"
import { createHash, type Hash } from "node:crypto"
import * as Checks from "../command/Checks.ts"
import type { KvReader } from "../KvReader.ts"
import * as Limits from "../Limits.ts"
import type { Kv } from "../KvService.ts"
import type { HashResult, Invalid, KeyValue, RangeOp, RangeResult } from "../Types.ts"

/** The hash of one page of keys. Members of different versions compare it, so it never changes. */
export const ofPage = (kvs: ReadonlyArray<KeyValue>, more: boolean): string => end(add(createHash("sha256"), kvs), more)

const add = (hash: Hash, kvs: ReadonlyArray<KeyValue>): Hash => {
  for (const { createRevision, key, lease, modRevision, value, version, wideLease } of kvs) {
    hash.update(`${createRevision} ${modRevision} ${version} ${wideLease ?? lease} ${key.length} ${value.length} `)
    hash.update(key).update(value)
  }
  return hash
}

const end = (hash: Hash, more: boolean): string => hash.update(String(more)).digest("hex").slice(0, 32)

/** The hash of all keys at a revision. After each page but the last, `pause` gets the time that it took. */
export const ofKeys: <E>(
  revision: number,
  read: (range: RangeOp) => Effect.Effect<RangeResult, E>,
  pause?: (millis: number) => Effect.Effect<void>
) => Effect.Effect<string | Invalid, E> = Effect.fnUntraced(function*(revision, read, pause) {
  const details = { revision }
  const hash = createHash("sha256")
  let key: Uint8Array = KeyBounds.zero
  while (true) {
    const begun = yield* Monotonic.now
    const page = yield* read({ key, end: KeyBounds.zero, limit: Limits.hashPageKeysMax, reverse: false, details })
    if (page._tag === "Invalid") return page
    add(hash, page.kvs)
    if (!page.more) return end(hash, false)
    key = KeyBounds.successor(page.kvs.at(-1)!.key)
    if (pause !== undefined) yield* pause((yield* Monotonic.now) - begun)
  }
})

/** `Kv.hash`. `read` reads one range from the state of this member. */
export const make = (
  raft: RaftNode.RaftNode["Service"],
  reader: Pick<KvReader["Service"], "history" | "revision">,
  read: (range: RangeOp) => Effect.Effect<RangeResult, RaftError>
): NonNullable<Kv["Service"]["hash"]> => {
  const running = Semaphore.makeUnsafe(Limits.hashesMax)
  const hashAt = Effect.fnUntraced(function*(wanted: number): Effect.fn.Return<HashResult | Invalid, RaftError> {
    const hashedRevision = wanted === 0 ? yield* reader.revision : wanted
    const hash = yield* ofKeys(hashedRevision, read, (millis) => Effect.sleep(Math.max(1, millis)))
    if (typeof hash !== "string") return hash
    const compactedRevision = reader.history === undefined ? 0 : (yield* reader.history).compactedRevision
    return { _tag: "Hash", hash, hashedRevision, revision: yield* reader.revision, compactedRevision }
  })
  return Effect.fnUntraced(
    function*(revision, { timeoutMillis }) {
      const fault = Checks.revisionFault(revision)
      if (fault !== undefined) return fault
      if (revision === 0 || revision > (yield* reader.revision)) yield* raft.readBarrier({ timeout: timeoutMillis })
      return yield* running.withPermit(hashAt(revision))
    },
    (effect, _, { timeoutMillis }) =>
      Effect.timeoutOrElse(effect, { duration: timeoutMillis, orElse: () => Effect.fail(tooLate) })
  )
}

const tooLate = new RaftError({
  reason: "Busy",
  message: "the hash could not be computed before the timeout: it reads all keys, so use a longer timeout"
})
