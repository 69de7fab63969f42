/** A client of etcd's API for the rows that measure the members' CPU time, where its own does not matter. */
import { GrpcClient } from "@dkv/http2"
import { KeyBounds } from "@dkv/protocol"
import { KV, Watch } from "@dkv/protocol/internal/etcd"
import { Array as Arr, Effect, Stream } from "effect"
import { randomBytes } from "node:crypto"
import { BenchError } from "../BenchError.ts"

export const prefixOf = (text: string) => {
  const { end, key } = KeyBounds.ofPrefix(Buffer.from(text))
  return { key, rangeEnd: end }
}

export type EtcdStore = Effect.Success<ReturnType<typeof connect>>

export const connect = Effect.fnUntraced(function*(endpoint: string) {
  const [host, port] = endpoint.split(":")
  const client = yield* GrpcClient.make({ host: host!, port: Number(port), messageBytesMax: 2 ** 30 })
  const { streaming, unary } = client
  /** Puts random values, `each` of them in a revision. */
  const fill = (keys: ReadonlyArray<string>, valueBytes: number, { each = 100, lease = 0n } = {}) =>
    Effect.forEach(Arr.chunksOf(keys, each), (some) =>
      unary(KV.method.txn, {
        success: some.map((key) => ({
          request: {
            case: "requestPut" as const,
            value: { key: Buffer.from(key), value: randomBytes(valueBytes), lease }
          }
        }))
      }), { concurrency: Math.ceil(200 / each), discard: true })
  /** Watches until so many events have come. `begun` runs when the watch is there. */
  const receive = <E>(
    count: number,
    value: ReturnType<typeof prefixOf> & { readonly startRevision?: bigint; readonly prevKv?: boolean },
    begun: Effect.Effect<unknown, E> = Effect.void
  ) =>
    Effect.suspend(() => {
      let left = count
      const request = Stream.succeed({ requestUnion: { case: "createRequest" as const, value } })
      return streaming(Watch.method.watch, Stream.concat(request, Stream.never)).pipe(
        Stream.tap(({ canceled, cancelReason, created }): Effect.Effect<unknown, E | BenchError> =>
          canceled ? new BenchError({ message: `a watch has ended: ${cancelReason}` }) : created ? begun : Effect.void
        ),
        Stream.takeUntil(({ events }) => (left -= events.length) <= 0),
        Stream.runDrain
      )
    })
  const revision = Effect.map(unary(KV.method.range, { key: Uint8Array.of(0) }), ({ header }) => header!.revision)
  return Object.assign(client, { fill, receive, revision })
})
