/** What the callers of one run were promised, and the rules that compare it with the store. */
import { Actors, Commit } from "@dkv/hosting"
import { Client } from "@dkv/client"
import { Effect, type Exit, Option, Stream } from "effect"
import * as Program from "./Program.ts"

export const rules = {
  lost: "no message is lost",
  twice: "no message is applied twice",
  order: "the messages of a sender keep their order",
  refused: "a call that was refused has no effect",
  answer: "a caller gets the answer to its own message",
  stream: "a stream with a living caller runs to its end",
  fence: "an old owner commits nothing",
  isolated: "no transaction overwrites another",
  fields: "an older program keeps the fields that it does not know",
  leak: "a call shows no state before its commit",
  workflow: "every workflow ends",
  undone: "a workflow undoes all its steps if it fails, and none if it succeeds",
  money: "a payment is kept by a successful purchase, or refunded once",
  survives: "no deploy or fault makes a workflow fail",
  marker: "an old run skips a step behind a marker",
  kept: "a step keeps the result that its body has got",
  shown: "show has each result that the body has got",
  handover: "no line counts after an orderly handover",
  older: "runners of two layouts never own shards at the same time",
  slots: "no key stays in the shared journal",
  listed: "a workflow is listed once",
  purged: "a purge leaves nothing in a shared key",
  whole: "a large value arrives whole",
  swept: "a run has the parts of its large values, and no others",
  reported: "the hook for trouble gets each failed run, with one key",
  gap: "each time of a schedule runs",
  repeat: "no time of a schedule runs twice",
  turn: "the times of a schedule run in their order",
  declared: "a schedule follows its last deploy",
  tickets: "a finished workflow has no place in a limit",
  drained: "no message stays in an inbox",
  removed: "finished work is removed"
} as const

/** A workflow with compensations. The child of an interrupted one need not start. */
interface Trip {
  readonly mayFail: boolean
  isStarted: boolean
  exit?: Exit.Exit<unknown, unknown>
}

export class Ledger {
  /** By lane, the number of entries that it must get. */
  readonly promised: Map<string, number> = new Map()
  readonly refused: Set<string> = new Set()
  /** Workflows that were started, and are not known to have ended. */
  readonly orders: Set<string> = new Set()
  readonly trips: Map<string, Trip> = new Map()
  readonly checks: Record<string, number> = {}
  /** By lane, the number of its entries. */
  private readonly applied = new Map<string, number>()
  /** By journal, the length that was checked. */
  private readonly lengths = new Map<string, number>()
  /** By shard, the revision of its last signature. */
  private readonly signed = new Map<string, number>()
  private readonly stars = new Map<string, number>()
  private readonly shards: ReadonlyArray<string>
  /** The first breach that `note` has seen. */
  private breach: unknown

  constructor(shardCount: number) {
    this.shards = Array.from({ length: shardCount }, (_, at) => `default:${at + 1}`)
  }

  /** Throws if the rule is broken. */
  check(rule: keyof typeof rules, holds: boolean, complaint: () => string): void {
    this.checks[rules[rule]] = (this.checks[rules[rule]] ?? 0) + 1
    if (!holds) throw new Error(`${rules[rule]}: ${complaint()}`)
  }

  /** The same for code that must not throw, such as a step. `always` fails after the next commit. */
  note(...check: Parameters<Ledger["check"]>): void {
    try {
      this.check(...check)
    } catch (error) {
      this.breach ??= error
    }
  }

  checkNotes(): void {
    if (this.breach !== undefined) throw this.breach
  }

  entriesOf(lane: string): number {
    return this.applied.get(lane) ?? 0
  }

  readonly always: Effect.Effect<void, unknown, Actors.Actors> = Effect.gen({ self: this }, function*() {
    const { client, layout } = (yield* Actors.Actors).store
    this.checkNotes()
    for (const shard of this.shards) {
      const signature = Option.getOrUndefined(yield* client.get(Program.signatureKey(shard)))
      if (signature === undefined || signature.modRevision === this.signed.get(shard)) continue
      this.signed.set(shard, signature.modRevision)
      const owner = Option.getOrElse(yield* Commit.getString(layout.locks + shard), () => "no runner")
      const writer = Client.text(signature.value)
      const mayWrite = writer === owner || (yield* hasRunBehind(shard))
      this.check("fence", mayWrite, () => `${writer} has written for ${shard}, which ${owner} owns`)
    }
    for (const id of Program.guests) {
      const { stars = 0 } = yield* Program.Guest.state(id)
      this.check("fields", stars >= (this.stars.get(id) ?? 0), () => `${id} has lost stars`)
      this.stars.set(id, stars)
    }
    this.check("leak", (yield* Program.Witness.state("one")) === 0, () => "the witness has seen one")
    for (const id of Program.journals) {
      const text = yield* Program.Journal.state(id)
      const before = this.lengths.get(id) ?? 0
      this.check("lost", text.length >= before, () => `the journal ${id} has become shorter`)
      this.lengths.set(id, text.length)
      for (const entry of text.slice(before).split(" ").slice(1)) this.apply(entry)
    }
  })

  /** All that was promised is there. */
  readonly isComplete: Effect.Effect<void, unknown, Actors.Actors> = Effect.gen({ self: this }, function*() {
    for (const [lane, count] of this.promised) {
      const applied = this.entriesOf(lane)
      this.check("lost", applied >= count, () => `${lane} has ${applied} of ${count} entries`)
    }
    for (const lane of this.refused) this.check("refused", !this.applied.has(lane), () => `${lane} has an entry`)
    const counts = [...this.applied.keys()].filter((lane) => lane.startsWith("count")).length
    const counter = Number(Option.getOrElse(yield* Commit.getString(Program.counterKey), () => "0"))
    this.check("isolated", counter === counts, () => `the counter is ${counter} after ${counts} additions`)
  })

  /** Notes the result of each trip that has ended, because retention removes it later. */
  readonly pollTrips: Effect.Effect<void, never, Actors.Services> = Effect.gen({ self: this }, function*() {
    for (const [id, trip] of this.trips) {
      if (trip.exit !== undefined) continue
      const execution = yield* Program.Trip.executionId({ id, fails: false, hasChild: false })
      const result = Option.getOrUndefined(yield* Program.Trip.poll(execution))
      if (result?._tag === "Complete") trip.exit = result.exit
      else if (result !== undefined) trip.isStarted = true
    }
  })

  /** Forgets each order that has ended as it should. */
  readonly pollOrders: Effect.Effect<void, never, Actors.Services> = Effect.gen({ self: this }, function*() {
    for (const id of [...this.orders]) {
      const result = Option.getOrUndefined(yield* Program.Order.poll(yield* Program.Order.executionId({ id })))
      const exit = result?._tag === "Complete" ? result.exit : undefined
      if (exit?._tag === "Success" && exit.value === `${id} approved`) this.orders.delete(id)
    }
  })

  /** The inboxes must be empty. */
  checkTrips(): void {
    for (const [id, { exit, isStarted, mayFail }] of this.trips) {
      const hasSucceeded = exit?._tag === "Success"
      const outcome = () => `${id} ${exit === undefined ? "has no result" : `has ended with ${exit}`}`
      this.check("workflow", exit === undefined ? !isStarted : hasSucceeded || mayFail, outcome)
      for (const lane of Program.bookingsOf(id)) {
        const entries = this.entriesOf(lane)
        this.check("undone", (entries === 1) === hasSucceeded, () => `${outcome()}, and ${lane} has ${entries} entries`)
      }
    }
  }

  private apply(entry: string): void {
    const [lane, number] = entry.split("=") as [string, string]
    const last = this.entriesOf(lane)
    this.check("twice", Number(number) > last, () => `${entry} comes after ${last}`)
    this.check("order", Number(number) === last + 1, () => `${entry} comes after ${last}`)
    this.applied.set(lane, last + 1)
  }
}

/** A run that stays behind its shard commits under a lock of its own. */
const hasRunBehind = Effect.fnUntraced(function*(shard: string) {
  const { client, layout } = (yield* Actors.Actors).store
  return (yield* Stream.runCollect(client.stream({ prefix: layout.requestsOfWorkflows }))).some(({ value }) => {
    const { envelope: { address: { shardId } }, lease = 0 } = JSON.parse(Client.text(value))
    return lease !== 0 && `${shardId.group}:${shardId.id}` === shard
  })
})
