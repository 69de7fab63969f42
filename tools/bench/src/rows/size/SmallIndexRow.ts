/** Measures a page with its count when the index has room for all keys, and for 80 % of them. One state in this process. */
import { Command, type Kv, KvReader, KvStateMachine } from "@dkv/kv"
import { KeyBounds } from "@dkv/protocol"
import { Entry, EntryKind, StateMachine } from "@dkv/raft"
import { RocksDbStorage } from "@dkv/storage/rocksdb"
import { Metrics } from "@dkv/telemetry"
import { Array as Arr, Effect, Layer } from "effect"
import { toBenchError } from "../../BenchError.ts"
import { temporaryDirectory } from "../../clusters/Cluster.ts"
import { listedKeys, scatterStep } from "../../Limits.ts"
import { type Options, scaled } from "../../Options.ts"
import type { Row } from "../../Report.ts"
import { keyOf } from "./Filling.ts"
import * as Rounds from "../Rounds.ts"

const page: Kv.RangeOp = {
  ...KeyBounds.ofPrefix(Buffer.from("key/")),
  limit: 100,
  reverse: false,
  details: { count: true }
}
const read = Effect.flatMap(KvReader, (reader) => reader.read([page]))

export const run = Effect.fnUntraced(
  function*(options: Options) {
    const directory = yield* temporaryDirectory(options.dataDirectory, "index")
    const [keys, pages] = [scaled(options, listedKeys), scaled(options, 1000)]
    const opened = (indexBytesMax: number) =>
      Effect.provide(
        Layer.provideMerge(KvStateMachine.layer({ indexBytesMax }), [
          RocksDbStorage.layer({ directory }),
          Metrics.layerOwn()
        ])
      )
    const puts = Arr.makeBy(keys, (at): Kv.WriteOp => ({
      _tag: "Put",
      key: Buffer.from(keyOf(at * scatterStep % keys)),
      value: Buffer.alloc(100)
    }))
    const entries = Command.encodeAll(puts).map((data, at) => Entry.make(at + 1, 1, EntryKind.Command, data))
    yield* Effect.flatMap(
      StateMachine.StateMachine,
      ({ apply }) =>
        Effect.forEach(
          Arr.chunksOf(entries, 1000),
          (batch) => apply(batch, { head: Buffer.of(0), level: 3, changes: () => [] })
        )
    ).pipe(opened(Infinity))
    const bytes = yield* Effect.map(
      Effect.andThen(read, Metrics.own),
      (own) => Metrics.samplesOf(own, "dkv_used_bytes").find(({ labels }) => labels.name === "key_index")!.value
    ).pipe(opened(Infinity))
    const millis = Effect.gen(function*() {
      yield* Effect.replicateEffect(read, pages, { discard: true })
      const before = process.cpuUsage()
      yield* Effect.replicateEffect(read, pages, { discard: true })
      const { system, user } = process.cpuUsage(before)
      return (system + user) / 1000 / pages
    })
    const { part, whole } = yield* Rounds.inTurns(options, "ms", {
      part: { name: "with 80 % of the index", measure: millis.pipe(opened(0.8 * bytes)) },
      whole: { name: "with all of it", measure: millis.pipe(opened(Infinity)) }
    })
    return {
      _tag: "Series",
      row: `CPU time for a page of 100 out of ${keys} keys`,
      series: [part, whole, Rounds.ratio("the first over the second", part, whole)]
    } satisfies Row
  },
  Effect.scoped,
  Effect.mapError(toBenchError)
)
