/** The calls of the client that watch keys. */
import type { Operation } from "@dkv/protocol"
import { Bytes as WireBytes, KeyBounds } from "@dkv/protocol"
import { KeyValues } from "@dkv/protocol/internal"
import { Effect, Stream } from "effect"
import type { Scope } from "effect"
import type { NonEmptyReadonlyArray } from "effect/Array"
import { type CallOptions, millisOf } from "../arguments/CallOptions.ts"
import { invalidTimeout, isTimeout } from "../arguments/CallOptions.ts"
import type { FollowOptions, Service } from "../ClientService.ts"
import { ClientError } from "../ClientError.ts"
import type { EndpointHealth } from "../connection/EndpointHealth.ts"
import type { Greeter } from "../connection/Greeter.ts"
import * as KeyText from "../arguments/KeyText.ts"
import * as Limits from "../Limits.ts"
import type { StreamOptions } from "../keys/Range.ts"
import { boundsOf, isCount, revisionFault } from "../keys/Range.ts"
import type { Changes, Watched, WatchOptions } from "../watch/Watch.ts"
import * as Watches from "../watch/Watches.ts"

export interface Needs {
  readonly health: EndpointHealth
  readonly greeter: Greeter
  readonly nowUnsafe: () => number
  /** Reads a range page by page, all at one revision. */
  readonly read: (
    range: StreamOptions,
    options: CallOptions
  ) => Stream.Stream<Operation.RangeResult, ClientError>
  readonly timeoutOf: (options: CallOptions | undefined) => number
}

const invalid = (message: string): Effect.Effect<never, ClientError> =>
  Effect.fail(new ClientError({ reason: "Invalid", message }))

const rangeOf = ({ from, key, prefix, to }: Watched) =>
  key === undefined
    ? boundsOf({ from, prefix, to })
    : from === undefined && prefix === undefined && to === undefined
    ? Effect.succeed({ key: KeyText.bytesOf(key), end: WireBytes.empty })
    : invalid("give a key, a prefix, or from and to, but not several of them")

export const make: (
  needs: Needs
) => Effect.Effect<Pick<Service, "watch" | "follow" | "requestProgress">, never, Scope.Scope> = Effect.fnUntraced(
  function*(
    { greeter, health, nowUnsafe, read, timeoutOf }
  ) {
    const watches = yield* Watches.make(health, greeter, nowUnsafe)

    const open = Effect.fnUntraced(function*(options: WatchOptions) {
      const { afterRevision, maxSilence = Infinity, only, withPrevious = false, withProgress = false } = options
      const timeoutMillis = timeoutOf(options)
      if (!isTimeout(timeoutMillis)) return yield* invalidTimeout(timeoutMillis)
      if (afterRevision !== undefined && !isCount(afterRevision, Number.MAX_SAFE_INTEGER - 1)) {
        return yield* invalid(revisionFault(afterRevision))
      }
      const range = yield* rangeOf(options)
      // The end of a prefix of the longest keys has the same length. A longer frame would close the connection of all.
      const longest = Math.max(range.key.length, range.end.length)
      if (longest > Limits.keyBytesMax + 1) {
        return yield* invalid(`the key has ${longest} bytes, at most ${Limits.keyBytesMax} are allowed`)
      }
      const request = {
        ...range,
        from: afterRevision === undefined ? 0 : afterRevision + 1,
        previous: withPrevious,
        puts: only !== "deletes",
        deletes: only !== "puts",
        withProgress
      }
      return yield* watches.open(request, { timeoutMillis, silenceMillisMax: millisOf(maxSilence) })
    })

    const watch: Service["watch"] = (options = {}) =>
      Stream.unwrap(Effect.map(open(options), ({ take }) => Stream.fromPull(Effect.succeed(take))))

    /** Reads the keys and follows them, until the next changes are compacted. */
    const followOnce = Effect.fnUntraced(function*(options: FollowOptions) {
      const { end, key } = yield* rangeOf(options)
      const range = end.length === 0 ? { from: key, to: KeyBounds.successor(key) } : KeyBounds.isZero(end)
        ? { from: key }
        : { from: key, to: end }
      let keys = new Map<string, Operation.KeyValue>()
      let revision = 0
      yield* Stream.runForEach(read(range, options), (page) =>
        Effect.sync(() => {
          // The first page decides about the revision of all.
          if (revision === 0) revision = page.revision
          for (const kv of page.kvs) {
            keys.set(KeyText.of(kv.key), KeyValues.copy(kv))
          }
        }))
      const { take } = yield* open({ ...options, afterRevision: revision })
      const pull = Effect.map(take, (revisions): NonEmptyReadonlyArray<ReadonlyMap<string, Operation.KeyValue>> => {
        keys = after(keys, revisions)
        return [keys]
      })
      return Stream.concat(
        Stream.succeed<ReadonlyMap<string, Operation.KeyValue>>(keys),
        Stream.fromPull(Effect.succeed(pull))
      )
    })

    const follow: Service["follow"] = (options) =>
      Stream.catch(
        Stream.unwrap(followOnce(options)),
        (error) => error._tag === "Compacted" || error.detail === "Compacted" ? follow(options) : Stream.fail(error)
      )

    const requestProgress: Service["requestProgress"] = (options) =>
      Effect.suspend(() => {
        const timeoutMillis = timeoutOf(options)
        return isTimeout(timeoutMillis) ? watches.requestProgress(timeoutMillis) : invalidTimeout(timeoutMillis)
      })

    return { watch, follow, requestProgress }
  }
)

const after = (
  keys: ReadonlyMap<string, Operation.KeyValue>,
  revisions: ReadonlyArray<Changes>
): Map<string, Operation.KeyValue> => {
  const next = new Map(keys)
  for (const { changes } of revisions) {
    for (const change of changes) {
      const name = KeyText.of(change.key)
      if (change._tag === "Delete") next.delete(name)
      else next.set(name, KeyValues.copy(change))
    }
  }
  return next
}
