/** The command that shows changes as they happen. */
import type { Watch } from "@dkv/client"
import { KeyBounds } from "@dkv/protocol"
import { Effect, Option, Stream } from "effect"
import { Command, Flag } from "effect/cli"
import * as Answer from "../Answer.ts"
import * as ChildCommand from "../child/ChildCommand.ts"
import type { Cluster, ClusterError } from "../cluster/Cluster.ts"
import { behindAll, first, prefixBounds } from "../cluster/KeyBounds.ts"
import type { Bounds } from "../cluster/KeyBounds.ts"
import * as Limits from "../Limits.ts"
import { warn } from "../Log.ts"
import * as Params from "../Params.ts"
import { wrong } from "../UsageError.ts"
import * as KeyAnswers from "./KeyAnswers.ts"
import * as Notation from "./Notation.ts"
import * as RangePages from "./RangePages.ts"
import { revisionFlag, valueOf } from "./ReadFlags.ts"
import * as Session from "../Session.ts"
import * as Text from "../terminal/Text.ts"
import * as CallDeadline from "../cluster/CallDeadline.ts"

const boundsOf = Effect.fnUntraced(function*(
  keys: ReadonlyArray<string>,
  prefix: Option.Option<string>,
  notation: Text.Notation
) {
  const [from, to] = keys
  if (keys.length > 2) {
    return yield* wrong(`watch takes KEY, or FROM and TO, but got ${keys.length}; write -- before a program to run`)
  }
  if (Option.isSome(prefix)) {
    if (from !== undefined) return yield* wrong("--prefix and KEY exclude each other: give one of them")
    return prefixBounds(yield* Notation.bytesOf("the prefix", prefix.value, notation))
  }
  if (from === undefined) return { key: first, end: behindAll }
  if (from === "" && to === undefined) return yield* wrong("the key is empty: give one with at least one character")
  return {
    key: from === "" ? first : yield* Notation.bytesOf("the key", from, notation),
    end: to === undefined ? new Uint8Array(0) : to === "" ? behindAll : yield* Notation.bytesOf("TO", to, notation)
  }
})

/** The keys as they are now, one by one, and then their changes. */
const presentFirst = (
  cluster: Cluster["Service"],
  { end, key }: Bounds,
  watching: (afterRevision: number) => Stream.Stream<Watch.Changes, ClusterError>
): Stream.Stream<Watch.Changes, ClusterError> =>
  Stream.suspend(() => {
    let revision: number | undefined
    const range = { key, end: end.length === 0 ? KeyBounds.successor(key) : end }
    const options = { limit: Infinity, reverse: false, consistency: "linearizable", details: {} } as const
    const present = RangePages.stream(cluster, range, options).pipe(
      Stream.flatMap((page) => {
        revision ??= page.revision
        return Stream.fromIterable(page.kvs)
      }),
      Stream.map((kv): Watch.Changes => ({
        revision: kv.modRevision,
        changes: [{ _tag: "Put", ...kv, previous: Option.none() }]
      }))
    )
    return Stream.concat(present, Stream.suspend(() => watching(revision!)))
  })

/** Empty after a delete. */
const newValue = (change: Watch.Change): Uint8Array => change._tag === "Put" ? change.value : new Uint8Array(0)

export const watch = Command.make(
  "watch",
  {
    args: ChildCommand.argument("The key (default: all keys); after --, a program to run for each change"),
    prefix: Params.textOption("prefix", "TEXT", "All keys that begin with this"),
    after: revisionFlag("after", "Begin with the changes after this revision (default: the changes from now on)"),
    initial: Params.toggle("initial", "Begin with the keys that are there now, as if they had just been put"),
    previous: Params.toggle("previous", "With -w json: also print each key as it was before"),
    only: Flag.Literals("only", ["puts", "deletes"]).pipe(
      Flag.withDescription("Leave out the other changes"),
      Flag.optional
    ),
    ...Notation.flags
  },
  (given) =>
    Session.run(Effect.fnUntraced(function*({ format, ...settings }, cluster) {
      const notation = yield* Notation.notationOf(given)
      const { program, values } = yield* ChildCommand.split(given.args)
      const bounds = yield* boundsOf(values, given.prefix, notation)
      const after = yield* valueOf("--after", given.after)
      if (given.initial && after !== undefined) {
        return yield* wrong("--initial and --after exclude each other: give one")
      }
      const watching = (afterRevision: number | undefined) =>
        cluster.watch(bounds, {
          withPrevious: given.previous,
          ...afterRevision === undefined ? {} : { afterRevision },
          ...Option.isNone(given.only) ? {} : { only: given.only.value }
        })
      const changes = given.initial ? presentFirst(cluster, bounds, watching) : watching(after)
      yield* Effect.forkScoped(CallDeadline.report(settings))
      if (program.length === 0) {
        return yield* Stream.runForEach(changes, (event) => Answer.print(format, KeyAnswers.changes(event, notation)))
      }
      yield* Stream.runForEach(changes, (event) =>
        Effect.forEach(event.changes, (change) =>
          Effect.flatMap(
            ChildCommand.run(
              program,
              {
                DKVCTL_WATCH_CHANGE: change._tag === "Put" ? "PUT" : "DELETE",
                DKVCTL_WATCH_KEY: Text.inList(change.key, notation),
                DKVCTL_WATCH_REVISION: String(event.revision),
                ...newValue(change).length > Limits.variableBytesMax
                  ? {}
                  : { DKVCTL_WATCH_VALUE: Text.inList(newValue(change), notation) }
              },
              { input: newValue(change), stopMillis: Limits.childStopMillis, ignoresBackground: true }
            ),
            (exitCode) =>
              exitCode === 0
                ? Effect.void
                : warn(`${program[0]} ended with exit code ${exitCode} at revision ${event.revision}`)
          ), { discard: true }))
    }, Effect.scoped))
).pipe(
  Command.withDescription(
    "Prints the changes of a key, a range or everything as they happen, until Ctrl-C: PUT, key and value, or DELETE and key, with the escapes of range. " +
      "It goes on when members fail, and misses nothing. With a program after --, it runs that for each change, one after the other, " +
      "with DKVCTL_WATCH_CHANGE (PUT or DELETE), DKVCTL_WATCH_KEY, DKVCTL_WATCH_REVISION and, up to 16 KiB, DKVCTL_WATCH_VALUE in its environment. Its input has the exact value."
  ),
  Command.withShortDescription("Show changes as they happen"),
  Command.withExamples([
    { command: "dkvctl watch --prefix config/", description: "All changes below config/" },
    { command: "dkvctl watch config/nginx -- systemctl reload nginx", description: "Run a program for each change" },
    { command: "dkvctl watch --initial motd -- tee /etc/motd", description: "Keep a file as the key is" },
    { command: "dkvctl watch --after 1200 -w json", description: "Everything after revision 1200, a line of JSON each" }
  ])
)
