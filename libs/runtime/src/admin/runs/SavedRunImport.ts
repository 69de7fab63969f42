/**
 * Imports a saved run into the store of a test, with a restart that lets it go on. What ties the run to its old store is left out: its
 * parents, its streams, its places in limits, and the commands of operators. So is its undoing, because the test has done no step yet.
 */
import * as Uploads from "@dkv/workflows/large/Uploads"
import * as Inline from "@dkv/workflows/journal/InlineValues"
import { Clock, Context, Effect } from "effect"
import { ClusterSchema, EntityId } from "effect/cluster"
import type { Parts } from "../../actors/ActorsService.ts"
import { ActorsError } from "@dkv/shards/base/errors/ActorsError"
import * as Limits from "@dkv/shards/base/Limits"
import type { Changes } from "@dkv/shards/storage/Changes"
import type { Address } from "@dkv/shards/storage/Layout"
import * as Records from "@dkv/shards/storage/Records"
import type { Definition } from "@dkv/workflows/body/Body"
import * as Exits from "@dkv/workflows/journal/Exits"
import * as Format from "@dkv/workflows/journal/Format"
import { Journal } from "@dkv/workflows/journal/Journal"
import * as Labels from "@dkv/workflows/journal/Labels"
import * as RunRequests from "@dkv/workflows/requests/RunRequests"
import { RunWrites } from "@dkv/workflows/owner/RunWrites"
import { notRunning } from "./SavedRunReplay.ts"
import * as SavedRun from "./SavedRun.ts"

/** `from` is the first step that runs again. Without it, all finished steps keep their results. */
export const restore = Effect.fnUntraced(
  function*(
    { commits, sender, sharding, store }: Parts,
    { workflow }: Definition,
    saved: SavedRun.SavedRun,
    from: string | undefined
  ): Effect.fn.Return<void, ActorsError> {
    const before = SavedRun.journalOf(saved)
    const title = Format.titleOf(before.start!)
    const id = EntityId.make(before.start!.envelope.address.entityId)
    const shard = sharding.getShardId(id, Context.get(workflow.annotations, ClusterSchema.ShardGroup)(id))
    const address: Address = { ...before.start!.envelope.address, shardId: { group: shard.group, id: shard.id } }
    if ((yield* Effect.orDie(RunRequests.find(store, address))) !== undefined) {
      return yield* new ActorsError({ message: `this test has ${title} already: load it into a new app` })
    }
    const entries = before.inOrder.filter(isKept).map((entry) => Inline.inEntry(entry, Exits.packed))
    const unread = before.unread.all.map((event) => Inline.inEvent(event, Exits.packed))
    const copied = saved.rows.filter(isCopied).map((row) => Inline.inRow(row, Exits.packed))
    const restart: Format.Restart = {
      from: from === undefined ? Format.afterAllSteps : yield* keyOfStep(entries, from, title)
    }
    const journal = new Journal(0)
    const start = journal.start = startAt(address, before.start!)
    const rows = new RunWrites(sender, address, journal)
    const lastMillis = saved.result?._tag === "Complete" ? saved.stoppedMillis : saved.savedMillis
    const lateMillis = (yield* Clock.currentTimeMillis) - lastMillis
    // The events that the test sends come after these.
    const older = (event: Format.Queued): Format.Queued => ({ ...event, revision: event.revision! - saved.revision })
    const putRow = (row: Format.Row) => ({ writes }: Changes): void => {
      const moved = { ...row, envelope: { ...row.envelope, address } }
      writes.set(store.layout.request(Records.nameOf(moved)), Records.encode(moved))
    }
    const { restart: name } = Format.control
    const fills = [
      ...entries.map((entry) => (changes: Changes) =>
        rows.putRow(changes, { ...resumed(entry, lateMillis), ...entry.taken && { taken: older(entry.taken) } })
      ),
      ...unread.map((event) => (changes: Changes) => rows.putUnread(changes, older(event))),
      ...copied.map(putRow),
      putRow(Format.row(sender.nextId(), address, "deferred", name, { name, exit: Exits.success(restart) })),
      (changes: Changes) => {
        const { generation, labels, repeated } = before.head ?? {}
        rows.putHead(changes, { ...generation !== undefined && { generation }, ...repeated && { repeated } })
        if (labels !== undefined) rows.label(changes, Labels.own(labels.values, {}), labels.position !== undefined)
      }
    ]
    const large = [
      ...entries.flatMap(Format.largeOf),
      ...unread.map(({ exit }) => exit.large),
      ...copied.map(Inline.largeOf)
    ]
    const filled = Effect.forEach(fills, commits.attempt, { concurrency: Limits.readsMax, discard: true })
    yield* Effect.orDie(Uploads.before({ commits, store }, address, large, filled))
    // The owner finds the run by its start, so that comes last.
    yield* Effect.orDie(RunRequests.start({ store, commits, nextId: sender.nextId }, start))
  }
)

const startAt = (address: Address, start: Format.Row): Format.Row => ({
  ...Format.withPayload({ ...start, envelope: { ...start.envelope, address, payload: {} } }, Format.payloadOf(start)),
  heldKeys: undefined,
  secretRevision: undefined,
  isFirstKey: undefined,
  isDirect: undefined,
  result: undefined
})

const isKept = (entry: Format.Entry): boolean =>
  entry.kind !== "limit" && entry.isUndo !== true && Format.keyOf(entry) !== Format.keyOf(Format.orderStep)

/** These rows are written anew, or not at all. */
const notCopied = new Set(["run", "head", "activity", Format.queuedTag, "lock", "output", "parent", "resume", "kept"])

const isCopied = ({ envelope: { tag }, key = "" }: Format.Row): boolean =>
  !notCopied.has(tag) && !(tag === "deferred" && Format.isControl(key))

/** An open sleep or wait keeps the time that it had left. An open step begins a new series of attempts at once. */
const resumed = (given: Format.Entry, lateMillis: number): Format.Entry => {
  const entry = notRunning(given)
  if (entry.exit !== undefined) return entry
  const { attempts, dueAt, kind } = entry
  const isTimer = dueAt !== undefined && (kind === "sleep" || kind === "event")
  return {
    ...entry,
    dueAt: isTimer ? dueAt + lateMillis : undefined,
    attempts: attempts && { ...attempts, series: undefined, late: 0, lost: undefined },
    ticket: undefined,
    turns: undefined,
    waitsFor: undefined
  }
}

/** As for an operator's restart, the attempt of an activity and the id of a child may be left out. */
const keyOfStep = (
  entries: ReadonlyArray<Format.Entry>,
  given: string,
  title: string
): Effect.Effect<string, ActorsError> => {
  const steps = entries.filter(({ kind }) => kind !== "marker")
  const found = steps.find(({ name }) => name === given) ??
    steps.find(({ event, name }) => name.startsWith(`${given}/`) || event === given)
  if (found !== undefined) return Effect.succeed(Format.keyOf(found))
  const names = steps.slice(-Limits.listDefault).map(({ name }) => JSON.stringify(name)).join(", ")
  const choice = names === "" ? "leave from out" : `give one of ${names}, or leave from out`
  return Effect.fail(new ActorsError({ message: `${title} has no step ${JSON.stringify(given)}: ${choice}` }))
}
