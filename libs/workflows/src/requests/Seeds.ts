/**
 * The step keys and the random values of a run come from the _seed_ in its start. A start that is repeated after a restore must get the
 * same seed, and a key that is used again on purpose must get another one. So a seed is a hash of:
 *
 * - the _secret_ of the workflow, which a restore keeps;
 * - the key of the run, and the digest of its payload;
 * - the number of purges of that key under this secret;
 * - the run whose place it takes, in a rerun or a replacement.
 *
 * No two runs of one history have the same seed:
 *
 * 1. Before a run is removed that may have begun under the present secret, the record of that secret changes. A purge counts its key
 *    there. Retention frees too many keys for that, so it begins the next secret. A full store deletes the record.
 * 2. A start commits with its seed only if the record has not changed since. So it has seen that of each removal before it.
 * 3. A start without a secret has no seed. Its keys come from the id of its request, which is unique.
 */
import { type Client, type ClientError, Transaction } from "@dkv/client"
import { Effect, Option } from "effect"
import { hash } from "node:crypto"
import * as Limits from "@dkv/shards/base/Limits"
import { isFull } from "@dkv/shards/base/Retries"
import type { Changes, Keyed } from "@dkv/shards/storage/Changes"
import type { Entity, Layout } from "@dkv/shards/storage/Layout"
import * as Records from "@dkv/shards/storage/Records"
import { withRank } from "@dkv/shards/storage/space/Overdraft"
import { ranks } from "@dkv/shards/storage/space/Thresholds"
import type { Store } from "@dkv/shards/storage/Store"
import * as Format from "../journal/Format.ts"

export interface Secret {
  readonly value: string
  /** It was made after this revision. So a run that has ended by then has had another one. */
  readonly after: number
  /** For each purge: the beginning of the execution id, and the revision of the result. */
  readonly purged: ReadonlyArray<readonly [id: string, revision: number]>
}

/** A finished run, with the mod revision of its result. */
export interface Finished {
  readonly run: Entity
  readonly revision: number
}

export const keyOf = (layout: Layout, run: Entity): string => layout.secret(Format.nameOf(run))

/** Gives a start its seed. `stored` is the secret of its workflow, and `previous` the run whose place it takes. */
export const stamp = (start: Format.Row, stored: Client.KeyValue | undefined, previous?: Format.Row): Format.Row => {
  if (stored === undefined) return { ...start, seed: undefined, secretRevision: 0 }
  const { address } = start.envelope
  const { purges, value } = decodeOnce(stored)
  const before = previous?.seed ?? previous?.envelope.requestId ?? ""
  const seed = short(`${value}/${address.entityId}/${start.digest}/${purges.get(idOf(address)) ?? 0}/${before}`)
  return { ...start, seed, secretRevision: stored.modRevision }
}

/** The same with the present secret. A start without a stamp stays as it is: it is that of a child, or an older release has stored it. */
export const stampAgain = (
  { client, layout }: Store,
  start: Format.Row,
  previous?: Format.Row
): Effect.Effect<Format.Row, ClientError> =>
  start.secretRevision === undefined ? Effect.succeed(start) : Effect.map(
    client.get(keyOf(layout, start.envelope.address)),
    (stored) => stamp(start, Option.getOrUndefined(stored), previous)
  )

/** Adds the condition of rule 2 to the commit of a start. */
export const expect = (layout: Layout, { expected }: Changes, { envelope, secretRevision }: Format.Row): void => {
  if (secretRevision !== undefined) expected.set(keyOf(layout, envelope.address), secretRevision)
}

/** A child needs no secret, because the key of the step that starts it is new in each run of its parent. */
export const ofChild = (parentSeed: string | undefined, stepKey: string, { digest }: Format.Row): string | undefined =>
  parentSeed && short(`${parentSeed}/${stepKey}/${digest}`)

/** The commit of a handler must not fail for rule 2, because each attempt may be too slow. It takes the seed from the run instead. */
export const checkInCommit = (layout: Layout, start: Format.Row, nextId: () => string): Keyed["check"] => {
  const { envelope: { address }, secretRevision, seed } = start
  if (seed === undefined || secretRevision === undefined) return undefined
  const row = Format.row(nextId(), address, Format.unseededTag, "", null)
  const otherwise = { key: layout.request(Records.nameOf(row)), value: Records.encode(row) }
  return { key: keyOf(layout, address), revision: secretRevision, otherwise }
}

/** Stores a secret for a workflow that has none. `chance` must be new, and hard to guess. */
export const create = Effect.fnUntraced(function*(store: Store, name: string, chance: string) {
  const key = store.layout.secret(name)
  const { kvs, revision } = yield* store.client.getMany([key])
  if (Option.isSome(kvs[0]!)) return
  yield* replace(store, key, 0, { value: short(`${chance}/${revision}`), after: revision, purged: [] })
})

/** Comes before each removal of finished runs, for rule 1. It also works in a full store. */
export const beforeRemoval = (
  store: Store,
  all: ReadonlyArray<Finished>,
  cause: "purge" | "retention"
): Effect.Effect<void, ClientError> =>
  Effect.forEach(
    Map.groupBy(all, ({ run }) => run.entityType).values(),
    (runs) => Effect.repeat(tryToRetire(store, runs, cause), { until: (isDone) => isDone }),
    { discard: true }
  )

/** Returns false if the record has changed meanwhile. All runs are of one workflow. */
const tryToRetire = Effect.fnUntraced(
  function*(store: Store, runs: ReadonlyArray<Finished>, cause: "purge" | "retention") {
    const key = keyOf(store.layout, runs[0]!.run)
    const read = yield* store.client.getMany([key])
    const stored = Option.getOrUndefined(read.kvs[0]!)
    if (stored === undefined) return true
    const { after, purged, value } = Records.decode<Secret>(stored)
    const counted = new Set(purged.map(String))
    const added = runs.map(({ revision, run }) => [idOf(run), revision] as const)
      .filter((purge) => purge[1] > after && !counted.has(String(purge)))
    if (added.length === 0) return true
    // The next secret follows from this one, so a restored store comes to the same.
    const next: Secret = cause === "purge" && purged.length + added.length <= Limits.countedPurgesMax
      ? { value, after, purged: [...purged, ...added] }
      : { value: short(`${value}/next`), after: read.revision, purged: [] }
    return yield* Effect.catchIf(
      replace(store, key, stored.modRevision, next),
      isFull,
      () => Effect.as(store.client.transact({ then: { remove: Transaction.remove(key) } }), true)
    )
  }
)

const replace = (store: Store, key: string, revision: number, secret: Secret): Effect.Effect<boolean, ClientError> =>
  Effect.map(
    withRank(store, ranks.control).client.transact({
      if: [Transaction.modRevision(key, "=", revision)],
      then: { put: Transaction.put(key, Records.encode(secret)) }
    }),
    ({ succeeded }) => succeeded
  )

interface Decoded {
  readonly value: string
  readonly purges: ReadonlyMap<string, number>
}

const decoded = new WeakMap<Client.KeyValue, Decoded>()

const decodeOnce = (stored: Client.KeyValue): Decoded => {
  if (!decoded.has(stored)) {
    const { purged, value } = Records.decode<Secret>(stored)
    const purges = new Map<string, number>()
    for (const [id] of purged) purges.set(id, (purges.get(id) ?? 0) + 1)
    decoded.set(stored, { value, purges })
  }
  return decoded.get(stored)!
}

/** An execution id is a hash. Two that begin alike only count each other's purges. */
const idOf = ({ entityId }: Entity): string => entityId.slice(0, 8)

const short = (text: string): string => hash("sha256", text, "base64url").slice(0, 22)
