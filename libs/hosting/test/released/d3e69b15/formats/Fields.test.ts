/**
 * The types of stored records and the data of d3e69b15 have the same fields. So a field cannot get another name or type, or go,
 * while data may have it. A new field fails the test too, until it is listed here.
 */
import { Records as Codec } from "@dkv/runtime/internal"
import { expect, it } from "@effect/vitest"
import * as Opening from "../../serve/Opening.ts"
import { silenceLog } from "../../Quiet.ts"
import { Declared, textsOf } from "./Declared.ts"
import * as Records from "./Records.ts"

/** d3e69b15 declares these, and its fixture lacks them. */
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

  "dkv/InterruptNow",
  // It is the name of a call, and is never stored.
  "dkv/DirectStart",
  // They end with the lease of their runner.
  "Records.Notice.timer",
  "Records.Notice.status=\"retrying\""
]

/** Later versions have added these. `docs/internals/actor-formats.md` describes each. */
const addedLater: ReadonlyArray<string> = [
  "Format.Attempts.hasNoEffect",
  "Format.Entry.draws",
  "Format.Entry.generation",
  "Format.Entry.hasAppended",
  "Format.Entry.isDropped",
  "Format.Entry.next",
  "Format.Entry.seed",
  "Format.Entry.turn",
  "Format.Entry.turnAt",
  "Format.Head.breachedAt",
  "Format.Head.excused",
  "Format.Head.unreached",
  "Format.Row.digest",
  "Format.Row.entries",
  "Format.Row.isDirect",
  "Format.Row.large",
  "Exits.Json.large",
  "Values.Reference.bytes",
  "Values.Reference.hash",
  "Values.Reference.revision",
  "Format.Row.result",
  "Format.Row.result.exit",
  "Format.Row.result.id",
  "Format.Row.secretRevision",
  "Format.Row.seed",
  "Format.Ended.isShort",
  "Message.Message.takesResult",

  "Format.Span.retriedAt",
  "State.Stored.fields",
  "Message.Message.hasFailed",
  "Message.Message.isTimer",
  "Message.Message.alias",
  "Message.Message.heldBy",
  "Records.Finished.heldBy",
  "NamedTimers.Pointer.failed",
  "Records.Finished.ticks",
  "Records.Notice.remedy",
  "Records.Notice.status=\"paused\"",
  "Format.Entry.hasLost",
  "Format.Entry.isSpared",
  "Format.Entry.isThrown",
  "Format.Row.inherited",
  "Message.Attempt.followsOther",
  "Message.Attempt.id",
  "Message.Attempt.isChosen",
  "Message.Attempt.mark",
  "Message.Message.attempt",
  "Message.Outcome.markedBy",
  "dkv/Throw",
  "dkv/Undo",
  "throw",
  "dkv/Retry",
  "dkv/Stray/",
  "dkv/seed",
  "unseeded"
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

it("the records of d3e69b15 have exactly the fields and the names that the runtime declares", async () => {
  silenceLog()
  const all = await Records.readAll(Opening.unpack(new URL("../data.json.br", import.meta.url)).dataDirectory)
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
