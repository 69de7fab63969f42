/** The commands below `dkvctl actors`. */
import {
  type Entity,
  MessageLists,
  Purging,
  MessageRepairs,
  Shards,
  ActorStates,
  Usage
} from "@dkv/runtime/internal/admin"
import { Effect } from "effect"
import { Argument, Command } from "effect/cli"
import { groupSummaries } from "../Command.ts"
import { argument, help, textOption, toggle } from "../Params.ts"
import { wrong } from "../UsageError.ts"
import * as Answers from "./Answers.ts"
import * as CallCommands from "./CallCommands.ts"
import * as FollowCommands from "./FollowCommands.ts"
import { flags, handlers, optional, paging, text } from "./Group.ts"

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

const space = Command.make("space", {}, () => Effect.asVoid(read({}, Usage.byType, Answers.space))).pipe(
  help("Estimate the room that each type takes", "The largest come first. Waiting messages and timers count together.")
)

const states = Command.make(
  "list",
  { type: optional(type), ...paging },
  ({ type, ...page }) => list({ type }, (store, { type }) => ActorStates.list(store, type, page), Answers.states)
).pipe(help("List the actors that have a state"))

const state = Command.make(
  "state",
  { type, id },
  (names) => Effect.asVoid(read(names, (store, names) => ActorStates.get(store, entityOf(names)), Answers.state))
).pipe(help("Print the state of an actor as JSON", "Exit code 3 if it has none stored."))

const inbox = Command.make(
  "inbox",
  filtered,
  ({ id, type, ...page }) =>
    list({ type, id }, (store, names) => MessageLists.inbox(store, entityOf(names), page), Answers.inbox)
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
    list({ type, id }, (store, names) => MessageLists.timers(store, entityOf(names), page), Answers.timers)
).pipe(
  help("List the messages that are not due yet", "The earliest come first. With a type, they are ordered by actor.")
)

const failed = Command.make(
  "failed",
  filtered,
  ({ id, type, ...page }) =>
    list({ type, id }, (store, names) => MessageLists.failed(store, entityOf(names), page), Answers.failed)
).pipe(
  help(
    "List the messages that have ended with an error",
    "The newest come first. They stay until you retry or discard them. -w json has the whole error."
  )
)

const stuck = (kind: "blocked" | "slow") =>
  Command.make(
    kind,
    filtered,
    ({ id, type, ...page }) =>
      list({ type, id }, (store, names) => MessageLists.stuck(kind)(store, entityOf(names), page), Answers.stuck)
  )

const blocked = stuck("blocked").pipe(help(
  "List the messages that hold their inboxes",
  "A paused one has used up its attempts, and waits for retry or discard. A blocked one goes on by itself when a runner can handle it, and cancel sets it aside. Runners make this list."
))

const slow = stuck("slow").pipe(help(
  "List the handlers that have run for 10 s, or are tried again",
  "cancel ends one. Runners make this list."
))

const retry = Command.make(
  "retry",
  {
    messages: Argument.variadic(message),
    type: text("type", "All paused and failed messages of this type"),
    id: text("id", "With --type: only those of this actor"),
    all: toggle("all", "All paused and failed messages")
  },
  Effect.fnUntraced(function*({ all, messages, ...names }) {
    if ([all, messages.length > 0, names.type !== undefined].filter(Boolean).length !== 1) {
      return yield* wrong("give exactly one of the ids of messages, --type and --all")
    }
    yield* messages.length > 0
      ? change({}, (store) => Effect.forEach(messages, (message) => MessageRepairs.retry(store, message)), Answers.done)
      : change(names, (store, names) => MessageRepairs.retryAll(store, entityOf(names)), Answers.count)
  })
).pipe(
  help(
    "Run paused or failed messages again",
    "A paused one keeps its place. A failed one runs after the messages that wait in its inbox. With --type or --all, it leaves out cancelled messages, and prints the number of the others."
  )
)

const discard = Command.make(
  "discard",
  { messages: Argument.atLeast(message, 1) },
  ({ messages }) =>
    Effect.asVoid(change({}, (store) => Effect.forEach(messages, (one) => Purging.message(store, one)), Answers.done))
).pipe(help("Remove paused or failed messages", "A paused inbox goes on with its next message. This cannot be undone."))

const cancel = Command.make(
  "cancel",
  { type, id, message },
  ({ message, ...names }) =>
    Effect.asVoid(change(names, (store, names) => MessageRepairs.cancel(store, entityOf(names), message), Answers.done))
).pipe(help(
  "Cancel a message, a timer or a slow call",
  "Its caller gets a defect, and a message is listed as failed. A handler that runs is interrupted, and its transaction does not commit. Exit code 1 if the message has finished, or 3 if it is not stored any more."
))

const purge = Command.make(
  "purge",
  { type, id },
  (names) => Effect.asVoid(change(names, (store, names) => Purging.actor(store, entityOf(names)), Answers.purged))
).pipe(help(
  "Remove all that an actor has",
  "That is its state, its messages and timers, and its idempotency keys. Waiting messages are cancelled first. The next message finds the initial state. This cannot be undone."
))

const purgeFailed = Command.make(
  "purge-failed",
  {
    type: optional(type),
    id: optional(id),
    message: textOption("message", "ID", "Only this message"),
    all: toggle("all", "Those of all actors")
  },
  Effect.fnUntraced(function*({ all, message, ...names }) {
    if ([all, message._tag === "Some", names.type !== undefined].filter(Boolean).length !== 1) {
      return yield* wrong("give exactly one of a type, --message and --all")
    }
    yield* change(
      names,
      (store, names) =>
        message._tag === "Some" ? Purging.message(store, message.value) : Purging.failed(store, entityOf(names)),
      Answers.count
    )
  })
).pipe(help("Remove failed messages", "It prints their number. They cannot be retried after that."))

export const actors = group.pipe(
  Command.withSubcommands([
    runners,
    shards,
    states,
    state,
    FollowCommands.stream(handlers(group), "actor", { type, id }),
    ...CallCommands.ofActors(handlers(group), { type, id }),
    space,
    inbox,
    timers,
    blocked,
    slow,
    failed,
    retry,
    discard,
    cancel,
    purge,
    purgeFailed
  ]),
  help(
    groupSummaries.actors,
    "call, send, changes and schemas need a runner that exposes the actor. The others also work while no runner is up."
  ),
  Command.withExamples([
    { command: "dkvctl actors runners -w table", description: "Who has how many shards" },
    { command: "dkvctl actors state Account ann --prefix shop/", description: "The state of one actor" },
    { command: `dkvctl actors call Account ann Deposit '{"amount":5}'`, description: "Call an exposed actor" },
    { command: "dkvctl actors failed Account", description: "The failed messages of a type" }
  ])
)
