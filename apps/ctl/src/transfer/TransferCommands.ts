/** The commands that copy keys to and from JSON Lines (`KeyLines`), and from other stores (`ForeignExport`). */
import { HomePath } from "@dkv/cli"
import { Effect, FileSystem, Option, Ref, Stream } from "effect"
import { Argument, Command, Flag } from "effect/cli"
import { ClusterError } from "../cluster/Cluster.ts"
import type { Cluster } from "../cluster/Cluster.ts"
import { ExitCode } from "../ExitCode.ts"
import { Failure } from "../Failure.ts"
import * as KeyAnswers from "../keys/KeyAnswers.ts"
import * as Params from "../Params.ts"
import * as FileErrors from "../terminal/FileErrors.ts"
import * as ForeignExport from "./ForeignExport.ts"
import type { ImportRecord, Pair } from "../cluster/ImportRecord.ts"
import { prefixBounds } from "../cluster/KeyBounds.ts"
import * as KeyLines from "./KeyLines.ts"
import * as Limits from "../Limits.ts"
import { warn } from "../Log.ts"
import * as Notation from "../keys/Notation.ts"
import * as RangePages from "../keys/RangePages.ts"
import * as Answer from "../Answer.ts"
import * as ReadFlags from "../keys/ReadFlags.ts"
import { Screen } from "../terminal/Screen.ts"
import type { ScreenError } from "../terminal/Screen.ts"
import * as Session from "../Session.ts"
import * as Text from "../terminal/Text.ts"
import { LineError } from "../terminal/TextLines.ts"
import * as WholeFile from "../terminal/WholeFile.ts"

const prefix = Params.textOption("prefix", "TEXT", "Only keys that begin with this")

const prefixOf = (given: { readonly prefix: Option.Option<string>; readonly escaped: boolean }) =>
  Notation.bytesOf("the prefix", Option.getOrElse(given.prefix, () => ""), given.escaped ? "escaped" : "text")

/** None for the output or the input. */
const pathOf = (given: { readonly file: Option.Option<string> }): string | undefined =>
  Option.isNone(given.file) || given.file.value === "-" ? undefined : HomePath.expand(given.file.value)

export const exportKeys = Command.make(
  "export",
  {
    file: Argument.optional(Params.argument("file", "Where to write (default: the output)")),
    prefix,
    escaped: Notation.flags.escaped,
    revision: ReadFlags.flags.revision
  },
  (given) =>
    Session.run(Effect.fnUntraced(function*(_, cluster) {
      const path = pathOf(given)
      const revision = yield* ReadFlags.revisionOf(given)
      const pages = RangePages.stream(cluster, prefixBounds(yield* prefixOf(given)), {
        limit: Infinity,
        reverse: false,
        consistency: "linearizable",
        details: revision === undefined ? {} : { revision }
      })
      const count = yield* Ref.make(0)
      const text = Stream.mapEffect(
        pages,
        ({ kvs }) =>
          Effect.as(Ref.update(count, (sum) => sum + kvs.length), Text.encode(kvs.map(KeyLines.encode).join("")))
      )
      if (path === undefined) {
        const screen = yield* Screen
        return yield* Stream.runForEach(text, screen.write)
      }
      yield* WholeFile.write(path, text, () => Effect.void)
      const keys = yield* Ref.get(count)
      yield* warn(`${path} has ${keys} ${keys === 1 ? "key" : "keys"}`)
    }))
).pipe(
  Command.withDescription(
    "Writes keys and values as JSON Lines, all at one revision: {\"key\":\"a\",\"value\":\"1\"}. Bytes that are not UTF-8 are in keyBase64 and valueBase64. Leases and times to live are left out, so imported keys stay. For people and other systems; a backup of everything is backup-save."
  ),
  Command.withShortDescription("Write keys and values as JSON Lines"),
  Command.withExamples([
    { command: "dkvctl export --prefix=config/ config.jsonl", description: "All keys below config/" },
    { command: "dkvctl export | gzip > all.gz", description: "All keys" }
  ])
)

/**
 * Puts the pairs in groups, one after the other, so that of two lines with one key the last one counts. Returns the
 * number of lines.
 */
const putAll = Effect.fnUntraced(function*<E extends { readonly message: string }, R>(
  cluster: Cluster["Service"],
  pairs: Stream.Stream<Pair, E, R>
) {
  let done = 0
  let group: Array<Pair> = []
  let bytes = 0
  const putGroup = Effect.gen(function*() {
    const last = new Map(group.map((pair) => [Buffer.from(pair.key).toString("latin1"), pair]))
    const { length } = group
    group = []
    bytes = 0
    if (length > 0) yield* cluster.putAll([...last.values()])
    done += length
  })
  const add = (pair: Pair) => {
    group.push(pair)
    bytes += pair.key.length + pair.value.length
    return group.length < Limits.importGroup && bytes < Limits.importGroupBytes ? Effect.void : putGroup
  }
  return yield* Stream.runForEach(pairs, add).pipe(
    // Of the input, everything before a wrong line is written.
    Effect.catch((error) => Effect.andThen(putGroup, Effect.fail(error))),
    Effect.andThen(putGroup),
    Effect.mapError((error) => {
      const message = error instanceof LineError ? `line ${error.line}: ${error.message}` : error.message
      const isUnclear = error instanceof ClusterError && error.reason === "Unknown"
      if (done === 0 && !isUnclear) return Failure.of(ExitCode.failed, `nothing was imported: ${message}`)
      const lines = `${done} ${done === 1 ? "line" : "lines"}${isUnclear ? " and perhaps more" : ""}`
      return Failure.of(ExitCode.unknown, `imported ${lines}, then: ${message}`)
    }),
    Effect.map(() => done)
  )
})

/** Returns a function that prints the warnings of a record, unless they were printed before. */
const warningOnce = (): (record: ImportRecord) => Effect.Effect<void> => {
  const printed = new Set<string>()
  return ({ warnings }) =>
    Effect.forEach(warnings, (warning) => {
      if (printed.has(warning) || printed.size > Limits.importWarningsMax) return Effect.void
      printed.add(warning)
      return warn(printed.size > Limits.importWarningsMax ? "further warnings are left out" : warning)
    }, { discard: true })
}

export const importKeys = Command.make(
  "import",
  {
    file: Argument.optional(Params.argument("file", "What to read (default: the input)")),
    prefix,
    escaped: Notation.flags.escaped,
    format: Flag.Literals("format", ["jsonl", "etcd", "consul"]).pipe(
      Flag.withDescription(
        "What has written the input: dkvctl export (jsonl, the default), etcdctl get -w json, or consul kv export"
      ),
      Flag.optional
    )
  },
  (given) =>
    Session.run(Effect.fnUntraced(function*({ format }, cluster) {
      const path = pathOf(given)
      const wanted = yield* prefixOf(given)
      const fileSystem = yield* FileSystem.FileSystem
      const input: Stream.Stream<Uint8Array, Failure | ScreenError> = path === undefined
        ? (yield* Screen).input
        : Stream.mapError(
          fileSystem.stream(path),
          (error) => Failure.of(ExitCode.failed, `${path}: ${FileErrors.describe(error)}`)
        )
      const source = Option.getOrElse(given.format, () => "jsonl" as const)
      const records: Stream.Stream<ImportRecord, Failure | ScreenError | LineError> = source === "jsonl"
        ? KeyLines.read(input, Option.isSome(given.format))
        : ForeignExport.read(input, source)
      const pairs = Stream.filter(records, ({ key }) => wanted.every((byte, at) => key[at] === byte))
      // A regular file can be read twice, so nothing is written if one of its lines is wrong. A pipe cannot.
      const canReadTwice = source === "jsonl" && path !== undefined && (yield* Effect.match(fileSystem.stat(path), {
        onFailure: () => true,
        onSuccess: ({ type }) => type === "File" || type === "Directory"
      }))
      if (canReadTwice) {
        yield* Effect.catchTag(
          Stream.runDrain(pairs),
          "LineError",
          ({ line, message }) =>
            Effect.fail(Failure.of(ExitCode.failed, `nothing was imported: ${path}, line ${line}: ${message}`))
        )
      }
      yield* Answer.printChange(format, KeyAnswers.count(yield* putAll(cluster, Stream.tap(pairs, warningOnce()))))
    }))
).pipe(
  Command.withDescription(
    "Writes the keys and values of JSON Lines, as export writes them, and prints their number. A line may have a time to live: \"ttl\":\"30s\". Other fields get a warning. With --format it reads an export of etcd or Consul. Other keys stay as they are. A file with a wrong line changes nothing; of a pipe, the lines before it are written. Exit code 4 if only a part was imported."
  ),
  Command.withShortDescription("Read keys from JSON Lines, or from an export of etcd or Consul"),
  Command.withExamples([
    { command: "dkvctl import config.jsonl", description: "All lines of a file" },
    { command: "gunzip < all.gz | dkvctl import --prefix=config/", description: "Only keys below config/" },
    { command: "etcdctl get '' --prefix -w json | dkvctl import --format etcd", description: "All keys of etcd" },
    { command: "consul kv export | dkvctl import --format consul", description: "All keys of Consul" }
  ])
)
