/**
 * Estimates which types take the space of an application. A member counts the keys of a range from its index, and the first ones
 * give their size. The ids of runs are hashes, so those are a fair sample.
 */
import { Client, type ClientError } from "@dkv/client"
import { Phrases } from "@dkv/protocol/internal"
import { Effect, Number as Num, Option } from "effect"
import * as Limits from "../../base/Limits.ts"
import { folders } from "../Folders.ts"
import { textOf, workflowTypes } from "../Layout.ts"
import * as Records from "../Records.ts"
import type { Store } from "../Store.ts"

export interface Use {
  /** The messages that wait, and the timers, count together. `other` is the rest of the store. Both have an empty name. */
  readonly kind: "workflow" | "actor" | "messages" | "other"
  readonly name: string
  readonly bytes: number
}

/** The largest first. It takes a few reads for each type. */
export const byType = Effect.fnUntraced(function*(store: Store): Effect.fn.Return<Array<Use>, ClientError> {
  const { layout } = store
  const ranges = [layout.allRequests, layout.allRemoved, layout.states, layout.allResults, layout.allStreams]
  const types = new Set((yield* Effect.forEach(ranges, (range) => folders(store, range), together)).flat())
  const ofType = Effect.fnUntraced(function*(part: string): Effect.fn.Return<Use, ClientError> {
    const type = textOf(part)
    const isWorkflow = type.startsWith(workflowTypes)
    const samples = yield* Effect.forEach(ranges, (range) => sample(store, `${range}${part}/`, isWorkflow), together)
    const bytes = Num.sumAll(samples.map(({ kvs, scale }) => scale * bytesOf(kvs)))
    const marks = samples[1]!
    const parts = isWorkflow ? yield* store.client.count({ prefix: `${layout.allParts}${part}/` }) : 0
    return isWorkflow
      ? {
        kind: "workflow",
        name: type.slice(workflowTypes.length),
        bytes: bytes + parts * Limits.partBytes + (yield* besideRuns(store, samples[0]!)) +
          marks.scale * marks.kvs.length * listedMarkBytes
      }
      : { kind: "actor", name: type, bytes }
  })
  const { kvs, scale } = yield* sample(store, layout.shards)
  const all: Array<Use> = [...yield* Effect.forEach(types, ofType, together), {
    kind: "messages",
    name: "",
    bytes: scale * bytesOf(kvs)
  }]
  const { spaceBytes = 0 } = yield* store.client.status
  all.push({ kind: "other", name: "", bytes: spaceBytes - Num.sumAll(all.map(({ bytes }) => bytes)) })
  return all.map((use) => ({ ...use, bytes: Math.round(use.bytes) })).filter(({ bytes }) => bytes > 0)
    .sort((one, other) => other.bytes - one.bytes)
})

/** Names the largest ones, such as "the workflow Order (about 5.1 GiB), the actor Cart (about 20 MiB)". */
export const textOfLargest = (all: ReadonlyArray<Use>): string =>
  all.slice(0, Limits.largestTypesShown).map(({ bytes, kind, name }) =>
    `${titles[kind] ?? `the ${kind} ${name}`} (about ${Phrases.size(bytes)})`
  ).join(", ")

const titles: Partial<Record<Use["kind"], string>> = {
  messages: "waiting messages and timers",
  other: "old revisions and keys outside the application"
}

interface Sample {
  readonly kvs: ReadonlyArray<Client.KeyValue>
  /** The keys that each one stands for. */
  readonly scale: number
}

const together = { concurrency: Limits.readsMax }

const sample = Effect.fnUntraced(
  function*({ client }: Store, prefix: string, hasHashes = false): Effect.fn.Return<Sample, ClientError> {
    const { kvs, more } = yield* client.page({ prefix, limit: Limits.batchMax })
    if (!more) return { kvs, scale: 1 }
    const share = hasHashes ? countedShare(Client.keyText(kvs.at(-1)!.key).slice(prefix.length)) : 1
    const end = Math.floor(share * 16 ** digits).toString(16).padStart(digits, "0")
    const range = share < 1 ? { from: prefix, to: prefix + end } : { prefix }
    return { kvs, scale: (yield* client.count({ ...range, timeout: Limits.scanMillis })) / share / kvs.length }
  }
)

const digits = 12

/** A count of millions of keys takes many seconds. Hashes are spread evenly, so a range of about 200 pages stands for all. */
const countedShare = (lastOfPage: string): number =>
  /^[\da-f]{32}/.test(lastOfPage) ? Math.min(1, 200 * parseInt(lastOfPage.slice(0, digits), 16) / 16 ** digits) : 1

const bytesOf = (kvs: ReadonlyArray<Client.KeyValue>): number =>
  Num.sumAll(kvs.map(({ key, value }) => key.length + value.length + Limits.keyOverheadBytes))

/** The results of runs, and their keys in the lists. */
const besideRuns = Effect.fnUntraced(function*({ client, layout }: Store, { kvs, scale }: Sample) {
  const starts = kvs.flatMap((stored) => Records.decodePending(stored) ?? []).filter((row) =>
    row.envelope.tag === "run"
  )
  // A short run has its result in its start, and mostly shares its keys in the lists.
  const others = starts.filter((row) => !("result" in row))
  const replies = yield* Effect.forEach(others, (row) => client.get(layout.replies(row.envelope.requestId)), together)
  const listed = others.length * listedBytes + (starts.length - others.length) * sharedListBytes
  return scale * (bytesOf(replies.flatMap(Option.toArray)) + listed)
})

const listedBytes = 300
const sharedListBytes = 100

const listedMarkBytes = 200
