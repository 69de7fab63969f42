/**
 * `dkv recover` makes one survivor the start of a new cluster after the loss of a quorum. First it shows what will be
 * lost.
 */
import * as Printable from "@dkv/base/Printable"
import { HomePath } from "@dkv/cli"
import { refusalOfClock } from "@dkv/member/internal/start"
import { NodeTakeOver } from "@dkv/member/node"
import { Clock, Console, Effect, Option, Schema } from "effect"
import { Command, Flag, Prompt } from "effect/cli"
import { flags } from "./Flags.ts"
import { checkVariables } from "./GivenSettings.ts"
import * as Log from "./Log.ts"
import { fromTyped, UsageError } from "./Settings.ts"

/**
 * The recovery failed. Either nothing was changed, or the next start completes it; the message says why and what to do.
 * Exit code 1.
 */
export class RecoverError extends Schema.TaggedError<RecoverError>()("RecoverError", {
  message: Schema.String,
  cause: Schema.optional(Schema.Defect())
}) {}

type Survivor = NodeTakeOver.Found["survivor"]

const description = `Makes one survivor the only member of a new cluster after the loss of a quorum. Works offline.

  Use this only if a majority of the members is lost permanently, with their disks. If other members can still be
  started, start them instead: then nothing is lost.

  Stop every member that still runs. Choose the survivor with the latest log: --dry-run shows its last entry. The higher
  term wins, and at the same term the higher number. Run this command on its data directory, and then start it as usual.
  Add the other members one by one, each with an empty data directory and dkvctl member-join.`

/** Describes the data of the survivor. */
export const found = ({ clusterId, damaged, inspection, memberId, name }: Survivor): string => {
  const { applied, configuration, lastIndex, lastTerm, term } = inspection
  const members = configuration.members.map((member) =>
    `${member.name} (${member.id}, ${member.peerAddress}${configuration.voters.includes(member.id) ? "" : ", learner"})`
  )
  return [
    `member    ${name} (${memberId})`,
    `cluster   ${clusterId}`,
    `term      ${term}`,
    damaged?.part === "log"
      ? `log       is damaged: ${damaged.message}`
      : `log       ends with entry ${lastIndex} of term ${lastTerm}`,
    damaged?.part === "state"
      ? `state     is damaged: ${damaged.message}`
      : `state     has everything up to entry ${applied.index}`,
    `members   ${members.join(", ")}`
  ].join("\n")
}

/** Describes what is lost if the survivor continues without the others. */
export const price = (
  { damaged, inspection: { applied, configuration, lastIndex }, memberId, name }: Survivor
): string => {
  const others = configuration.members.filter((member) => member.id !== memberId).map((member) => member.name)
  const isLearner = !configuration.voters.includes(memberId) && !configuration.outgoing.includes(memberId)
  return [
    `If ${name} continues alone:`,
    `- Data that the others acknowledged and ${name} does not have is lost.`,
    ...lastIndex > applied.index ? [unapplied(applied.index + 1, lastIndex)] : [],
    ...damaged?.part === "log"
      ? [
        `- The log is damaged: entries behind ${applied.index} that only the log has may be lost, even if they were acknowledged.`
      ]
      : [],
    ...damaged?.part === "state"
      ? ["- The state is damaged. It is rebuilt from the log, which has all entries, so this loses nothing."]
      : [],
    ...isLearner ? [`- ${name} is a learner, so it may lack many acknowledged writes.`] : [],
    others.length === 0
      ? "- There are no other members."
      : `- ${
        others.join(", ")
      } must not be started again with their old data: the cluster gets a new id and refuses them. ` +
        "Remove their data directories first."
  ].join("\n")
}

const unapplied = (first: number, last: number): string =>
  first === last
    ? `- Entry ${last} of the log takes effect, even if it was never acknowledged to its caller.`
    : `- Entries ${first} to ${last} of the log take effect, even if they were never acknowledged to their callers.`

/** The message for a recovery that an earlier run has started and not completed. */
export const decided = ({ name }: Survivor): string =>
  `It is decided already that ${name} goes on alone. This command completes the change, and so does the next start of ${name}. ` +
  "Do not recover another survivor: there would be two clusters."

const confirm = Effect.fnUntraced(function*(name: string) {
  if (!process.stdin.isTTY) {
    return yield* new UsageError({ message: "add --yes to confirm, or --dry-run to change nothing" })
  }
  return yield* Prompt.run(
    Prompt.Confirm({ message: `Make ${Printable.escape(name)} the only member of a new cluster?` })
  ).pipe(
    Effect.orElseSucceed(() => false)
  )
})

/** The names of members come from the data directory. */
const print = (text: string): Effect.Effect<void> => Console.log(Printable.escape(text, "\n"))

export const command = Command.make(
  "recover",
  {
    dataDir: Flag.map(flags.dataDir, Option.getOrUndefined),
    logFormat: flags.logFormat,
    yes: Flag.Boolean("yes").pipe(Flag.withDescription("Do not ask for confirmation"), Flag.withDefault(false)),
    dryRun: Flag.Boolean("dry-run").pipe(
      Flag.withDescription("Show the data of the survivor and what would be lost, and change nothing"),
      Flag.withDefault(false)
    )
  },
  Effect.fnUntraced(
    function*({ dataDir: typed, dryRun, logFormat, yes }) {
      yield* checkVariables({ dataDir: typed })
      const dataDir = typed?.text.trim() ?? "data"
      yield* Effect.fromResult(fromTyped({ logFormat: Option.getOrUndefined(logFormat) }))
      if (dataDir === "") {
        return yield* new UsageError({ message: "--data-dir is empty: give it a value, or leave it out" })
      }
      const directory = HomePath.expand(dataDir)
      const failed = Effect.mapError((error: { readonly message: string }) =>
        new RecoverError({ message: error.message, cause: error })
      )
      const { survivor, takeOver } = yield* failed(NodeTakeOver.open(directory))
      yield* print(`${found(survivor)}\n\n${survivor.isDecided ? decided(survivor) : price(survivor)}\n`)
      if (dryRun) return
      const refusal = refusalOfClock(yield* Clock.currentTimeMillis)
      if (refusal !== undefined) return yield* new RecoverError({ message: refusal })
      if (!yes && !survivor.isDecided && !(yield* confirm(survivor.name))) {
        yield* Console.log("nothing was changed")
        return
      }
      const clusterId = yield* Effect.mapError(
        takeOver,
        (error) =>
          new RecoverError({
            message: `${error.message}. Run it again with --dry-run to see whether the change has started`,
            cause: error
          })
      )
      yield* print(
        `the recovery is complete. ${survivor.name} is the only member of cluster ${clusterId} now: start it as usual. Start the others with empty data directories, or add new ones with dkvctl member-join`
      )
    },
    Effect.scoped,
    Log.provide("error")
  )
).pipe(
  Command.withDescription(description),
  Command.withShortDescription("After the loss of a quorum: continue with one survivor"),
  Command.withExamples([
    { command: "dkv recover --data-dir=./dkv-2 --dry-run", description: "Show the data of a survivor" },
    { command: "dkv recover --data-dir=./dkv-2 --yes", description: "Make it the only member of a new cluster" }
  ])
)
