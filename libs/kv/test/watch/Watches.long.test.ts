/** Watches of the state machine: what they deliver, compared with the history of a model. */
import type { Operation, Watch } from "@dkv/protocol"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import * as Command from "../../src/command/Command.ts"
import * as Limits from "../../src/Limits.ts"
import * as TransactionChecks from "../../src/command/TransactionChecks.ts"
import type { StateWatchStream } from "../../src/watch/Watches.ts"
import { bytes, chunksOf, del, install, open, put, text } from "../Harness.ts"
import { MapStorage } from "../MapStorage.ts"
import { Dice, Model, names, randomTransaction, randomWrite } from "../Model.ts"

const watch = (id: number, key: string, end: string, options: Partial<Watch.Watch> = {}): Watch.Watch => ({
  id,
  key: bytes(key),
  end: bytes(end),
  from: 0,
  previous: false,
  puts: true,
  deletes: true,
  ...options
})

/** Takes everything that a line has. */
const drain = Effect.fnUntraced(function*(line: StateWatchStream) {
  const taken: Array<Watch.Delivery> = []
  const reading = yield* Effect.forkChild(Effect.forever(
    Effect.map(Effect.orDie(line.next), (deliveries) => void taken.push(...deliveries))
  ))
  for (let turn = 0; turn < 50; turn++) {
    const before = taken.length
    for (let each = 0; each < 20; each++) yield* Effect.yieldNow
    if (taken.length === before && turn > 5) break
  }
  yield* Fiber.interrupt(reading)
  return taken
})

/** Only a delete without an upper bound may meet a put of the same key in one transaction. */
const mayChangeTwice = ({ failure, success }: Operation.Transaction): boolean =>
  [...success, ...failure].some((step) =>
    step._tag === "Transaction" ? mayChangeTwice(step) : step._tag === "Delete" && text(step.end) === "\0"
  )

interface Wanted {
  readonly request: Watch.Watch
  /** The revision after which it delivers. */
  readonly after: number
  /** What it has to deliver by the end: `revision key=value<previous`. */
  readonly got: Array<string>
  compacted: number | undefined
}

const inRange = ({ end, key }: Watch.Watch, name: string): boolean => {
  const to = text(end)
  return to === "" ? name === text(key) : name >= text(key) && (to === "\0" || name < to)
}

const short = (value: string): string => `${value.slice(-9)} of ${value.length}`

/** The changes of one revision may come in any order. */
const sorted = (events: ReadonlyArray<string>): ReadonlyArray<string> =>
  [...events].sort((a, b) => Number.parseInt(a) - Number.parseInt(b) || (a < b ? -1 : 1))

const expected = (model: Model, { after, request }: Wanted, until: number): ReadonlyArray<string> => {
  const events: Array<string> = []
  for (let revision = after + 1; revision <= until; revision++) {
    const before = model.history[revision - 1]!
    const now = model.history[revision]!
    for (const name of [...new Set([...before.keys(), ...now.keys()])].sort()) {
      const entry = now.get(name)
      const isPut = entry?.mod === revision
      if (!inRange(request, name) || (!isPut && !(before.has(name) && entry === undefined))) continue
      if (isPut ? !request.puts : !request.deletes) continue
      const previous = request.previous ? before.get(name)?.mod ?? "none" : "none"
      events.push(`${revision} ${name}=${isPut ? `${entry.version} ${short(entry.value)}` : "deleted"}<${previous}`)
    }
  }
  return events
}

describe("watches", () => {
  for (const seed of [1, 2, 3, 4, 5, 6]) {
    it.effect(`deliver every change once, in order and whole, however slowly they are read (seed ${seed})`, () =>
      Effect.gen(function*() {
        const dice = new Dice(seed)
        const model = new Model()
        const kv = yield* open(new MapStorage())
        const all: Array<Wanted> = []
        const lines: Array<{ readonly line: StateWatchStream; readonly watches: Map<number, Wanted> }> = []
        let compacted = 0
        let ids = 0

        const begin = (line: StateWatchStream, watches: Map<number, Wanted>): void => {
          const from = dice.roll(3) === 0 ? 0 : Math.max(1, model.revision - dice.roll(300) + 3)
          const request = watch(++ids, dice.pick(names), dice.pick(["", "\0", "b", "k4", "z"]), {
            from,
            previous: dice.roll(3) === 0,
            puts: dice.roll(5) > 0,
            deletes: dice.roll(5) > 0
          })
          line.begin(request)
          const wanted = { request, after: (from || model.revision + 1) - 1, got: [], compacted: undefined }
          watches.set(request.id, wanted)
        }

        const read = Effect.fnUntraced(function*(line: StateWatchStream, watches: Map<number, Wanted>) {
          let parts = 0
          for (const delivery of yield* drain(line)) {
            if (delivery._tag === "Compacted") watches.get(delivery.id)!.compacted = delivery.revision
            if (delivery._tag === "Refused") watches.delete(delivery.id)
            if (delivery._tag !== "Changes") continue
            parts = delivery.more ? parts + 1 : 0
            for (const { ids, kv, previous } of delivery.changes) {
              for (const id of ids) {
                const { got, request } = watches.get(id)!
                const value = kv.version === 0 ? "deleted" : `${kv.version} ${short(text(kv.value))}`
                const before = request.previous ? previous?.modRevision ?? "none" : "none"
                got.push(`${delivery.revision} ${text(kv.key)}=${value}<${before}`)
              }
            }
          }
          assert.strictEqual(parts, 0, "a revision is delivered whole")
        })

        for (let step = 0; step < 1500; step++) {
          if (dice.roll(3) > 0) {
            const op = randomWrite(dice, model)
            model.write(op)
            yield* kv.apply([op])
          } else if (dice.roll(100) > 0) {
            const transaction = randomTransaction(dice, model)
            if (TransactionChecks.check(transaction) !== undefined || mayChangeTwice(transaction)) continue
            model.transact(transaction)
            yield* kv.applyBytes([Command.encodeTransaction(transaction)])
          } else {
            compacted = Math.max(compacted, model.revision - dice.roll(200))
            model.oldest = Math.max(1, compacted)
            yield* kv.applyBytes([Command.encodeCompaction(compacted)])
          }
          if (dice.roll(60) === 0 && lines.length < 8) lines.push({ line: kv.reader.watch!()!, watches: new Map() })
          if (lines.length === 0) continue
          const { line, watches } = dice.pick(lines)
          if (dice.roll(15) === 0) begin(line, watches)
          if (dice.roll(25) === 0) yield* read(line, watches)
          if (dice.roll(400) === 0) {
            // All clients leave, so that later watches begin with nothing in memory.
            for (const each of lines) {
              yield* read(each.line, each.watches)
              all.push(...each.watches.values())
              each.line.close()
            }
            for (const wanted of all.splice(0)) check(wanted, model.revision)
            lines.length = 0
          }
        }
        for (const { line, watches } of lines) {
          yield* read(line, watches)
          for (const wanted of watches.values()) check(wanted, model.revision)
          line.close()
        }

        function check(wanted: Wanted, until: number): void {
          const events = sorted(expected(model, wanted, until))
          const got = sorted(wanted.got)
          const name = JSON.stringify({ ...wanted.request, after: wanted.after })
          // The previous key of a change may be compacted.
          const simple = (event: string) => {
            const [revision = ""] = event.split(" ")
            return Number(revision) <= compacted ? event.slice(0, event.lastIndexOf("<")) : event
          }
          if (wanted.compacted === undefined) assert.deepStrictEqual(got.map(simple), events.map(simple), name)
          else assert.deepStrictEqual(got.map(simple), events.slice(0, got.length).map(simple), name)
        }
      }))
  }

  it.effect("#18: a slow client loses changes, or gets them twice (etcd 17247, 17529)", () =>
    Effect.gen(function*() {
      const kv = yield* open(new MapStorage())
      const line = kv.reader.watch!()!
      line.begin(watch(1, "k", "l"))
      yield* drain(line)
      const sizes = Array.from({ length: 300 }, (_, at) => at * 7919 % 200_000)
      for (const [at, size] of sizes.entries()) {
        yield* kv.apply([put(`k${at}`, String(at % 10).repeat(size))])
        yield* Effect.yieldNow
      }
      const got: Array<string> = []
      for (const delivery of yield* drain(line)) {
        if (delivery._tag !== "Changes") continue
        for (const { kv } of delivery.changes) got.push(`${text(kv.key)} ${text(kv.value)}`)
      }
      assert.isTrue(got.every((each, at) => each === `k${at} ${String(at % 10).repeat(sizes[at]!)}`))
      assert.strictEqual(got.length, sizes.length)
      const written = sizes.reduce((sum, size) => sum + size, 0)
      assert.isBelow(3 * Limits.recentChangesBytesMax, written, "some were read from the storage")
    }))

  it.effect("a watch that begins while a large revision is delivered gets it once", () =>
    Effect.gen(function*() {
      const count = 3 * Limits.watchStretchMax
      for (let pause = 0; pause < 8; pause++) {
        const kv = yield* open(new MapStorage())
        yield* kv.apply(Array.from({ length: count }, (_, at) => put(`k${at}`, "")))
        const first = kv.reader.watch!()!
        first.begin(watch(1, "k", "l"))
        yield* drain(first)
        const second = kv.reader.watch!()!
        yield* kv.apply([del("k", "l")])
        for (let turn = 0; turn < pause; turn++) yield* Effect.yieldNow
        second.begin(watch(2, "k", "l", { from: count + 2 }))
        const deliveries = yield* drain(second)
        const changes = deliveries.reduce((sum, each) => sum + (each._tag === "Changes" ? each.changes.length : 0), 0)
        assert.strictEqual(changes, count, `after ${pause} turns`)
      }
    }))

  it.effect("a snapshot that replaces the state leaves out no change", () =>
    Effect.gen(function*() {
      const kv = yield* open(new MapStorage())
      const ahead = yield* open(new MapStorage())
      const line = kv.reader.watch!()!
      line.begin(watch(1, "a", "z"))
      yield* drain(line)
      for (let at = 0; at < 10; at++) {
        if (at < 5) yield* kv.apply([put(`k${at}`, "")])
        yield* ahead.apply([put(`k${at}`, "")])
      }
      yield* install(kv, yield* chunksOf(ahead))
      yield* kv.apply([put("last", "")])
      const keys = (yield* drain(line)).flatMap((delivery) =>
        delivery._tag === "Changes" ? delivery.changes.map(({ kv }) => text(kv.key)) : []
      )
      assert.deepStrictEqual(keys, [...Array.from({ length: 10 }, (_, at) => `k${at}`), "last"])
    }))

  /** Opens a store with these keys, and a line with one watch of everything. */
  const watched = Effect.fnUntraced(function*(keys: ReadonlyArray<string>, from: number) {
    const kv = yield* open(new MapStorage())
    yield* kv.apply(keys.map((key) => put(key, "")))
    const line = kv.reader.watch!()!
    line.begin(watch(1, "\0", "\0", { from }))
    /** What was delivered since the last call. */
    const next = Effect.map(drain(line), (deliveries) =>
      deliveries.flatMap((delivery) =>
        delivery._tag === "Changes"
          ? delivery.changes.map(({ kv }) => `${delivery.revision} ${text(kv.key)}${kv.version === 0 ? " gone" : ""}`)
          : delivery._tag === "Progress"
          ? [`Progress ${delivery.revision}`]
          : []
      ))
    return { ...kv, next }
  })

  it.effect("#18: progress is reported ahead of changes that still wait (etcd 15220)", () =>
    Effect.gen(function*() {
      const { apply, next, reader } = yield* watched([], 0)
      yield* next
      yield* apply([put("a", "")])
      yield* reader.watchProgress!
      yield* apply([put("b", "")])
      assert.deepStrictEqual(yield* next, ["2 a", "3 b", "Progress 3"])
    }))

  /** The revisions of changes, and the answers to requests for progress. */
  const answered = (line: StateWatchStream) =>
    Effect.map(drain(line), (deliveries) =>
      deliveries.flatMap((delivery) =>
        delivery._tag === "Changes"
          ? [`${delivery.revision}`]
          : delivery._tag === "RequestedProgress"
          ? [[`reached ${delivery.revision}`, ...delivery.except].join(" except ")]
          : []
      ))

  it.effect("requested progress comes without a write, is never 0, and many requests get one answer", () =>
    Effect.gen(function*() {
      const kv = yield* open(new MapStorage())
      const line = kv.reader.watch!()!
      for (let count = 0; count < 1000; count++) line.requestProgress!()
      assert.deepStrictEqual(yield* answered(line), ["reached 1"])
      assert.deepStrictEqual(yield* answered(line), [])
    }))

  it.effect("requested progress waits for changes that are applied but not yet given to the watches", () =>
    Effect.gen(function*() {
      const kv = yield* open(new MapStorage())
      const line = kv.reader.watch!()!
      line.begin(watch(1, "first", ""))
      yield* drain(line)
      const count = 3 * Limits.watchStretchMax
      yield* kv.apply([put("first", ""), ...Array.from({ length: count }, (_, at) => put(`k${at}`, ""))])
      line.requestProgress!()
      assert.deepStrictEqual(yield* answered(line), ["2", `reached ${count + 2}`])
    }))

  it.effect("requested progress waits for a watch that reads many pages of the history (kine b71c7b0)", () =>
    Effect.gen(function*() {
      const kv = yield* open(new MapStorage())
      for (let at = 0; at < 20; at++) yield* kv.apply([put("k", "v".repeat(Limits.watchPageBytes))])
      const line = kv.reader.watch!()!
      line.begin(watch(1, "k", "", { from: 1 }))
      line.requestProgress!()
      assert.deepStrictEqual(yield* answered(line), [
        ...Array.from({ length: 20 }, (_, at) => `${at + 2}`),
        "reached 21"
      ])
    }))

  it.effect("a watch from a future revision gets no progress, and does not delay that of others (etcd 20221)", () =>
    Effect.gen(function*() {
      const kv = yield* open(new MapStorage())
      const line = kv.reader.watch!()!
      line.begin(watch(1, "k", ""))
      line.begin(watch(2, "k", "", { from: 4 }))
      assert.deepInclude(yield* drain(line), { _tag: "Begun", id: 2, revision: 3, storeRevision: 1 })
      yield* kv.reader.watchProgress!
      assert.deepStrictEqual(yield* drain(line), [{ _tag: "Progress", revision: 1, except: [2] }])
      for (const answer of ["reached 2 except 2", "reached 3"]) {
        yield* kv.apply([put("other", "")])
        line.requestProgress!()
        assert.deepStrictEqual(yield* answered(line), [answer])
      }
    }))

  it.effect("a watch without puts and deletes gets only progress", () =>
    Effect.gen(function*() {
      const kv = yield* open(new MapStorage())
      const line = kv.reader.watch!()!
      line.begin(watch(1, "k", "", { puts: false, deletes: false }))
      yield* kv.apply([put("k", ""), del("k")])
      line.requestProgress!()
      assert.deepStrictEqual((yield* drain(line)).map(({ _tag }) => _tag), ["Begun", "RequestedProgress"])
    }))

  it.effect("#18: a compaction at a delete hides it from a watch that begins there (etcd 18089, 19179)", () =>
    Effect.gen(function*() {
      const kv = yield* open(new MapStorage())
      yield* kv.apply([put("a", ""), put("b", ""), del("a"), put("c", "")])
      yield* kv.applyBytes([Command.encodeCompaction(4)])
      for (let turn = 0; turn < 100; turn++) yield* Effect.yieldNow
      const line = kv.reader.watch!()!
      line.begin(watch(1, "a", "", { from: 4 }))
      line.begin(watch(2, "a", "", { from: 3 }))
      const deliveries = yield* drain(line)
      const deletes = deliveries.flatMap((each) => each._tag === "Changes" ? each.changes : [])
      assert.deepStrictEqual(deletes.map(({ ids, kv }) => [ids, kv.modRevision, kv.version]), [[[1], 4, 0]])
      assert.deepInclude(deliveries, { _tag: "Compacted", id: 2, revision: 4 })
    }))

  it.effect("#18: a watch from a future revision gets earlier changes (etcd 20221)", () =>
    Effect.gen(function*() {
      const { apply, next } = yield* watched(["a"], 5)
      yield* apply([put("b", ""), put("c", "")])
      assert.deepStrictEqual(yield* next, [])
      yield* apply([put("d", ""), put("e", "")])
      assert.deepStrictEqual(yield* next, ["5 d", "6 e"])
    }))

  it.effect("#22: revision 0 means the beginning, and not from now on (Jepsen, etcd 3.4.3)", () =>
    Effect.gen(function*() {
      const now = yield* watched(["a"], 0)
      const all = yield* watched(["a"], 1)
      for (const { apply } of [now, all]) yield* apply([put("b", "")])
      assert.deepStrictEqual([yield* now.next, yield* all.next], [["3 b"], ["2 a", "3 b"]])
    }))

  /** Changes of a slow client, one delivery after the other. */
  const framesOf = (deliveries: ReadonlyArray<Watch.Delivery>) =>
    deliveries.flatMap((delivery) => delivery._tag === "Changes" ? [delivery] : [])

  it.effect("a revision for thousands of watches, or with large previous keys, comes in parts", () =>
    Effect.gen(function*() {
      const kv = yield* open(new MapStorage())
      yield* kv.apply(Array.from({ length: 100 }, (_, at) => put(`small${at}`, "")))
      yield* kv.apply(Array.from({ length: 40 }, (_, at) => put(`large${at}`, "x".repeat(1_000_000))))
      const many = kv.reader.watch!()!
      const previous = kv.reader.watch!()!
      for (let id = 1; id <= 20_000; id++) many.begin(watch(id, "small", "smalm"))
      previous.begin(watch(1, "large", "largf", { previous: true }))
      yield* drain(many)
      yield* drain(previous)
      yield* kv.apply([del("small", "smalm")])
      yield* kv.apply([del("large", "largf")])
      const ids = framesOf(yield* drain(many)).map(({ changes }) =>
        changes.reduce((sum, { ids }) => sum + ids.length, 0)
      )
      assert.strictEqual(ids.reduce((sum, count) => sum + count, 0), 100 * 20_000)
      assert.isAtMost(Math.max(...ids), 60_000)
      const sizes = framesOf(yield* drain(previous)).map(({ changes }) =>
        changes.reduce((sum, { previous }) => sum + (previous?.value.length ?? 0), 0)
      )
      assert.strictEqual(sizes.reduce((sum, size) => sum + size, 0), 40_000_000)
      assert.isAtMost(Math.max(...sizes), 10_000_000)
    }))

  it.effect("a compaction takes back nothing that already waits for a slow client", () =>
    Effect.gen(function*() {
      const kv = yield* open(new MapStorage())
      const line = kv.reader.watch!()!
      line.begin(watch(1, "k", ""))
      yield* drain(line)
      const value = "v".repeat(10_000)
      const count = 2000
      for (let at = 0; at < count; at++) {
        yield* kv.apply([put("k", value)])
        yield* Effect.yieldNow
      }
      yield* kv.applyBytes([Command.encodeCompaction(count)])
      const deliveries = yield* drain(line)
      const revisions = framesOf(deliveries).map(({ revision }) => revision)
      assert.isAbove(revisions.length, 90)
      assert.deepStrictEqual(revisions, revisions.map((_, at) => at + 2))
      assert.deepStrictEqual(deliveries.at(-1), { _tag: "Compacted", id: 1, revision: count })
    }))
})
