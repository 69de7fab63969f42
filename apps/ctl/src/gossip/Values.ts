/** Reads, writes and watches the values of the signed tree. */
import { HomePath } from "@dkv/cli"
import { Entity, type GossipClient, hex, Limits, type Proof } from "@dkv/gossip/client"
import { Effect, FileSystem, Option, Stream } from "effect"
import * as Answer from "../Answer.ts"
import { ExitCode } from "../ExitCode.ts"
import { Failure } from "../Failure.ts"
import * as FileErrors from "../terminal/FileErrors.ts"
import { Screen } from "../terminal/Screen.ts"
import * as Text from "../terminal/Text.ts"
import type { Connection } from "./Connection.ts"
import * as KeyPairs from "./KeyPairs.ts"
import { iso, table, wrong } from "./Output.ts"
import * as Patterns from "./Patterns.ts"

const jsonOf = ({ grants, key, signer, time, value }: Proof.Proven) => ({
  key,
  ...Text.jsonField("value", value),
  time: iso(time),
  signer: hex(signer),
  grants: grants.map(({ id }) => hex(id))
})

export const get = Effect.fnUntraced(function*({ client, format }: Connection, key: string) {
  yield* Patterns.checkText(key)
  const found = Option.getOrUndefined(yield* client.get(key))
  if (found === undefined) return yield* Failure.of(ExitCode.notFound, `the member does not know about key ${key}`)
  const row = [key, Text.oneLine(found.value), iso(found.time), Entity.shortId(found.signer)]
  yield* Answer.print(format, {
    ...table(["key", "value", "time", "signer"], [row], jsonOf(found)),
    simple: found.value
  })
})

/** The exact bytes of a file. `-` is the input. */
export const fromFile = Effect.fnUntraced(function*(path: string) {
  if (path === "-") return yield* (yield* Screen).readAll
  const files = yield* FileSystem.FileSystem
  const bytes = Buffer.concat(
    yield* Effect.mapError(
      Stream.runCollect(files.stream(HomePath.expand(path), { bytesToRead: Limits.valueBytesMax + 1 })),
      (error) => wrong(`the file "${path}" with the value cannot be read: ${FileErrors.describe(error)}`)
    )
  )
  if (bytes.length <= Limits.valueBytesMax) return bytes
  return yield* wrong(`${path} has more than ${Limits.valueBytesMax} bytes, too many for a value`)
})

/** Without a value, it deletes the key. */
export const write = Effect.fnUntraced(function*(
  { client, format }: Connection,
  { as, key, value }: { readonly as: string | undefined; readonly key: string; readonly value?: Uint8Array }
) {
  yield* Patterns.checkText(key)
  const signer = yield* KeyPairs.signer(as)
  yield* warnIfPattern(key)
  const { isReplaced, time } = yield* value === undefined ? client.delete(signer, key) : client.set(signer, key, value)
  if (isReplaced) yield* Effect.logWarning(`a later write has already replaced this one at ${key}`)
  const answer = table(["key", "time"], [[key, iso(time)]], { key, time: iso(time), isReplaced })
  yield* Answer.printChange(format, { ...answer, simple: "OK\n" })
  return undefined
})

/** With `showsDirty`, it also prints that a new version is announced. */
export const watch = Effect.fnUntraced(function*({ client, format }: Connection, key: string, showsDirty = false) {
  yield* Patterns.checkText(key)
  yield* warnIfPattern(key)
  yield* Effect.forkChild(reportOutages(client))
  yield* Stream.runForEach(client.subscribe(key), ({ dirty, transaction, value }) => {
    if (dirty && !showsDirty) return Effect.void
    const type = dirty ? "DIRTY" : value !== undefined ? "PUT" : transaction === undefined ? "UNSET" : "DELETE"
    const row = [type, key, type === "PUT" ? Text.oneLine(value!) : ""]
    const json = { type, key, ...type === "PUT" && jsonOf(transaction!) }
    return Answer.print(format, table(["type", "key", "value"], [row], json))
  })
})

export const list = Effect.fnUntraced(function*(
  { client, format }: Connection,
  { filters, limit, watch }: {
    readonly filters: ReadonlyArray<string>
    readonly limit: string
    readonly watch: boolean
  }
) {
  if (!/^\d+$/.test(limit)) return yield* wrong(`the limit "${limit}" is no number from 0 up`)
  const keysMax = Number(limit)
  if (watch && keysMax > 0) return yield* wrong("a limit and --watch exclude each other: give one")
  yield* Effect.forEach(filters, Patterns.checkText)
  yield* Patterns.warnIfExpanded(filters)
  if (watch) {
    yield* Effect.forkChild(reportOutages(client))
    return yield* Stream.runForEach(client.subscribeList(filters), (event) => Answer.print(format, changesOf(event)))
  }
  const keys = (yield* client.list({ filters, keysMax })).map(({ hash, key }) => ({ key, hash }))
  const plain = keys.length === 0 ? filters.find((filter) => !/[!*?[{]/.test(filter)) : undefined
  if (plain !== undefined) yield* Effect.logWarning(`${plain} is one key: for the keys below it, write '${plain}/**'`)
  yield* Answer.print(format, table(["key", "sha-256"], keys.map(({ hash, key }) => [key, hash]), { keys }))
})

/** A watch waits for its members. Without this, an old value would look current. */
const reportOutages = Effect.fnUntraced(function*(client: Connection["client"]) {
  const answers = Effect.delay(Effect.isSuccess(client.status), Limits.probeMillis)
  while (true) {
    yield* Effect.repeat(answers, { while: (isUp) => isUp })
    yield* Effect.logWarning("no member answers, so the last output may be old: the watch goes on trying")
    yield* Effect.repeat(answers, { until: (isUp) => isUp })
    yield* Effect.logWarning("a member answers again")
  }
})

const changesOf = (event: GossipClient.ListEvent): Answer.Answer => {
  const changes = event._tag === "Snapshot"
    ? Array.from(event.hashes, ([key, hash]) => ({ type: event._tag.toUpperCase(), key, hash }))
    : [{ type: event._tag.toUpperCase(), key: event.key, hash: event._tag === "Remove" ? "" : event.hash }]
  return table(["type", "key", "sha-256"], changes.map(Object.values), { changes })
}

const warnIfPattern = (key: string): Effect.Effect<void> =>
  key.includes("*") ? Effect.logWarning(`${key} is one key here, not a pattern`) : Effect.void
