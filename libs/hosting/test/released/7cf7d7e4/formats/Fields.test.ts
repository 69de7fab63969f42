/**
 * The types of stored records and the data of 7cf7d7e4 have the same fields. So a field cannot get another name or type, or go,
 * while data may have it. A new field fails the test too, until it is listed here.
 */
import { Records as Codec } from "@dkv/runtime/internal"
import { expect, it } from "@effect/vitest"
import * as Opening from "../../serve/Opening.ts"
import { silenceLog } from "../../Quiet.ts"
import { Declared, textsOf } from "./Declared.ts"
import * as Records from "./Records.ts"

/** The release before has the fields that 7cf7d7e4 only reads. */
const archives: ReadonlyArray<string> = ["../data.json.br", "../../d3e69b15/data.json.br"]

/** 7cf7d7e4 declares these, and the fixtures lack them. */
const notInFixture: ReadonlyArray<string> = [
  // They are written only beside a process of an earlier layout.
  "DurableClock/",
  "Workflow/-/DurableClock",
  "dkv/Compensating",
  "Message.Message.isAwaited",
  // They need a race, a rare option, or days.
  "Format.Chunk.isDated",
  "Format.Ended.name",
  "Format.Head.isInDoubt",
  "Format.Head.stack",
  "Format.Reference.shardGroup",
  "Format.Row.isInDoubt",
  "Records.Finished.revision",
  "Spans.Trace.traceState",
  "Exits.Json.large",
  "Format.Attempts.hasNoEffect",
  "Format.Entry.hasLost",
  "Format.Entry.isDropped",
  "Format.Entry.isSpared",
  "Format.Entry.seed",
  "Format.Head.excused",
  "Format.Head.unreached",
  "Format.Row.inherited",
  "Format.Span.retriedAt",
  "Holds.Hold.isAutomatic",
  "Holds.Hold.isRestore",
  "Message.Attempt.followsOther",
  "Message.Attempt.id",
  "Message.Attempt.isChosen",
  "Message.Attempt.mark",
  "Message.Message.alias",
  "Message.Message.attempt",
  "Message.Message.hasFailed",
  "Message.Message.heldBy",
  "Message.Message.isTimer",
  "Message.Message.takesResult",
  "Message.Outcome.markedBy",
  "NamedTimers.Pointer.failed",
  "Progress.Last.cause=\"schedule\"",
  "Progress.Last.cause=\"trigger\"",
  "Progress.Progress.knownFrom",
  "Progress.Progress.removedAt",
  "Progress.Progress.retimedAt",
  "Progress.Progress.triggeredAt",
  "Records.Finished.ticks",
  "Records.Pending.ack",
  "Records.Pending.ack.id",
  "Records.Pending.ack.replyId",
  "Records.Pending.interrupt",
  "Values.Reference.revision",
  "dkv/Retry",
  "dkv/Stray/",
  "dkv/Throw",
  "dkv/Undo",
  "dkv/seed",
  "throw",
  "unseeded",
  "dkv/InterruptNow",
  // It is the name of a call, and is never stored.
  "dkv/DirectStart",
  // It ends with the lease of its runner.
  "Records.Notice.status=\"retrying\""
]

/** Later versions have added these. `docs/internals/actor-formats.md` describes each. */
const addedLater: ReadonlyArray<string> = [
  "Format.Chunk.isMarker",
  "Format.Entry.streams",
  "Format.Marker.json",
  "Format.Marker.keep",
  "Format.Marker.name",
  "doubt ",
  "unstored ",
  "Message.Message.repeatsForMillis",
  "Message.Timer.id",
  "Progress.Progress.beforeBackfill",
  "Progress.Progress.behindSince",
  "Progress.Progress.isLate",
  "Progress.Progress.mayReturn"
]

/** They have served the replays of their layout. Today's replay needs none of them. */
const ignored: ReadonlyArray<string> = [
  "Format.Entry.hasGaps",
  "Format.Entry.isAddedLate",
  "Format.Entry.isCompensated",
  "Format.Entry.lateCompensations",
  "Format.Entry.origin",
  "Format.Readings.random"
]

it("the records of 7cf7d7e4 have exactly the fields and the names that the runtime declares", async () => {
  silenceLog()
  const all: Array<Records.Written> = []
  for (const archive of archives) {
    all.push(...await Records.readAll(Opening.unpack(new URL(archive, import.meta.url)).dataDirectory))
  }
  const declared = new Declared()
  for (const record of all) {
    const values = Records.typedValuesOf(record)
    expect(values, `the type of ${record.key}`).toBeDefined()
    for (const [type, value] of values!) declared.check(type, value)
    if (values!.length === 0) continue
    const again = Codec.encode(Codec.decode({ value: Buffer.from(record.text) }))
    expect(Buffer.from(again).toString()).toBe(record.text)
  }
  const names = [...await textsOf(Records.journal), ...await textsOf("shards/src/streams/Format.ts")]
  const missing = [
    ...declared.parts.difference(declared.found),
    ...names.filter((name) => !all.some(({ key, text }) => key.includes(name) || text.includes(`"${name}`)))
  ]
  expect.soft([...declared.unknown].sort(), "stored data has these, so the runtime must go on reading them").toEqual(
    ignored
  )
  expect(missing.sort(), "describe a new field or name in docs/internals/actor-formats.md, and add it to addedLater")
    .toEqual([...notInFixture, ...addedLater].sort())
})
