/**
 * The interface of Docker's libkv on a `Client`. It is the same for a member in this process and for a remote cluster.
 * Keys are paths, and slashes at their ends do not count. All reads are linearizable.
 *
 * **Example** (Change a key unless another program has changed it)
 *
 * ```ts
 * import { Store } from "dkv/client"
 * import { Effect } from "effect"
 *
 * const program = Effect.gen(function*() {
 *   const store = yield* Store.Store
 *   yield* store.put("/config/mode", "blue")
 *   const previous = yield* store.get("/config/mode")
 *   yield* store.atomicPut("/config/mode", "green", previous)
 * }).pipe(Effect.provide(Store.layerRemote({ endpoints: ["localhost:3000"], retryTimeout: "10 seconds" })))
 * ```
 */
import { Context, Deferred, Effect, Layer, Option, Record, Scope, Stream, Struct } from "effect"
import type { Duration } from "effect"
import * as Is from "../arguments/Arguments.ts"
import * as Client from "../Client.ts"
import type { ClientError } from "../ClientError.ts"
import { Connector } from "../connection/Connector.ts"
import type { Dial } from "../connection/Connector.ts"
import { StoreError, toStoreError } from "./StoreError.ts"
import * as StoreLock from "./StoreLock.ts"
import type { Held, Locker, LockOptions } from "./StoreLock.ts"
import { keyOf } from "./StorePath.ts"
import * as StoreReads from "./StoreReads.ts"
import type { ListOptions, Pair } from "./StoreReads.ts"
import * as StoreWrites from "./StoreWrites.ts"
import type { Previous, WriteOptions } from "./StoreWrites.ts"

export type { Dial, Held, ListOptions, Locker, LockOptions, Pair, Previous, WriteOptions }

export class Store extends Context.Service<Store, {
  /** Creates or overwrites a key. */
  readonly put: (key: string, value: Client.Bytes, options?: WriteOptions | null) => Effect.Effect<void, StoreError>
  /** Reads a key. Fails with `KeyNotFound`. */
  readonly get: (key: string) => Effect.Effect<Pair, StoreError>
  /** Deletes a key. Fails with `KeyNotFound`. */
  readonly delete: (key: string) => Effect.Effect<void, StoreError>
  readonly exists: (key: string) => Effect.Effect<boolean, StoreError>
  /** The pairs below a directory, in order and at one revision. Fails with `KeyNotFound` if there are none. */
  readonly list: (directory: string, options?: ListOptions | null) => Effect.Effect<ReadonlyArray<Pair>, StoreError>
  /** Deletes the key of a directory and all keys below it. Fails with `KeyNotFound` if there are none. */
  readonly deleteTree: (directory: string) => Effect.Effect<void, StoreError>
  /** The present pair, and then each change. None means that the key does not exist. */
  readonly watch: (key: string) => Stream.Stream<Option.Option<Pair>, StoreError>
  /** The pairs below a directory, now and after each change. The list may be empty. */
  readonly watchTree: (
    directory: string,
    options?: ListOptions | null
  ) => Stream.Stream<ReadonlyArray<Pair>, StoreError>
  /** Makes a locker for a key. It does not acquire the lock yet. */
  readonly newLock: (key: string, options?: LockOptions | null) => Effect.Effect<Locker, StoreError>
  /**
   * Overwrites a key if it is still as `previous`, or fails with `KeyModified`. Without `previous` it creates the key, or
   * fails with `KeyExists`. Returns the new pair.
   */
  readonly atomicPut: (
    key: string,
    value: Client.Bytes,
    previous?: Previous | null,
    options?: WriteOptions | null
  ) => Effect.Effect<Pair, StoreError>
  /** Deletes a key if it is still as `previous`. Fails with `KeyModified`, `KeyNotFound` or `PreviousNotSpecified`. */
  readonly atomicDelete: (key: string, previous: Previous | null | undefined) => Effect.Effect<void, StoreError>
  /**
   * Ends all watches and releases all locks, as the end of the scope does. An effect under `withLock` is interrupted, and
   * keeps its lock until it has cleaned up. Later calls fail with `NotReachable`.
   */
  readonly close: Effect.Effect<void>
}>()("@dkv/client/Store") {}

export interface RemoteOptions extends Pick<Client.Options, "endpoints" | "tls" | "login" | "plainLogin"> {
  /** How long each call tries to reach the cluster. Default 5 seconds. */
  readonly retryTimeout?: Duration.Input | undefined
  /** Opens the connections, and encrypts them if that is needed. Not together with `tls`. Default: TCP. */
  readonly dial?: Dial | undefined
}

/** A store on the client of the context. `close` leaves that client open. */
export const make: Effect.Effect<Store["Service"], never, Client.Client | Scope.Scope> = Effect.gen(function*() {
  return yield* makeIn(yield* Scope.fork(yield* Effect.scope), yield* Client.Client)
})

/** A store with connections of its own, which the first call opens. Fails with `Invalid` for invalid options. */
export const makeRemote = Effect.fnUntraced(function*(
  { dial, retryTimeout, ...others }: RemoteOptions = {}
): Effect.fn.Return<Store["Service"], StoreError, Scope.Scope> {
  const options = { ...others, timeout: retryTimeout }
  const client = dial === undefined
    ? Client.layer(options)
    : Layer.provide(Client.layerConnector(options), Connector.layerDial(dial))
  const scope = yield* Scope.fork(yield* Effect.scope)
  const context = yield* Effect.mapError(Layer.buildWithScope(client, scope), toStoreError)
  return yield* makeIn(scope, Context.get(context, Client.Client))
})

export const layer: Layer.Layer<Store, never, Client.Client> = Layer.effect(Store, make)

export const layerRemote = (options?: RemoteOptions): Layer.Layer<Store, StoreError> =>
  Layer.effect(Store, makeRemote(options))

const makeIn = Effect.fnUntraced(function*(
  scope: Scope.Closeable,
  client: Client.Client["Service"]
): Effect.fn.Return<Store["Service"]> {
  const locks = yield* Scope.fork(scope, "parallel")
  const ended = yield* Deferred.make<void>()
  yield* Scope.addFinalizer(scope, Deferred.succeed(ended, undefined))
  const closed = Effect.flatMap(
    Deferred.await(ended),
    () => Effect.fail(new StoreError({ reason: "NotReachable", message: "the store is closed: make a new one" }))
  )
  const owner = { client, scope: locks, closed }

  const call = <A>(effect: Effect.Effect<A, ClientError | StoreError>): Effect.Effect<A, StoreError> =>
    Effect.suspend(() => Deferred.isDoneUnsafe(ended) ? closed : Effect.mapError(effect, toStoreError))
  const untilClosed = <A>(stream: Stream.Stream<A, ClientError | StoreError>): Stream.Stream<A, StoreError> =>
    Stream.unwrap(
      call(Effect.succeed(Stream.interruptWhen(Stream.mapError(stream, toStoreError), Deferred.await(ended))))
    )

  const store = Store.of({
    put: (key, value, options) => call(StoreWrites.put(client, key, value, options ?? undefined)),
    get: (key) => call(StoreReads.get(client, key)),
    delete: (key) => call(StoreWrites.remove(client, key)),
    exists: (key) => call(Effect.map(client.get(keyOf(key)), Option.isSome)),
    list: (directory, options) => call(StoreReads.list(client, directory, options ?? undefined)),
    deleteTree: (directory) => call(StoreWrites.removeTree(client, directory)),
    watch: (key) => untilClosed(StoreReads.watch(client, key)),
    watchTree: (directory, options) => untilClosed(StoreReads.watchTree(client, directory, options ?? undefined)),
    newLock: (key, options) => call(Effect.sync(() => StoreLock.make(owner, keyOf(key), options ?? undefined))),
    atomicPut: (key, value, previous, options) =>
      call(StoreWrites.atomicPut(client, key, value, previous ?? undefined, options ?? undefined)),
    atomicDelete: (key, previous) => call(StoreWrites.atomicDelete(client, key, previous ?? undefined)),
    close: StoreLock.closeStore(owner, scope)
  })
  // The first argument of each call is a path.
  return {
    ...store,
    ...Record.map(
      Struct.omit(store, ["close"]),
      (f, name) =>
        Is.guard(
          name,
          { key: Is.text },
          (error) => (name.startsWith("watch") ? Stream : Effect).fail(toStoreError(error)),
          f
        )
    )
  } as Store["Service"]
})
