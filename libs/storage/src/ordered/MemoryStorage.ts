/**
 * `Storage` in memory. Its `Medium` survives the layer, so a member can be stopped and started again. `crash` simulates
 * a crash of the machine: only the first of the batches since the last flush are kept.
 *
 * At 100 000 keys, a read takes about 0.4 µs, and a write 0.9 µs, or 0.1 µs for ascending keys.
 */
import { Effect, Layer, Option, Random } from "effect"
import { OrderedMap, type OrderedView } from "./OrderedMap.ts"
import { type Reader, type Row, type ScanOptions, Storage, StorageError, type Write } from "./Storage.ts"

/** The data that survives a restart. Mutable, used by one layer at a time. */
export interface Medium {
  map: OrderedMap
  /** The data that `crash` needs. Undefined if crashes are not simulated. */
  unflushed: { readonly flushed: OrderedMap; readonly batches: Array<ReadonlyArray<Write>> } | undefined
}

/** Set `crashes` to use `crash`. Then all data since the last flush is stored twice. */
export const makeMedium = (options?: { readonly crashes?: boolean }): Medium => ({
  map: new OrderedMap(),
  unflushed: options?.crashes === true ? { flushed: new OrderedMap(), batches: [] } : undefined
})

/** Returns an independent medium with the same content. */
export const copy = (medium: Medium): Medium => ({
  map: medium.map.clone(),
  unflushed: medium.unflushed &&
    { flushed: medium.unflushed.flushed.clone(), batches: medium.unflushed.batches.slice() }
})

/**
 * Simulates a crash: keeps a random number of the first batches since the last flush. The layer that uses this medium
 * must be closed.
 */
export const crash = Effect.fnUntraced(function*(medium: Medium) {
  const { unflushed } = medium
  if (unflushed === undefined) return yield* Effect.die(new Error("this medium was made without crashes"))
  const kept = yield* Random.nextIntBetween(0, unflushed.batches.length)
  medium.map = unflushed.flushed.clone()
  for (const batch of unflushed.batches.slice(0, kept)) apply(medium.map, batch)
  // Data that survived a crash is durable, so the next crash keeps it.
  markFlushed(medium)
})

const apply = (map: OrderedMap, batch: ReadonlyArray<Write>): void => {
  for (const write of batch) {
    if (write._tag === "Put") map.set(write.key, write.value)
    else if (write._tag === "Delete") map.delete(write.key)
    else map.deleteRange(write.from, write.to)
  }
}

const markFlushed = (medium: Medium): void => {
  if (medium.unflushed !== undefined) medium.unflushed = { flushed: medium.map.clone(), batches: [] }
}

const rows = (view: OrderedView | OrderedMap, options: ScanOptions): ReadonlyArray<Row> => {
  const found: Array<Row> = []
  let bytes = 0
  view.scan({
    from: options.from,
    to: options.to,
    reverse: options.reverse === true,
    visit: (key, value) => {
      found.push({ key, value })
      bytes += key.length + value.length
      return found.length < options.limit && bytes <= (options.bytesMax ?? Infinity)
    }
  })
  return found
}

const closed = (): StorageError =>
  new StorageError({ reason: "Closed", message: "the storage was used after its scope had closed" })

const makeReader = (view: () => OrderedView | OrderedMap, isOpen: () => boolean): Reader => {
  const whileOpen = <A>(read: () => A): Effect.Effect<A, StorageError> =>
    Effect.suspend(() => (isOpen() ? Effect.succeed(read()) : Effect.fail(closed())))
  return {
    get: (key) => whileOpen(() => Option.fromNullishOr(view().get(key))),
    getMany: (keys) => whileOpen(() => keys.map((key) => view().get(key))),
    scan: (options) => whileOpen(() => rows(view(), options))
  }
}

/** Storage that uses `medium`, until the scope closes. */
export const makeOf = Effect.fnUntraced(function*(medium: Medium) {
  let open = true
  yield* Effect.addFinalizer(() => Effect.sync(() => (open = false)))
  const whileOpen = <A>(body: () => A): Effect.Effect<A, StorageError> =>
    Effect.suspend(() => (open ? Effect.succeed(body()) : Effect.fail(closed())))

  const snapshot = Effect.gen(function*() {
    const view = yield* whileOpen(() => medium.map.snapshot())
    let held = true
    yield* Effect.addFinalizer(() => Effect.sync(() => (held = false)))
    return makeReader(() => view, () => open && held)
  })

  const replace = Effect.gen(function*() {
    const map = yield* whileOpen(() => new OrderedMap())
    let held = true
    yield* Effect.addFinalizer(() => Effect.sync(() => (held = false)))
    const whileHeld = (body: () => void): Effect.Effect<void, StorageError> =>
      Effect.suspend(() => (held ? whileOpen(body) : Effect.fail(closed())))
    return {
      put: (given: ReadonlyArray<Row>) =>
        whileHeld(() => {
          for (const { key, value } of given) map.set(key, value)
        }),
      commit: whileHeld(() => {
        held = false
        medium.map = map
        markFlushed(medium)
      })
    }
  })

  return Storage.of({
    ...makeReader(() => medium.map, () => open),
    write: (batch) =>
      whileOpen(() => {
        apply(medium.map, batch)
        medium.unflushed?.batches.push(batch)
      }),
    flush: whileOpen(() => markFlushed(medium)),
    snapshot,
    replace,
    sizeBytes: whileOpen(() => medium.map.bytes)
  })
})

/** Storage that uses `medium`. */
export const layerOf = (medium: Medium): Layer.Layer<Storage> => Layer.effect(Storage, makeOf(medium))

/** Storage that is lost when the layer closes. */
export const layer: Layer.Layer<Storage> = Layer.effect(Storage, Effect.suspend(() => makeOf(makeMedium())))
