/** Watches of a real etcd and of dkv, whose changes are compared. */
import type { Client, Watch } from "@dkv/client"
import type { Operation } from "@dkv/protocol"
import { Effect, Option, Stream } from "effect"
import type { Scope } from "effect"

const text = (bytes: Uint8Array): string => Buffer.from(bytes).toString("base64")

/** The keys in `[key, end)`, or only `key` without an end. One zero byte as the end: no upper bound. */
export interface Bounds {
  readonly key: Uint8Array
  readonly end: Uint8Array
}

/** A change in a form that both systems share. */
export interface Seen {
  readonly revision: number
  readonly change: string
  readonly previous: string | undefined
}

const keyValue = (kv: Omit<Operation.KeyValue, "modRevision" | "key">, key: string, mod: number): string =>
  [key, text(kv.value), kv.createRevision, mod, kv.version, kv.wideLease ?? kv.lease].join(" ")

const ofDkv = ({ changes, revision }: Watch.Changes): ReadonlyArray<Seen> =>
  changes.map((change) => ({
    revision,
    change: change._tag === "Put"
      ? keyValue(change, text(change.key), change.modRevision)
      : `${text(change.key)} deleted ${change.modRevision}`,
    previous: Option.getOrUndefined(
      Option.map(change.previous, (kv) => keyValue(kv, text(kv.key), kv.modRevision))
    )
  }))

/** Collects what a watch of dkv delivers. `from` 0: from now on. */
export const watchDkv = Effect.fnUntraced(function*(
  client: Client.Client["Service"],
  { end, key }: Bounds,
  from: number
): Effect.fn.Return<ReadonlyArray<Seen>, never, Scope.Scope> {
  const seen: Array<Seen> = []
  const range = end.length === 0 ? { key } : end.length === 1 && end[0] === 0 ? { from: key } : { from: key, to: end }
  yield* client.watch({ ...range, withPrevious: true, ...from === 0 ? {} : { afterRevision: from - 1 } }).pipe(
    Stream.runForEach((event) => Effect.sync(() => void seen.push(...ofDkv(event)))),
    Effect.forkScoped
  )
  return seen
})

// oxlint-disable-next-line typescript/no-explicit-any
type Json = any

const keyValueIn = (kv: Json): string =>
  [
    kv.key,
    kv.value ?? "",
    kv.create_revision,
    kv.mod_revision,
    kv.version,
    kv.lease ?? 0
  ].join(" ")

/** The same for etcd, through its JSON gateway: an answer on each line. */
export const watchEtcd = Effect.fnUntraced(function*(
  endpoint: string,
  { end, key }: Bounds,
  from: number
): Effect.fn.Return<ReadonlyArray<Seen>, never, Scope.Scope> {
  const seen: Array<Seen> = []
  const ending = yield* Effect.acquireRelease(
    Effect.sync(() => new AbortController()),
    (controller) => Effect.sync(() => controller.abort())
  )
  const read = async (): Promise<void> => {
    const request = { key: text(key), range_end: text(end), prev_kv: true, start_revision: from }
    const response = await fetch(`http://${endpoint}/v3/watch`, {
      method: "POST",
      body: JSON.stringify({ create_request: request }),
      signal: ending.signal
    })
    let rest = ""
    const decoder = new TextDecoder()
    for await (const chunk of response.body!) {
      const lines = (rest + decoder.decode(chunk as Uint8Array, { stream: true })).split("\n")
      rest = lines.pop()!
      for (const line of lines) {
        const events: ReadonlyArray<Json> = (JSON.parse(line) as Json).result.events ?? []
        for (const { kv, prev_kv: previous, type } of events) {
          seen.push({
            revision: Number(kv.mod_revision),
            change: type === "DELETE" ? `${kv.key} deleted ${kv.mod_revision}` : keyValueIn(kv),
            previous: previous === undefined ? undefined : keyValueIn(previous)
          })
        }
      }
    }
  }
  // It ends with an error when the test has seen enough.
  yield* Effect.forkScoped(Effect.promise(() => read().catch(() => {})))
  return seen
})
