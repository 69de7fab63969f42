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
import { Effect, Option, Result, Stream } from "effect"
import { ExitCode } from "../ExitCode.ts"
import { Failure } from "../Failure.ts"
import { checked, isObject, parse, refuse, unknownFields } from "../cluster/ImportRecord.ts"
import type { Accept, Fields, ImportRecord, Loss, Pair } from "../cluster/ImportRecord.ts"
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

/** Only one document is in memory at a time. */
export const read = <E, R>(
  input: Stream.Stream<Uint8Array, E, R>,
  source: Source,
  ignored: ReadonlyArray<string>,
  accept: Accept
): Stream.Stream<Pair | undefined, E | Failure | TextLines.LineError, R> =>
  Stream.suspend(() => {
    let count = 0
    let hasValue = false
    const check = (losses: ReadonlyArray<Loss>) => Effect.mapError(Effect.fromResult(refuse(losses, ignored)), failed)
    return documentsOf(input, source).pipe(
      Stream.tap((json) => check(isObject(json) && isPartial(json) ? [partial] : [])),
      Stream.tap((json) => check(isObject(json) && lacksValues(json) ? [keysOnly] : [])),
      Stream.flatMap((json) =>
        Stream.fromIterable([isObject(json) && "header" in json ? json.kvs ?? [] : json].flat())
      ),
      Stream.mapEffect((item) => {
        count++
        hasValue ||= isObject(item) && "value" in item
        const pair = Result.flatMap(recordOf(item, source), accept)
        return Effect.mapError(Effect.fromResult(pair), (message) => failed(`record ${count}: ${message}`))
      }),
      Stream.onEnd(Effect.suspend(() => check(source === "etcd" && count > 0 && !hasValue ? [keysOnly] : [])))
    )
  })

const failed = (message: string): Failure => Failure.of(ExitCode.failed, message)

/** With `--count-only`, there is a count but no key. */
const isPartial = (json: Fields): boolean => json.more === true || (Number(json.count) > 0 && !("kvs" in json))

/** One of several documents. Single records can be judged only together, at the end. */
const lacksValues = ({ kvs }: Fields): boolean =>
  Array.isArray(kvs) && kvs.length > 0 && kvs.every((kv) => isObject(kv) && !("value" in kv))

const partial: Loss = {
  name: "more",
  message: "the export lacks keys of its range: run etcdctl without --limit and --count-only"
}

const keysOnly: Loss = {
  name: "empty-values",
  message: "the export has no values, so the keys would become empty: run etcdctl without --keys-only"
}

/** If the first line is whole JSON, each line is a document. Otherwise all lines are one. */
const documentsOf = <E, R>(
  input: Stream.Stream<Uint8Array, E, R>,
  source: Source
): Stream.Stream<unknown, E | Failure | TextLines.LineError, R> =>
  Stream.suspend(() => {
    let hasSingleLines = false
    /** With the empty lines, so that a message can count them. */
    let whole = ""
    let end = 1
    const documentOf = (text: string, firstLine: number): Effect.Effect<unknown, Failure> =>
      Effect.mapError(Effect.fromResult(parse(text)), (position) => {
        const before = text.slice(0, position)
        const line = firstLine + (before.match(/\n/g)?.length ?? 0)
        return failed(
          `this is not JSON, or it is cut off, at line ${line}, column ${position - before.lastIndexOf("\n")}: ` +
            `give the whole output of ${commands[source]}`
        )
      })
    return TextLines.read(input, { bytesMax: Infinity, describe: String }).pipe(
      Stream.mapEffect(([line, text]): Effect.Effect<Option.Option<unknown>, Failure> => {
        if (hasSingleLines) return Effect.asSome(documentOf(text, line))
        const first = whole === "" ? Result.getSuccess(parse(text)) : Option.none()
        hasSingleLines = Option.isSome(first)
        if (!hasSingleLines) whole += "\n".repeat(line - end) + text
        end = line
        return Effect.succeed(first)
      }),
      Stream.filter(Option.isSome),
      Stream.map(({ value }) => value),
      Stream.concat(Stream.suspend(() => hasSingleLines ? Stream.empty : Stream.fromEffect(documentOf(whole, 1))))
    )
  })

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
  const losses = Object.entries(lost).flatMap(([name, message]) =>
    fields[name] && fields[name] !== "0" ? [{ name, message }] : []
  )
  return checked({ key, value, losses: [...losses, ...unknownFields(fields, [...known, ...Object.keys(lost)])] })
}

/** Both stores pad their Base64. Most plain text is refused by that alone. */
const fromBase64 = (text: unknown): Uint8Array | undefined =>
  typeof text === "string" && text.length % 4 === 0 ? Text.fromBase64(text) : undefined

interface Layout {
  readonly keyOf: (field: unknown) => Uint8Array | undefined
  /** In lower case. */
  readonly known: ReadonlyArray<string>
  /** What is lost of the fields that mean something if they are set. */
  readonly lost: Readonly<Record<string, string>>
}

const layouts: Readonly<Record<Source, Layout>> = {
  etcd: {
    keyOf: fromBase64,
    known: ["key", "value", "create_revision", "mod_revision", "version"],
    lost: { lease: "the key has a lease in etcd, and would never expire here: use dkvctl mirror, which copies leases" }
  },
  consul: {
    keyOf: (text) => typeof text === "string" && text.isWellFormed() ? Text.encode(text) : undefined,
    known: ["key", "value", "createindex", "modifyindex", "lockindex"],
    lost: {
      flags: "the key has flags in Consul, which would be lost: move them into its value",
      session: "the key has a session in Consul, and would never expire here: leave it out"
    }
  }
}
