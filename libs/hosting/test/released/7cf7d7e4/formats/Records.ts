/** All that a release has written below the prefix of its fixture, and the types that the runtime declares for it. */
import { Client } from "@dkv/client"
import { Effect, Stream, Struct } from "effect"
import { inflateRawSync } from "node:zlib"
import * as Member from "../../serve/Member.ts"
import type { Name } from "./Declared.ts"

export interface Written {
  /** Without the prefix. */
  readonly key: string
  readonly text: string
}

export const prefix = "actors/"

/** It reads the history, so it also has the records that last only for a moment. */
export const readAll = async (dataDirectory: string): Promise<ReadonlyArray<Written>> => {
  const address = await Member.freeAddress()
  return Effect.gen(function*() {
    const client = yield* Client.Client
    const { revision } = yield* client.put(`${prefix}end`, "")
    const all = yield* client.watch({ prefix, afterRevision: 0, only: "puts" }).pipe(
      Stream.takeWhile((batch) => batch.revision < revision),
      Stream.flatMap(({ changes }) => Stream.fromIterable(changes)),
      Stream.runCollect
    )
    return all.flatMap((put) =>
      put._tag === "Put" ? { key: Client.keyText(put.key).slice(prefix.length), text: Client.text(put.value) } : []
    )
  }).pipe(Effect.provide(Member.layer(dataDirectory, address)), Effect.runPromise)
}

export type Typed = readonly [type: Name, value: unknown]

// oxlint-disable-next-line typescript/no-explicit-any -- a test reads the JSON as it is
type Json = any

export const journal = "workflows/src/journal/Format.ts"

/** The values of a record that have a declared type. Undefined for a key that this file does not know. */
export const typedValuesOf = ({ key, text }: Written): ReadonlyArray<Typed> | undefined => {
  const [, typesOf] = byKey.find(([pattern]) => pattern.test(key)) ?? []
  return typesOf && (/^[[{]/.test(text) && !key.startsWith("part/") ? typesOf(JSON.parse(text)) : [])
}

const is = (...type: Name) => (value: unknown): ReadonlyArray<Typed> => [[type, value]]

/** The payload of a request has its type by its tag. */
const ofRequest = (row: Json): ReadonlyArray<Typed> => {
  const { payload, tag } = row.envelope
  const parent = tag === "parent" ? payload : Object.entries(payload ?? {}).find(([name]) => name.startsWith("~"))?.[1]
  return [
    ...is(journal, "Row")(Struct.omit(row, ["paused"])),
    ...row.paused ? is("shards/src/storage/Records.ts", "Pending")(row) : [],
    ...tag === "send" ? is("shards/src/storage/encoding/Message.ts", "Message")(payload) : [],
    ...tag === "deferred" ? is(journal, "Event")(payload) : [],
    ...payload?.name === "dkv/Restart" ? is(journal, "Restart")(payload.exit.value) : [],
    ...parent ? is(journal, "Reference")(Struct.omit(parent, ["detached"])) : [],
    ...foldedOf(row).flatMap(([, , , , others]) =>
      others === undefined ? [] : is(journal, "Entry")(withoutNulls(others))
    )
  ]
}

/** The steps of a folded run. The last member of each has fields of an entry. */
const foldedOf = ({ steps = [] }: Json): ReadonlyArray<Json> =>
  typeof steps === "string" ? JSON.parse(inflateRawSync(Buffer.from(steps, "base64")).toString()) : steps

const withoutNulls = (fields: object): object =>
  Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== null))

const ofReplies = (record: Json): ReadonlyArray<Typed> => [
  ...is(journal, "Replaced")(record),
  ...record.tag === "run" ? is(journal, "Result")(record.replies.at(-1).exit.value) : []
]

/** In layout 4, a slot is the list of its lines. */
const ofSlot = (slot: Json): ReadonlyArray<Typed> =>
  (slot.lines ?? slot).flatMap((line: Json) => line.slice(5).flatMap(is(journal, "Entry")))

const byKey: ReadonlyArray<readonly [key: RegExp, typesOf: (value: Json) => ReadonlyArray<Typed>]> = [
  [/^(?:request|shard)\//, ofRequest],
  [/^reply\//, ofReplies],
  [/^state\//, is("shards/src/storage/encoding/State.ts", "Stored")],
  [/^result\//, is("shards/src/storage/encoding/Message.ts", "Outcome")],
  [/^timer\//, is("shards/src/delivery/outbox/NamedTimers.ts", "Pointer")],
  [/^journal\//, ofSlot],
  [/^completed\//, is("workflows/src/short/SharedLists.ts", "List")],
  [/^secret\//, is("workflows/src/requests/Seeds.ts", "Secret")],
  [/^large\//, is("workflows/src/large/Uploads.ts", "Header")],
  [/^hold\//, is("shards/src/placement/Holds.ts", "Hold")],
  [/^schedule\//, is("runtime/src/schedules/StoredSchedules.ts", "Stored")],
  [/^declared\//, is("runtime/src/schedules/Agreement.ts", "Declaration")],
  [/^start\//, is("workflows/src/starts/StartRequests.ts", "Stored")],
  [/^finished\//, is("shards/src/storage/Records.ts", "Finished")],
  [/^ended\//, is(journal, "Ended")],
  [/^limit\/[^/]+$/, is("workflows/src/limits/Limiter.ts", "State")],
  [/^limit\//, is("shards/src/storage/Layout.ts", "Address")],
  [/^output\//, ({ output }) => is("shards/src/streams/Format.ts", "Index")(output)],
  [/^stream\//, is("shards/src/streams/Format.ts", "Chunk")],
  [/^discarded\//, is("shards/src/storage/Records.ts", "Range")],
  [/^disks$/, is("shards/src/storage/space/DiskLimit.ts", "Disks")],
  [/^notice\//, is("shards/src/storage/Records.ts", "Notice")],
  [/^runner\//, is("shards/src/placement/Registry.ts", "Entry")],
  // These are empty, or have a string, a number, or JSON that a schema checks when it is read.
  [
    /^(?:run|label|removed|retention|suspect|in-use|lock|machine|caller|exposed|relay|waiting|evicted|fields|type|part)\/|^(?:settings|runs-are-listed)$/,
    () => []
  ]
]
