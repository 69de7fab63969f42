/**
 * Reads the exports of other stores. Each is one JSON document:
 *
 * - `etcdctl get -w json` prints a `RangeResponse` of etcd's API, `{"header":{…},"kvs":[…]}`. Keys and values are in
 *   Base64, and empty fields are left out.
 * - `consul kv export` prints `[{"key":…,"flags":…,"value":…}]`. Keys are text, and values are in Base64. Consul's HTTP
 *   API has the same fields with capitals.
 *
 * Several documents or single records, one per line as `jq -c` prints them, are read too.
 */
import { Effect, Result, Stream } from "effect"
import { ExitCode } from "../ExitCode.ts"
import { Failure } from "../Failure.ts"
import { checked, isObject, parse, unknownFields } from "../cluster/ImportRecord.ts"
import type { Fields, ImportRecord } from "../cluster/ImportRecord.ts"
import * as Limits from "../Limits.ts"
import * as Text from "../terminal/Text.ts"
import * as TextLines from "../terminal/TextLines.ts"

export type Source = "etcd" | "consul"

const commands: Readonly<Record<Source, string>> = { etcd: "etcdctl get -w json", consul: "consul kv export" }

export const advice = (source: Source): string => `For the output of ${commands[source]}, add --format ${source}`

/** The store that a record seems to come from. */
export const sourceOf = (fields: Fields): Source | undefined =>
  "mod_revision" in fields || "create_revision" in fields
    ? "etcd"
    : "ModifyIndex" in fields || (typeof fields.flags === "number" && fromBase64(fields.value) !== undefined)
    ? "consul"
    : undefined

/** All records are checked before the first one is emitted. */
export const read = <E, R>(
  input: Stream.Stream<Uint8Array, E, R>,
  source: Source
): Stream.Stream<ImportRecord, E | Failure | TextLines.LineError, R> =>
  Stream.fromIterableEffect(Effect.gen(function*() {
    const tooLarge = `the export has more than ${Limits.exportBytesMax} bytes: export one prefix at a time`
    let bytes = 0
    const limited = Stream.tap(
      input,
      (chunk) => (bytes += chunk.length) > Limits.exportBytesMax ? Failure.of(ExitCode.failed, tooLarge) : Effect.void
    )
    const lines = yield* Stream.runCollect(
      TextLines.read(limited, { charactersMax: Infinity, describe: () => tooLarge })
    )
    return yield* Effect.mapError(
      Effect.fromResult(recordsOf(lines.map(([, text]) => text), source)),
      (message) => Failure.of(ExitCode.failed, message)
    )
  }))

const recordsOf = (
  lines: ReadonlyArray<string>,
  source: Source
): Result.Result<ReadonlyArray<ImportRecord>, string> => {
  const whole = parse(lines.join("\n"))
  const documents = whole === undefined && parse(lines[0] ?? "") !== undefined ? lines.map(parse) : [whole]
  if (documents.includes(undefined)) {
    return Result.fail(`this is not JSON, or it is cut off: give the whole output of ${commands[source]}`)
  }
  const items = documents.flatMap((json): unknown => isObject(json) && "header" in json ? json.kvs ?? [] : json)
  const ofAll = [
    ...documents.some((json) => isObject(json) && json.more === true)
      ? ["the export has only the first keys of its range: run etcdctl without --limit to get all"]
      : [],
    ...source === "etcd" && items.every((item) => isObject(item) && !("value" in item))
      ? ["all values are empty: if the export was made with --keys-only, make it again without"]
      : []
  ]
  return Result.all(items.map((item, at) =>
    Result.mapBoth(recordOf(item, source), {
      onFailure: (message) => `record ${at + 1}: ${message}`,
      onSuccess: (record) => ({ ...record, warnings: [...ofAll, ...record.warnings] })
    })
  ))
}

const recordOf = (item: unknown, source: Source): Result.Result<ImportRecord, string> => {
  const foreign = `this is not what ${commands[source]} prints`
  if (!isObject(item)) return Result.fail(foreign)
  const actual = sourceOf(item) ?? source
  if (actual !== source) return Result.fail(`${foreign}. ${advice(actual)}`)
  const fields = Object.fromEntries(Object.entries(item).map(([name, value]) => [name.toLowerCase(), value]))
  if ("valuebase64" in fields) return Result.fail(`${foreign}: for the output of dkvctl export, leave out --format`)
  const { keyOf, known, lost } = layouts[source]
  const [key, value] = [keyOf(fields.key), fromBase64(fields.value ?? "")]
  if (key === undefined || key.length === 0) return Result.fail(`${foreign}: there is no key, or it is not valid`)
  if (value === undefined) return Result.fail(`${foreign}: the value is not Base64`)
  const losses = Object.entries(lost).flatMap(([name, warning]) =>
    fields[name] && fields[name] !== "0" ? [warning] : []
  )
  return checked({ key, value, warnings: [...losses, ...unknownFields(fields, [...known, ...Object.keys(lost)])] })
}

/** Both stores pad their Base64. Most plain text is refused by that alone. */
const fromBase64 = (text: unknown): Uint8Array | undefined =>
  typeof text === "string" && text.length % 4 === 0 ? Text.fromBase64(text) : undefined

interface Layout {
  readonly keyOf: (field: unknown) => Uint8Array | undefined
  /** In lower case. */
  readonly known: ReadonlyArray<string>
  /** The warnings for fields that mean something if they are set. */
  readonly lost: Readonly<Record<string, string>>
}

const layouts: Readonly<Record<Source, Layout>> = {
  etcd: {
    keyOf: fromBase64,
    known: ["key", "value", "create_revision", "mod_revision", "version"],
    lost: { lease: "some keys have a lease in etcd. Here they have none, and stay until they are deleted" }
  },
  consul: {
    keyOf: (text) => typeof text === "string" && text.isWellFormed() ? Text.encode(text) : undefined,
    known: ["key", "value", "createindex", "modifyindex", "lockindex"],
    lost: {
      flags: "some keys have flags in Consul, which are not imported",
      session: "some keys have a session in Consul. Here they have none, and stay until they are deleted"
    }
  }
}
