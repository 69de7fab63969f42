/** The messages in the mailbox of a run. */
import * as Values from "../large/Values.ts"
import { Client } from "@dkv/client"
import { Effect } from "effect"
import * as Limits from "@dkv/shards/base/Limits"
import { persistently } from "@dkv/shards/base/Retries"
import type { InboxEntry, Mailbox } from "@dkv/shards/delivery/inbox/Mailboxes"
import type { Address } from "@dkv/shards/storage/Layout"
import * as Records from "@dkv/shards/storage/Records"
import * as Format from "../journal/Format.ts"
import type { Journal } from "../journal/Journal.ts"
import * as RunRequests from "../requests/RunRequests.ts"

import { again, type Pass } from "../pass/Pass.ts"
import * as NextRun from "../starts/NextRun.ts"
import * as OrphanedEvents from "./OrphanedEvents.ts"
import type { RunServices } from "./RunServices.ts"
import * as PassOutcomes from "./PassOutcomes.ts"

const { control } = Format

type RunMessages = ReadonlyArray<InboxEntry>

/** Those for the run itself. A large event comes once it is loaded, and no later message overtakes it. */
export const claimed = ({ entries }: Mailbox): Array<InboxEntry> => {
  const all = [...entries.values()].filter((message) => message.state === "claimed" && !isAboutStarts(message))
  const end = all.findIndex(isUnloaded)
  return end < 0 ? all : all.filter((message, at) => at < end || isStart(message))
}

export const unloaded = ({ entries }: Mailbox): Array<InboxEntry> =>
  [...entries.values()].filter((message) => message.state === "claimed" && isUnloaded(message))

const isUnloaded = ({ record }: InboxEntry): boolean => {
  const large = Format.largeEventOf(record)
  return large !== undefined && !Values.isLoaded(large)
}

/** A message keeps its value in the store. */
export const loadEvents = ({ store }: RunServices, address: Address, mailbox: Mailbox): Effect.Effect<void> =>
  persistently("read a large event")(Effect.suspend(() =>
    Effect.forEach(
      unloaded(mailbox),
      ({ created, record }) => Values.load(store, address, [Format.largeEventOf(record)!], created),
      { discard: true }
    )
  ))

/** Those about the requests for a start. */
export const aboutStarts = ({ entries }: Mailbox): Array<InboxEntry> =>
  [...entries.values()].filter((message) => message.state === "claimed" && isAboutStarts(message))

const isAboutStarts = (message: InboxEntry): boolean =>
  message.record.envelope.tag === "resume" && topicOf(message)?.startsWith(Format.startPrefix) === true

/** Acts on some of those messages, and then deletes them. It needs no journal, so it may work beside a pass. */
export const advanceStarts = Effect.fnUntraced(function*(shared: RunServices, address: Address, mailbox: Mailbox) {
  const messages = aboutStarts(mailbox).slice(0, Limits.batchMax)
  if (messages.length === 0) return
  const ids = messages.map((message) => topicOf(message)!.slice(Format.startPrefix.length))
  yield* NextRun.advance(shared, address, ids.includes("") ? undefined : ids)
  yield* shared.commits.attempt(({ removals }) => void removals.push(...messages.map(({ key }) => key)))
  for (const message of messages) shared.mailboxes.finish(message)
}, persistently("start the next run of a workflow"))

/** Takes in the messages of a run that goes on, and returns their topics. */
export const receive = (loaded: PassOutcomes.Loaded, messages: RunMessages): Array<string> => {
  const { journal, shared: { store } } = loaded
  return messages.filter((message) => !isStart(message)).map((message) => {
    const { created, record, record: { envelope: { tag }, key } } = message
    const { queued }: Format.Row = record
    if (queued !== undefined) journal.unread.receive(queued, created)
    if (created > journal.revision) journal.add(store.layout.request(Records.nameOf(record)), record, created)
    if (created > journal.revision && key !== undefined) journal.count(Records.encode(record))
    acknowledge(loaded, message)
    return queued?.name ?? (tag === "resume" ? topicOf(message) : key) ?? ""
  })
}

/** Gives a pass its messages, and the topics of earlier ones. Those for a pass that is ending wait for the next round. */
export const deliver = (
  loaded: PassOutcomes.Loaded,
  pass: Pass,
  messages: RunMessages,
  earlier: ReadonlyArray<string>
): void => {
  const { events } = loaded.journal
  if (pass.state.phase._tag === "Draining" && !messages.some(({ record }) => record.key === control.kill)) {
    return messages.some(({ record }) => record.key === control.interrupt) ? pass.input({ _tag: "Hurry" }) : undefined
  }
  const topics = [...earlier, ...receive(loaded, messages)]
  const stray = topics.find((topic) => topic.startsWith(Format.strayPrefix))
  if (events.has(control.kill)) pass.abandon({ _tag: "Again" })
  else if (stray !== undefined) pass.input({ _tag: "Breach", reason: stray.slice(Format.strayPrefix.length) })
  else if (events.has(control.restart) || events.has(control.skip)) pass.input(again)
  else pass.input({ _tag: "Wake", topics })
}

/** Gives a pass that has no mailbox the new ones of its stored events. Those for the engine wait for the next owner. */
export const deliverStored = (pass: Pass, events: Iterable<Client.KeyValue>): void => {
  const { journal } = pass.state
  const topics: Array<string> = []
  const all = Array.from(events, (stored) => ({ stored, row: Records.decode<Format.Row>(stored) }))
  // A large event waits for the next owner too, and no other may overtake it.
  if (all.some(({ row, stored }) => Format.largeEventOf(row) !== undefined && stored.modRevision > journal.revision)) {
    return
  }
  for (const { row, stored } of all) {
    if (row.queued !== undefined) {
      journal.unread.receive(row.queued, stored.modRevision)
      topics.push(row.queued.name)
      continue
    }
    if (row.key === control.interrupt) pass.input({ _tag: "Hurry" })
    if (journal.events.has(row.key!) || Format.isControl(row.key!)) continue
    journal.add(Client.keyText(stored.key), row, stored.modRevision)
    topics.push(row.key!)
  }
  if (topics.length > 0) pass.input({ _tag: "Wake", topics })
}

/** Handles the messages of a run that does not go on. */
export const dismiss = Effect.fnUntraced(
  function*(loaded: PassOutcomes.Loaded, address: Address, messages: RunMessages) {
    const { journal, shared, writer } = loaded
    if (journal.start === undefined) yield* OrphanedEvents.keepEvents(loaded, address)
    else if (journal.result?._tag === "Complete" && messages.some(asksForResult)) {
      for (const parent of PassOutcomes.parentsOf(journal)) {
        writer.add({ fill: (changes) => PassOutcomes.wakeParent(loaded, changes, parent) })
      }
    }
    if (journal.result?._tag === "Complete" && messages.some(({ record }) => "queued" in record)) {
      yield* PassOutcomes.warnOfUnread(journal)
    }
    // The run has finished before it saw these, so a request for a start may be left.
    if (
      messages.some(({ record }: { readonly record: Format.Row }) =>
        record.key === control.interrupt || record.queued?.start
      )
    ) {
      writer.add({ fill: (changes) => loaded.rows.notifyOfStarts(changes) })
    }
    for (const message of messages) {
      if (isStart(message)) shared.mailboxes.finish(message)
      else acknowledge(loaded, message)
    }
  }
)

/** The end of a child does not. Finished runs that have awaited each other would wake each other for ever. */
const asksForResult = (message: InboxEntry): boolean => {
  const { tag } = message.record.envelope
  return tag === "parent" || (tag === "resume" && topicOf(message) === undefined)
}

const topicOf = ({ record }: InboxEntry): string | undefined =>
  (record.envelope.payload as { readonly childExecutionId?: string | null }).childExecutionId ?? undefined

const acknowledge = ({ rows, shared, writer }: PassOutcomes.Loaded, message: InboxEntry): void => {
  message.state = "running"
  writer.add({ fill: (changes) => rows.acknowledge(changes, message), done: () => shared.mailboxes.finish(message) })
}

/** Sends a run a message that wakes it. */
export const wakerOf = ({ commits, fork, nextId, store }: RunServices, address: Address, topic?: string) => (): void =>
  void fork(
    persistently("wake a workflow")(
      commits.attempt((changes) => RunRequests.wake(store.layout, changes, nextId(), address, topic))
    )
  )

export const isStart = ({ record }: InboxEntry): boolean => record.envelope.tag === "run"

/** Whether a pass that is asleep can take this message. Any other shows that the run may have changed in the store. */
export const isWakeUp = ({ record: { envelope: { tag }, key = "" } }: InboxEntry): boolean =>
  tag === "resume" || (tag === "deferred" && !Format.isControl(key))

/** Whether a run goes on. One that has stopped after a failure waits for an operator. */
export const isAwake = ({ events, result }: Journal, messages: ReadonlyArray<InboxEntry>): boolean =>
  result === undefined || events.has(control.restart) || (result._tag === "Suspended" &&
    messages.some(({ record: { envelope: { tag }, key = "" } }) =>
      result.failed === true ? Format.isControl(key) : tag === "deferred" || tag === "resume"
    ))
