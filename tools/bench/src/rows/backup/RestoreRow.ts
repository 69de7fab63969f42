/** Measures the time until a member without its disk serves again, and the memory of a base and of a restore. */
import { Duration, Effect } from "effect"
import { randomBytes } from "node:crypto"
import { BenchError, toBenchError } from "../../BenchError.ts"
import * as Limits from "../../Limits.ts"
import { type Options, scaled } from "../../Options.ts"
import * as Processes from "../../Processes.ts"
import { Progress } from "../../Progress.ts"
import type { Row } from "../../Report.ts"
import * as Rounds from "../Rounds.ts"
import * as Filling from "../size/Filling.ts"
import * as Site from "./Site.ts"

const peakOf = ({ pid }: { readonly pid: number }): number => Processes.usage(pid).peakRssBytes / 2 ** 20

export const run = Effect.fnUntraced(
  function*(options: Options) {
    const progress = yield* Progress
    const site = yield* Site.make(options)
    const { client } = site
    const [keys, puts] = [scaled(options, Limits.baseKeys), scaled(options, Limits.replayedPuts)]
    const file = `${site.directory}/backup.dkv`
    const plain = yield* site.start(false)
    yield* progress.say(`filling ${keys} keys`)
    yield* Filling.fill(client, { keys, puts: keys, value: randomBytes(Limits.baseValueBytes) })
    yield* progress.say("saving a file")
    yield* Effect.andThen(site.dkvctl(["backup-save", file]), plain.kill)

    yield* progress.say("uploading a base")
    const writer = yield* site.start(true)
    yield* site.uploaded
    const basePeak = peakOf(writer)
    yield* progress.say(`making ${puts} further puts`)
    yield* Filling.fill(client, { keys: Limits.keys, puts, value: randomBytes(Limits.valueBytes) })
    const last = yield* client.put("last", "write")
    yield* Effect.all([site.uploaded, writer.kill, site.loseDisk])

    yield* progress.say("restoring")
    const [fromBucket, restored] = yield* Effect.timed(site.start(true))
    const restorePeak = peakOf(restored)
    if ((yield* client.page({ prefix: "last" })).kvs[0]?.modRevision !== last.revision) {
      return yield* new BenchError({ message: "the restored store lacks the last write" })
    }
    yield* Effect.andThen(restored.kill, site.loseDisk)
    const [fromFile] = yield* Effect.timed(site.restore(file))

    const ours = Rounds.series(`until a member serves a base and ${puts} puts`, "s", [Duration.toSeconds(fromBucket)])
    const theirs = Rounds.series("dkv restore of a file with that base", "s", [Duration.toSeconds(fromFile)])
    return {
      _tag: "Series",
      row: `backup-restore, ${keys} keys of ${Limits.baseValueBytes} B`,
      series: [
        ours,
        theirs,
        Rounds.ratio("the first over the second", ours, theirs),
        Rounds.series("peak memory of a member that has uploaded the base", "MiB", [basePeak]),
        Rounds.series("peak memory of a member that has restored itself", "MiB", [restorePeak])
      ]
    } satisfies Row
  },
  Effect.scoped,
  Effect.mapError(toBenchError)
)
