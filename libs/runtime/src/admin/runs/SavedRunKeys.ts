/**
 * Lets the owner of a saved run replace a key in the file, such as an email address. A journal names a run by the hash of its key. So the
 * file has the keys too, and a test computes the hashes again.
 */
import type { ClientError } from "@dkv/client"
import { Effect } from "effect"
import { Workflow } from "effect/workflow"
import * as Limits from "@dkv/shards/base/Limits"
import type { Store } from "@dkv/shards/storage/Store"
import * as Format from "@dkv/workflows/journal/Format"
import * as RunRequests from "@dkv/workflows/requests/RunRequests"

export interface Keyed {
  readonly name: string
  readonly key: string
  /** The execution id. */
  readonly id: string
}

interface File {
  readonly rows: ReadonlyArray<Format.Row>
  readonly children?: ReadonlyArray<Keyed>
}

/** The first children that the store still has. */
export const ofChildren = (
  store: Store,
  steps: ReadonlyArray<Format.Entry>
): Effect.Effect<Array<Keyed>, ClientError> => {
  const children = new Map(steps.flatMap(({ child }) => child === undefined ? [] : [[child.executionId, child]]))
  const read = Effect.fnUntraced(function*(child: Format.Reference) {
    const one = keyedOf((yield* RunRequests.find(store, Format.entityOf(child)))?.start)
    return one !== undefined && (yield* idOf(one)) === one.id ? [one] : []
  })
  return Effect.map(
    Effect.forEach([...children.values()].slice(0, Limits.listMax), read, { concurrency: Limits.readsMax }),
    (all) => all.flat()
  )
}

/** The run comes first, because the key of a child may contain its id. */
export const rehash = <A extends File>(saved: A): Effect.Effect<A> => {
  const own = keyedOf(saved.rows.find(({ envelope }) => Format.isStart(envelope)))
  return Effect.flatMap(withIds(saved, own === undefined ? [] : [own]), (next) => withIds(next, next.children ?? []))
}

const withIds = <A>(saved: A, all: ReadonlyArray<Keyed>): Effect.Effect<A> =>
  Effect.map(Effect.forEach(all, idOf), (ids) => {
    const changed = new Map(all.flatMap(({ id }, at) => id === ids[at] ? [] : [[id, ids[at]!]]))
    if (changed.size === 0) return saved
    return JSON.parse(
      JSON.stringify(saved).replaceAll(/(?<![\da-f])[\da-f]{32}(?![\da-f])/g, (id) => changed.get(id) ?? id)
    )
  })

/** A start has only the beginning of a long key. */
const keyedOf = (start: Format.Row | undefined): Keyed | undefined => {
  if (typeof start?.ownKey !== "string" || start.ownKey.length >= Limits.namePartLengthMax) return undefined
  const { address } = start.envelope
  return { name: Format.nameOf(address), key: start.ownKey, id: address.entityId }
}

const idOf = ({ key, name }: Keyed): Effect.Effect<string> =>
  Workflow.make(name, { payload: {}, idempotencyKey: () => key }).executionId({})
