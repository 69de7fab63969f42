/** The command that compacts the history. */
import { Effect } from "effect"
import { Argument, Command } from "effect/cli"
import * as Answer from "../Answer.ts"
import * as KeyAnswers from "./KeyAnswers.ts"
import * as ReadFlags from "./ReadFlags.ts"
import * as Session from "../Session.ts"

export const compact = Command.make(
  "compact",
  {
    revision: Argument.Int("revision").pipe(
      Argument.withDescription("The oldest revision that can still be read (default: the newest one)"),
      Argument.optional
    )
  },
  (given) =>
    Session.run(Effect.fnUntraced(function*({ format }, cluster) {
      const revision = yield* ReadFlags.valueOf("compact", given.revision)
      yield* Answer.printChange(format, KeyAnswers.compacted(yield* cluster.compact(revision)))
    }))
).pipe(
  Command.withDescription(
    "Compacts the history: removes all revisions before the given one, so that they take no disk space. Present values stay. The space is given back in the background."
  ),
  Command.withShortDescription("Compact the history"),
  Command.withExamples([
    { command: "dkvctl compact", description: "Keep only what is there now" },
    { command: "dkvctl compact 1000", description: "Revision 1000 and later ones can still be read" }
  ])
)
