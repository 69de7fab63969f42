/** The calls of a `Store` that read and watch. */
import { Effect, Option, Stream } from "effect"
import { Buffer } from "node:buffer"
import type { Client, KeyValue } from "../Client.ts"
import type { ClientError } from "../ClientError.ts"
import * as KeyText from "../arguments/KeyText.ts"
import * as Limits from "../Limits.ts"
import { StoreError } from "./StoreError.ts"
import { keyOf, pathBelow, prefixOf } from "./StorePath.ts"
import type * as Watch from "../watch/Watch.ts"

export interface Pair {
  readonly key: string
  readonly value: Uint8Array
  /** The revision of the last write of this key. It grows with each write. */
  readonly lastIndex: number
}

export interface ListOptions {
  /** False: only the keys directly below the directory. Default true. */
  readonly recursive?: boolean | undefined
}

type Failure = ClientError | StoreError

export const get: (client: Client["Service"], path: string) => Effect.Effect<Pair, Failure> = Effect.fnUntraced(
  function*(client, path) {
    const found = yield* client.get(keyOf(path))
    return Option.isSome(found) ? pairOf(path, found.value) : yield* keyNotFound(path)
  }
)

export const list: (
  client: Client["Service"],
  directory: string,
  options: ListOptions | undefined
) => Effect.Effect<ReadonlyArray<Pair>, Failure> = Effect.fnUntraced(function*(client, directory, options) {
  const listing = new Listing(directory, options)
  yield* Stream.runForEach(client.stream({ prefix: listing.prefix }), (kv) => listing.put(kv))
  const pairs = listing.pairs()
  return pairs.length > 0 ? pairs : yield* directoryNotFound(directory)
})

export const watch = (client: Client["Service"], path: string): Stream.Stream<Option.Option<Pair>, Failure> =>
  Stream.unwrap(Effect.gen(function*() {
    const key = keyOf(path)
    const { kvs, revision } = yield* client.page({ from: key, to: `${key}\0` })
    const first = Option.map(Option.fromUndefinedOr(kvs[0]), (kv) => pairOf(path, kv))
    return changesOf(client, { key, afterRevision: revision }).pipe(
      Stream.flattenIterable,
      Stream.map((change) => change._tag === "Put" ? Option.some(pairOf(path, change)) : Option.none()),
      Stream.prepend([first])
    )
  }))

export const watchTree = (
  client: Client["Service"],
  directory: string,
  options: ListOptions | undefined
): Stream.Stream<ReadonlyArray<Pair>, Failure> =>
  Stream.unwrap(Effect.gen(function*() {
    const listing = new Listing(directory, options)
    const { prefix } = listing
    const { kvs, more, revision } = yield* client.page({ prefix, limit: Limits.pageKeysMax })
    const present = more ? client.stream({ prefix, revision }) : Stream.fromIterable(kvs)
    yield* Stream.runForEach(present, (kv) => listing.put(kv))
    return changesOf(client, { prefix, afterRevision: revision }).pipe(
      Stream.filter((changes) => changes.some(({ key }) => listing.covers(key))),
      Stream.mapEffect(Effect.fnUntraced(function*(changes) {
        for (const change of changes) {
          if (change._tag === "Put") yield* listing.put(change)
          else listing.remove(change.key)
        }
        return listing.pairs()
      })),
      Stream.prepend([listing.pairs()])
    )
  }))

export const keyNotFound = (path: string): StoreError =>
  new StoreError({ reason: "KeyNotFound", message: `the key "${path}" does not exist` })

export const directoryNotFound = (path: string): StoreError =>
  new StoreError({ reason: "KeyNotFound", message: `the directory "${path}" has no keys` })

/** Copies the value. A view would keep the whole received frame in memory. */
const pairOf = (key: string, { modRevision, value }: KeyValue): Pair => ({
  key,
  value: new Uint8Array(value),
  lastIndex: modRevision
})

const changesOf = (
  client: Client["Service"],
  options: Watch.WatchOptions
): Stream.Stream<ReadonlyArray<Watch.Change>, Failure> =>
  client.watch(options).pipe(
    Stream.map(({ changes }) => changes),
    Stream.mapError((error) =>
      error._tag !== "Compacted" ? error : new StoreError({
        reason: "Compacted",
        message: "the watch has ended, because it fell behind and its next changes are compacted: watch again"
      })
    )
  )

/** The pairs below a directory. Mutable, owned by one call. */
class Listing {
  readonly prefix: string
  readonly #directory: string
  readonly #isRecursive: boolean
  readonly #pairs = new Map<string, Pair>()
  #bytes = 0

  constructor(directory: string, { recursive = true }: ListOptions = {}) {
    this.prefix = prefixOf(directory)
    this.#directory = directory
    this.#isRecursive = recursive
  }

  covers(key: Uint8Array): boolean {
    return this.#isRecursive || !KeyText.of(key).includes("/", this.prefix.length)
  }

  put(kv: KeyValue): Effect.Effect<void, StoreError> {
    if (!this.covers(kv.key)) return Effect.void
    this.remove(kv.key)
    const pair = pairOf(pathBelow(this.#directory, KeyText.of(kv.key)), kv)
    this.#pairs.set(sortKeyOf(kv.key), pair)
    this.#bytes += sizeOf(pair)
    return this.#bytes <= Limits.listBytesMax ? Effect.void : Effect.fail(
      new StoreError({
        reason: "Invalid",
        message: `the directory "${this.#directory}" cannot be listed, because it takes more than ` +
          `${Limits.listBytesMax} bytes: read it with stream of the Client`
      })
    )
  }

  remove(key: Uint8Array): void {
    const sortKey = sortKeyOf(key)
    const pair = this.#pairs.get(sortKey)
    if (pair !== undefined) this.#bytes -= sizeOf(pair)
    this.#pairs.delete(sortKey)
  }

  pairs(): ReadonlyArray<Pair> {
    return [...this.#pairs].sort(([one], [other]) => one < other ? -1 : 1).map(([, pair]) => pair)
  }
}

/** One character for each byte, so that the order is that of the cluster. */
const sortKeyOf = (key: Uint8Array): string => Buffer.from(key).toString("latin1")

const sizeOf = ({ key, value }: Pair): number => key.length + value.length + Limits.listPairBytes
