/** Measures the disk space of a member's state after many overwrites and a compaction. */
import { Client } from "@dkv/client"
import { KV, Maintenance } from "@dkv/protocol/internal/etcd"
import { Array as Arr, Effect, Random } from "effect"
import * as Fs from "node:fs"
import { toBenchError } from "../../BenchError.ts"
import { temporaryDirectory } from "../../clusters/Cluster.ts"
import * as DkvCluster from "../../clusters/DkvCluster.ts"
import { diskKeys, diskOverwrites, diskValueBytes, reclaimCheckMillis, reclaimMillis } from "../../Limits.ts"
import * as EtcdStore from "../../load/EtcdStore.ts"
import { type Options, scaled } from "../../Options.ts"
import { Progress } from "../../Progress.ts"
import type { Row } from "../../Report.ts"
import * as Statistics from "../../Statistics.ts"
import * as Table from "../../Table.ts"
import * as Filling from "./Filling.ts"
import * as Rounds from "../Rounds.ts"

/** Random bytes, which do not compress. */
const value = (): Uint8Array => crypto.getRandomValues(new Uint8Array(diskValueBytes))

const sizeOf = (directory: string): number =>
  Fs.readdirSync(directory, { recursive: true, encoding: "utf8" }).reduce((sum, name) => {
    const stats = Fs.statSync(`${directory}/${name}`, { throwIfNoEntry: false })
    return sum + (stats?.isFile() === true ? stats.size : 0)
  }, 0)

export const run = Effect.fnUntraced(
  function*(options: Options) {
    const progress = yield* Progress
    const directory = yield* temporaryDirectory(options.dataDirectory, "disk")
    const cluster = yield* DkvCluster.start(directory)
    const size = () => Math.max(...cluster.members.map(({ name }) => sizeOf(`${directory}/${name}/state`)))
    yield* Effect.gen(function*() {
      const client = yield* Client.Client
      yield* Filling.fill(client, { keys: diskKeys, puts: diskOverwrites, value: value() })
      yield* progress.say(`${diskOverwrites} puts are done, and the largest state has ${Table.mebibytes(size())}`)
      yield* client.compact()
    }).pipe(Effect.provide(Client.layer({ endpoints: cluster.endpoints })))
    let last = size()
    for (let waited = 0; waited < reclaimMillis; waited += reclaimCheckMillis) {
      yield* Effect.sleep(reclaimCheckMillis)
      const now = size()
      if (now === last && waited > 5 * reclaimCheckMillis) break
      last = now
    }
    const live = diskKeys * (diskValueBytes + Filling.keyOf(0).length)
    return {
      _tag: "Series",
      row: `${diskOverwrites} puts of ${diskValueBytes} B on ${diskKeys} keys, then a compaction`,
      series: [
        { name: "largest state/ of a member", unit: "MiB", figure: Statistics.spread([last / 1024 / 1024]) },
        { name: "the same over keys and values", unit: "times", figure: Statistics.spread([last / live]) }
      ]
    } satisfies Row
  },
  Effect.scoped,
  Effect.mapError(toBenchError)
)

/** A store of 200 MB gets ten times its size in changes, with Kubernetes' compactions and without a pause. Some keys change rarely. */
export const churn = Effect.fnUntraced(
  function*(options: Options) {
    const directory = yield* temporaryDirectory(options.dataDirectory, "churn")
    const cluster = yield* DkvCluster.start(directory)
    const { fill, revision, unary } = yield* EtcdStore.connect(cluster.endpoints[0]!)
    const [keys, valueBytes] = [scaled(options, 25_000), 8192]
    const anyKey = Effect.map(Random.next, (chance) => Filling.keyOf(Math.floor(keys * chance ** 3)))
    yield* fill(Arr.makeBy(keys, Filling.keyOf), valueBytes)
    const ratios: Array<number> = []
    for (let round = 0; round < 50; round++) {
      const before = yield* revision
      yield* fill(yield* Effect.replicateEffect(anyKey, Math.ceil(keys / 5)), valueBytes, { each: 1 })
      yield* unary(KV.method.compact, { revision: before })
      const { dbSizeInUse } = yield* unary(Maintenance.method.status, {})
      ratios.push(
        Math.max(...cluster.members.map(({ name }) => sizeOf(`${directory}/${name}/state`))) / Number(dbSizeInUse)
      )
    }
    return {
      _tag: "Series",
      row: `${10 * keys} puts of 8 kB on ${keys} keys, with 50 compactions`,
      series: [
        Rounds.series("largest state/ over the size of the store, at each compaction", "times", ratios),
        Rounds.series("the same at the end", "times", ratios.slice(-1))
      ]
    } satisfies Row
  },
  Effect.scoped,
  Effect.mapError(toBenchError)
)
