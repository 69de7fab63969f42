/** Lists the short runs that have no key below `run/` (`workflows/short/ShortRuns.ts`), as if they had one. */
import type { ClientError } from "@dkv/client"
import { Effect, Stream } from "effect"
import { part, timePart } from "@dkv/shards/storage/Layout"
import type { Store } from "@dkv/shards/storage/Store"
import * as Format from "@dkv/workflows/journal/Format"
import * as SharedJournal from "@dkv/workflows/journal/SharedJournal"
import * as SharedLists from "@dkv/workflows/short/SharedLists"
import type * as Pages from "../Pages.ts"

/** Those of one workflow with one status. */
export interface List {
  readonly count: (times: SharedLists.Times) => Effect.Effect<number, ClientError>
  /** The newest first. */
  readonly sourceOf: (since: number) => Pages.Source
}

export interface Lists {
  /** As in keys. */
  readonly types: ReadonlyArray<string>
  readonly listOf: (type: string) => List
}

type Runs = SharedLists.List["runs"]

export const of = (store: Store, status: Format.Status): Effect.Effect<Lists | undefined, ClientError> =>
  status === "running" ? running(store) : status === "completed" ? completed(store) : Effect.undefined

export const countAll = (store: Store, status: Format.Status): Effect.Effect<number, ClientError> =>
  status === "running"
    ? Effect.map(SharedJournal.directRuns(store), ({ length }) => length)
    : status === "completed"
    ? SharedLists.countAll(store)
    : Effect.succeed(0)

const running = (store: Store): Effect.Effect<Lists, ClientError> =>
  Effect.map(SharedJournal.directRuns(store), (starts) => {
    const byType = Map.groupBy(starts, ({ envelope }) => part(envelope.address.entityType))
    const listOf = (type: string): List => {
      const runs: Runs = byType.get(type)!.map((
        { envelope }
      ) => [envelope.address.entityId, Format.timeOf(envelope.requestId)])
      return {
        count: ([since, until]) => Effect.succeed(runs.filter(([, at]) => at >= since && at < until).length),
        sourceOf: (since) => sourceOf(`${store.layout.runs}running/${type}/`, since, () => Stream.succeed(runs))
      }
    }
    return { types: [...byType.keys()], listOf }
  })

const completed = (store: Store): Effect.Effect<Lists, ClientError> =>
  Effect.map(SharedLists.types(store), (types) => ({
    types,
    listOf: (type) => ({
      count: (times) => SharedLists.count(store, type, times),
      sourceOf: (since) =>
        sourceOf(
          `${store.layout.runs}completed/${type}/`,
          since,
          (until) => SharedLists.bySecond(store, type, [since, until])
        )
    })
  }))

/** @param read returns groups of the runs that have started before a time. Each group is older than the one before it. */
const sourceOf = (
  folder: string,
  since: number,
  read: (until: number) => Stream.Stream<Runs, ClientError>
): Pages.Source =>
  Effect.fnUntraced(function*(after, limit) {
    const end = after === undefined ? timePart(Infinity) : Buffer.from(after).toString()
    const positions: Array<string> = []
    yield* Stream.runForEachWhile(read(Number.parseInt(end) + 1), (runs) =>
      Effect.sync(() => {
        for (const [id, startedAt] of runs) {
          const position = `${timePart(startedAt)}/${part(id)}`
          if (startedAt >= since && position < end) positions.push(position)
        }
        return positions.length <= limit
      }))
    const rows = positions.sort().reverse().slice(0, limit).map((one) => ({
      key: folder + one,
      position: Buffer.from(one)
    }))
    return { rows, more: positions.length > limit }
  })
