/** The commands below `dkvctl actors`. */
import { type Entity, Messages, Purging, Repairs, Shards, States } from "@dkv/runtime/internal/admin"
import { Effect } from "effect"
import { Command, Flag } from "effect/cli"
import { groupSummaries } from "../Command.ts"
import { UsageError } from "../Settings.ts"
import * as Answers from "./Answers.ts"
import { argument, flags, handlers, help, optional, paging } from "./Group.ts"

const group = Command.make("actors").pipe(Command.withSharedFlags(flags))
const { change, list, read } = handlers(group)

const type = argument("type", "The name of the actor or entity, such as Account")
const id = argument("id", "The id of one actor")
const message = argument("message", "The id of the message, as the lists show it")
const filtered = { type: optional(type), id: optional(id), ...paging }

const entityOf = <Text extends string | undefined>(names: { readonly type: Text; readonly id: Text }) =>
  ({ entityType: names.type, entityId: names.id }) satisfies Record<keyof Entity, Text>

const runners = Command.make("runners", {}, () => Effect.asVoid(read({}, Shards.runners, Answers.runners))).pipe(
  help("List the runners, each with its number of shards")
)

const shards = Command.make("shards", {}, () => Effect.asVoid(read({}, Shards.list, Answers.shards))).pipe(
  help("List the shards and their owners", "The messages of a shard without an owner wait.")
)

const states = Command.make(
  "list",
  { type: optional(type), ...paging },
  ({ type, ...page }) => list({ type }, (store, { type }) => States.list(store, type, page), Answers.states)
).pipe(help("List the actors that have a state"))

const state = Command.make(
  "state",
  { type, id },
  (names) => Effect.asVoid(read(names, (store, names) => States.get(store, entityOf(names)), Answers.state))
).pipe(help("Print the state of an actor as JSON", "Exit code 3 if it has none stored."))

const inbox = Command.make(
  "inbox",
  filtered,
  ({ id, type, ...page }) =>
    list({ type, id }, (store, names) => Messages.inbox(store, entityOf(names), page), Answers.inbox)
).pipe(
  help(
    "List the messages that wait or run",
    "A call that goes straight to its runner is not stored, so it is not listed."
  )
)

const timers = Command.make(
  "timers",
  filtered,
  ({ id, type, ...page }) =>
    list({ type, id }, (store, names) => Messages.timers(store, entityOf(names), page), Answers.timers)
).pipe(
  help("List the messages that are not due yet", "The earliest come first. With a type, they are ordered by actor.")
)

const failed = Command.make(
  "failed",
  filtered,
  ({ id, type, ...page }) =>
    list({ type, id }, (store, names) => Messages.failed(store, entityOf(names), page), Answers.failed)
).pipe(help("List the messages that have ended with a defect", "The newest come first. -w json has the whole defect."))

const retry = Command.make(
  "retry",
  { message },
  ({ message }) => change({}, (store) => Repairs.retry(store, message), Answers.done)
).pipe(help("Put a failed message into its inbox again", "It runs after the messages that wait there."))

const cancel = Command.make(
  "cancel",
  { type, id, message },
  ({ message, ...names }) =>
    change(names, (store, names) => Repairs.cancel(store, entityOf(names), message), Answers.done)
).pipe(help(
  "Cancel a message or a timer",
  "Its caller gets a defect, and it is listed as failed. A handler that runs is interrupted, and its transaction does not commit. Exit code 1 if the message has finished."
))

const purge = Command.make(
  "purge",
  { type, id },
  (names) => change(names, (store, names) => Purging.actor(store, entityOf(names)), Answers.purged)
).pipe(help(
  "Remove all that an actor has",
  "That is its state, its messages and timers, and its idempotency keys. Waiting messages are cancelled first. The next message finds the initial state. This cannot be undone."
))

const purgeFailed = Command.make(
  "purge-failed",
  {
    type: optional(type),
    id: optional(id),
    message: Flag.String("message").pipe(
      Flag.withMetavar("ID"),
      Flag.withDescription("Only this message"),
      Flag.optional
    ),
    all: Flag.Boolean("all").pipe(Flag.withDescription("Those of all actors"), Flag.withDefault(false))
  },
  Effect.fnUntraced(function*({ all, message, ...names }) {
    if ([all, message._tag === "Some", names.type !== undefined].filter(Boolean).length !== 1) {
      return yield* new UsageError({ message: "give exactly one of a type, --message and --all" })
    }
    yield* change(
      names,
      (store, names) =>
        message._tag === "Some" ? Purging.message(store, message.value) : Purging.failed(store, entityOf(names)),
      Answers.removed
    )
  })
).pipe(help("Remove failed messages", "It prints their number. They cannot be retried after that."))

export const actors = group.pipe(
  Command.withSubcommands([runners, shards, states, state, inbox, timers, failed, retry, cancel, purge, purgeFailed]),
  help(groupSummaries.actors, "The commands use only the store, so they also work while no runner is up."),
  Command.withExamples([
    { command: "dkvctl actors runners -w table", description: "Who has how many shards" },
    { command: "dkvctl actors state Account ann --prefix shop/", description: "The state of one actor" },
    { command: "dkvctl actors failed Account", description: "The failed messages of a type" }
  ])
)
