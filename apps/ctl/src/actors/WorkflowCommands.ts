/** The commands below `dkvctl workflows`. */
import { Executions, listMax, RunRepairs } from "@dkv/runtime/internal/admin"
import { Effect, Option } from "effect"
import { Command, Flag } from "effect/cli"
import { groupSummaries } from "../Command.ts"
import { warn } from "../Log.ts"
import * as Answers from "./Answers.ts"
import { argument, flags, handlers, help, optional, paging } from "./Group.ts"

const group = Command.make("workflows").pipe(Command.withSharedFlags(flags))
const { change, list, read } = handlers(group)

const execution = {
  name: argument("name", "The name of the workflow, such as Order"),
  id: argument("id", "Its execution id, as the list shows it")
}

const executions = Command.make(
  "list",
  {
    name: optional(execution.name),
    status: Flag.Literals("status", ["running", "suspended", "completed", "failed"]).pipe(
      Flag.withDescription("Only those with this status"),
      Flag.optional,
      Flag.map(Option.getOrUndefined)
    ),
    ...paging
  },
  ({ name, status, ...page }) =>
    list({ name }, (store, { name }) => Executions.list(store, { name, status }, page), Answers.workflows)
).pipe(help(
  "List the workflows",
  "One that waits for a sleep, a deferred or a child is suspended. One that was interrupted counts as failed."
))

const show = Command.make(
  "show",
  execution,
  (names) =>
    Effect.flatMap(
      read(names, Executions.show, Answers.workflow),
      ({ hasMoreSteps }) => hasMoreSteps ? warn(`these are only ${listMax} of its steps`) : Effect.void
    )
).pipe(help("Show a workflow and its steps", "Exit code 3 if there is no such workflow."))

const resume = Command.make(
  "resume",
  execution,
  (names) => change(names, (store, run) => RunRepairs.one(store, run, { action: "resume" }), Answers.done)
).pipe(
  help("Run a suspended workflow again", "Finished steps keep their results. Exit code 1 if it is not suspended.")
)

const interrupt = Command.make(
  "interrupt",
  execution,
  (names) => change(names, (store, run) => RunRepairs.one(store, run, { action: "interrupt" }), Answers.done)
)
  .pipe(help(
    "Stop a workflow, and run its compensation",
    "An activity that runs ends first. The command does not wait. Exit code 1 if the workflow has finished."
  ))

const purge = Command.make(
  "purge",
  execution,
  (names) => change(names, (store, run) => RunRepairs.one(store, run, { action: "purge" }), Answers.done)
).pipe(help(
  "Remove a finished workflow with its steps",
  "After that, the same payload starts it again. Exit code 1 if it has not finished, or if its parent has not."
))

export const workflows = group.pipe(
  Command.withSubcommands([executions, show, resume, interrupt, purge]),
  help(groupSummaries.workflows),
  Command.withExamples([
    { command: "dkvctl workflows list Order --status failed -w table", description: "The orders that have failed" },
    { command: "dkvctl workflows show Order \"$id\"", description: "The steps of one" }
  ])
)
