/** The commands below `dkvctl workflows`. */
import { type AdminError, RunEvents, RunQueries, listMax, RunRepairs, EventChecks } from "@dkv/runtime/internal/admin"
import { Effect, Option } from "effect"
import { Command, Flag } from "effect/cli"
import { groupSummaries } from "../Command.ts"
import { ExitCode } from "../ExitCode.ts"
import { Failure } from "../Failure.ts"
import { warn } from "../Log.ts"
import { argument, help, toggle } from "../Params.ts"
import { wrong } from "../UsageError.ts"
import * as Answers from "./Answers.ts"
import * as CallCommands from "./CallCommands.ts"
import * as Cells from "./Cells.ts"
import * as FollowCommands from "./FollowCommands.ts"
import { flags, handlers, type Names, optional, paging, text } from "./Group.ts"
import * as HoldCommands from "./HoldCommands.ts"
import * as SaveCommand from "./SaveCommand.ts"

const group = Command.make("workflows").pipe(Command.withSharedFlags(flags))
const { change, list, read } = handlers(group)

const name = argument("name", "The name of the workflow, such as Order")
const id = argument("key", "The idempotency key of the run, or its execution id")

const filter = {
  name: optional(name),
  status: Flag.Literals("status", RunQueries.statuses).pipe(
    Flag.withDescription("Only those with this status"),
    Flag.optional,
    Flag.map(Option.getOrUndefined)
  ),
  label: Flag.String("label").pipe(
    Flag.withMetavar("NAME=VALUE"),
    Flag.withDescription("Only those with this label. Repeat it for those that have several"),
    Flag.atLeast(0)
  ),
  waitsFor: text("waits-for", "Only those that wait for the limit with this key", "KEY"),
  failing: toggle("failing", "Only those with a step that has failed at least three times, and is still tried"),
  since: text("since", "Only those started since then: an age such as 1h, or a date such as 2026-03-01T14:30Z", "TIME"),
  until: text("until", "Only those started before then", "TIME")
}

/** The texts of a filter that may have escapes. */
const namesOf = ({ label = [], name, waitsFor }: RunQueries.TextFilter): Names => ({
  name,
  limit: waitsFor,
  ...Object.fromEntries(label.map((text, at) => [`label ${at + 1}`, text]))
})

const filterOf = (given: RunQueries.TextFilter, plain: Names): Effect.Effect<RunQueries.Filter, AdminError> =>
  RunQueries.filterOf({
    ...given,
    name: plain.name,
    waitsFor: plain.limit,
    label: given.label?.map((_, at) => plain[`label ${at + 1}`]!)
  })

const executions = Command.make("list", { ...filter, ...paging }, (given) =>
  list(
    namesOf(given),
    (store, names) => Effect.flatMap(filterOf(given, names), (filter) => RunQueries.list(store, filter, given)),
    Answers.workflows
  )).pipe(help(
    "List the runs, the newest first",
    "One that waits is suspended. It is paused after the last attempt of a step, and blocked if the code cannot replay it. One that was interrupted or killed counts as failed."
  ))

const count = Command.make("count", filter, (given) =>
  Effect.asVoid(read(
    namesOf(given),
    (store, names) => Effect.flatMap(filterOf(given, names), (filter) => RunQueries.count(store, filter)),
    Answers.counts
  ))).pipe(help("Count the runs by name and status"))

const show = Command.make(
  "show",
  { name, id, large: toggle("large", "Load the values above 1 MiB too. Only -w json prints them whole") },
  Effect.fnUntraced(function*({ large, ...names }) {
    const show = (store: Parameters<typeof RunQueries.show>[0], plain: typeof names) =>
      RunQueries.show(store, { ...plain, large })
    const { hasMoreSteps, largeBytes } = yield* read(names, show, Answers.workflow)
    if (hasMoreSteps) yield* warn(`these are only ${listMax} of its steps`)
    if (largeBytes !== undefined) yield* warn(`large values of ${largeBytes} bytes are left out: add --large -w json`)
  })
).pipe(
  help(
    "Show a run, its steps, and what it waits for",
    "The stacks of its errors and its earlier rounds follow. Exit code 3 if there is no such run."
  )
)

/** One run, or all of a filter. */
const target = {
  ...filter,
  id: optional(id),
  all: toggle("all", "In place of the key: all runs that list shows with the same name and flags")
}

interface Target extends RunQueries.TextFilter {
  readonly id: string | undefined
  readonly all: boolean
}

/** `names` are those of the action, which may have escapes. */
const repair = Effect.fnUntraced(function*<Given extends Names>(
  given: Target,
  names: Given,
  actionOf: (names: Given) => RunRepairs.Action
) {
  const { all, failing, id, label, name, since, status, until, waitsFor } = given
  if (all === (id !== undefined)) return yield* wrong("give either the name and the key of a run, or --all")
  if (name !== undefined && id !== undefined) {
    if ((status ?? since ?? until) !== undefined) return yield* wrong("--status, --since and --until need --all")
    if ((label?.[0] ?? waitsFor) !== undefined) return yield* wrong("--label and --waits-for need --all")
    if (failing === true) return yield* wrong("--failing needs --all")
    yield* change(
      { ...names, name, id },
      (store, plain) =>
        Effect.flatMap(
          EventChecks.checked(store, plain, actionOf(plain)),
          (action) => RunRepairs.one(store, plain, action)
        ),
      Answers.done
    )
    return
  }
  const { reason, refused, runs } = yield* change({ ...names, ...namesOf(given) }, (store, plain) =>
    Effect.flatMap(
      filterOf(given, plain),
      (filter) => RunEvents.checkedMany(store, filter, actionOf(plain))
    ), Answers.repaired)
  if (reason === undefined) return
  const message = `refused for ${refused} of ${runs + refused} runs. The first reason: ${Cells.text(reason)}`
  if (runs === 0) return yield* Failure.of(ExitCode.failed, message)
  yield* warn(message)
})

const plain = <Action extends "resume" | "kill" | "purge">(action: Action) =>
  Command.make(action, target, (given) => repair(given, {}, () => ({ action })))

const resume = plain("resume").pipe(help(
  "Let a suspended, paused or blocked run try again",
  "Finished steps keep their results. A step that waits for its next attempt makes it now. A run that has failed from a bug goes on too. Exit code 1 for any other run."
))

const mode = Flag.Literals("mode", ["throw", "undo"]).pipe(
  Flag.withDescription(
    "Whether the catch and finally blocks of the run get the interrupt. By default, its workflow decides"
  ),
  Flag.optional
)

const interrupt = Command.make(
  "interrupt",
  { ...target, mode },
  (given) => repair(given, {}, () => ({ action: "interrupt", mode: Option.getOrUndefined(given.mode) }))
).pipe(help(
  "Stop a run, and undo its steps",
  "A step that works ends first. The command does not wait. Exit code 1 if the run has finished."
))

const kill = plain("kill").pipe(help(
  "End a run without undoing its steps",
  "It also ends a blocked run. Its children are interrupted, unless --all kills them too. Exit code 1 if the run has finished."
))

const purge = plain("purge").pipe(help(
  "Remove a finished run with its steps",
  "After that, the same payload starts it again. Exit code 1 if it has not finished, or if its parent has not."
))

const restart = Command.make(
  "restart",
  { ...target, from: text("from", "The first step that runs again. Earlier ones keep their results", "STEP") },
  (given) => repair(given, { from: given.from }, ({ from }) => ({ action: "restart", from }))
).pipe(help(
  "Do the steps of a run again",
  "They are not undone first, so they take effect again. --all needs --status. Exit code 1 if the run is running."
))

/** `--all` takes the place of the key, so the later arguments come one place earlier. One too many is taken for a key. */
const afterKey = ({ all, id }: Target, ...later: ReadonlyArray<string | undefined>) =>
  all && later.at(-1) === undefined ? [undefined, id, ...later] : [id, ...later]

const skip = Command.make(
  "skip",
  { ...target, step: optional(argument("step", "The name of the step, as show prints it")) },
  Effect.fnUntraced(function*(given) {
    const [id, step] = afterKey(given, given.step)
    if (step === undefined) return yield* wrong("give the name of the workflow, a key or --all, and a step")
    yield* repair({ ...given, id }, { step }, ({ step }) => ({ action: "skip", step }))
  })
).pipe(help(
  "Let a blocked run pass a recorded step that the code no longer has",
  "That step is never undone. Exit code 1 if the run is not blocked."
))

const signal = Command.make(
  "signal",
  {
    ...target,
    event: optional(argument("event", "The name of the event, such as Approved")),
    json: optional(argument("json", "Its value, if it has one")),
    repeats: toggle(
      "repeats",
      "The event repeats. Needed only if it is not exposed, and the run has not waited for it yet"
    ),
    idempotencyKey: text("idempotency-key", "Of the repeated events with this name and key, a run gets only the first")
  },
  Effect.fnUntraced(function*(given) {
    const [id, event, json] = afterKey(given, given.event, given.json)
    if (event === undefined) return yield* wrong("give the name of the workflow, a key or --all, and an event")
    const value = yield* Effect.try({
      try: (): unknown => json === undefined ? undefined : JSON.parse(json),
      catch: () => wrong(`the value ${Cells.text(json!)} is not JSON: a text needs quotes, such as '"yes"'`)
    })
    yield* repair({ ...given, id }, { event }, ({ event }) => ({
      action: "signal",
      event,
      value,
      repeats: given.repeats || undefined,
      idempotencyKey: given.idempotencyKey
    }))
  })
).pipe(
  help(
    "Send an event to a run",
    "Exit code 1 if the run has finished, has too many unread events, or has this single event already. If the workflow exposes events, the name and the value are checked."
  )
)

export const workflows = group.pipe(
  Command.withSubcommands([
    executions,
    count,
    show,
    SaveCommand.save(handlers(group), { name, id }),
    FollowCommands.changes(handlers(group), { name, id }),
    FollowCommands.stream(handlers(group), "workflow", { type: name, id }),
    ...CallCommands.ofWorkflows(handlers(group), { name, id }),
    signal,
    resume,
    restart,
    skip,
    interrupt,
    kill,
    purge,
    ...HoldCommands.of(handlers(group), name)
  ]),
  help(groupSummaries.workflows),
  Command.withExamples([
    { command: "dkvctl workflows list Order --status failed --since 1h", description: "New orders that have failed" },
    { command: "dkvctl workflows list --failing", description: "Runs whose step keeps failing" },
    { command: "dkvctl workflows show Order order-17 -w table", description: "The steps of one, and its stack" },
    { command: "dkvctl workflows signal Order order-17 Approved true", description: "Send it an event" },
    { command: "dkvctl workflows stream Chat ann Tokens --follow", description: "A stream as it grows" },
    { command: "dkvctl workflows resume Order --all --status paused", description: "Go on after an outage" }
  ])
)
