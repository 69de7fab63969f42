/**
 * The rules for every implementation of raft's `LogStore`, as test cases. Register each `run` under its `name` in any
 * test runner.
 */
import { Entry, EntryKind, type LogStore } from "@dkv/raft"
import { Effect, Option, type Scope } from "effect"
import * as assert from "node:assert/strict"

export interface Subject {
  /** Opens the log. After the scope has closed, the next call opens the same log again. */
  readonly open: Effect.Effect<LogStore.LogStore["Service"], LogStore.LogStoreError, Scope.Scope>
  /**
   * Simulates a crash of the machine. The next `open` returns what survived. Later calls on the log that is still open
   * have no effect on it. Data that was not made durable should be lost in about half of the crashes. Without `crash`,
   * the durability cases are skipped, and a log that never syncs passes.
   */
  readonly crash?: Effect.Effect<void>
}

export interface Case {
  readonly name: string
  readonly run: (subject: Subject) => Effect.Effect<void, LogStore.LogStoreError, Scope.Scope>
}

type Log = LogStore.LogStore["Service"]

/** The number of crashes in each durability case. */
const crashes = 16

/** Returns a payload that depends on index and term. */
const payload = (index: number, term: number, size = 40): Uint8Array => {
  const bytes = new Uint8Array(size)
  for (let at = 0; at < size; at++) bytes[at] = index * 7 + term * 13 + at
  return bytes
}

export const entries = (first: number, last: number, term: number, size?: number): Array<Entry.Entry> =>
  Array.from(
    { length: last - first + 1 },
    (_, at) => Entry.make(first + at, term, EntryKind.Command, payload(first + at, term, size))
  )

export const append = (first: number, last: number, term: number, size?: number): LogStore.LogWrite => ({
  _tag: "Append",
  entries: entries(first, last, term, size)
})

/** Fails unless the log has exactly these entries. */
export const assertReads = Effect.fnUntraced(function*(log: Log, expected: ReadonlyArray<Entry.Entry>) {
  const first = expected[0]?.index ?? 1
  const read: Array<Entry.Entry> = []
  while (true) {
    const part = yield* log.read(first + read.length, Number.MAX_SAFE_INTEGER, 1000)
    if (part.length === 0) break
    read.push(...part)
  }
  assert.deepEqual(read.map(plain), expected.map(plain))
})

const assertPending = ({ pendingSnapshot }: Log, expected: LogStore.SnapshotEnd | undefined): void => {
  if (pendingSnapshot !== undefined) assert.deepEqual(Option.getOrUndefined(pendingSnapshot.recovered), expected)
}

const plain = ({ data, index, kind, term }: Entry.Entry) => ({ index, term, kind, data: [...data] })

const inOne =
  (run: (log: Log, subject: Subject) => Effect.Effect<void, LogStore.LogStoreError, Scope.Scope>) =>
  (subject: Subject) => Effect.scoped(Effect.flatMap(subject.open, (log) => run(log, subject)))

/** Runs the bodies one after another, and opens the log again for each. */
const inTurn =
  (...bodies: ReadonlyArray<(log: Log) => Effect.Effect<void, LogStore.LogStoreError, Scope.Scope>>) =>
  (subject: Subject) =>
    Effect.forEach(bodies, (body) => Effect.scoped(Effect.flatMap(subject.open, body)), { discard: true })

export const cases: ReadonlyArray<Case> = [
  {
    name: "a new log is empty and has no term",
    run: inOne((log) =>
      Effect.gen(function*() {
        assert.deepEqual(log.recovered, {
          hardState: { term: 0, vote: "" },
          previousIndex: 0,
          previousTerm: 0,
          lastIndex: 0,
          termRuns: [],
          configurations: []
        })
        assert.deepEqual(yield* log.read(1, 10, 1000), [])
      })
    )
  },
  {
    name: "written entries can be read, also after a restart",
    run: inTurn(
      (log) =>
        Effect.gen(function*() {
          yield* log.write([
            { _tag: "HardState", hardState: { term: 3, vote: "00000000000000ab" } },
            append(1, 5, 2),
            append(6, 9, 3)
          ])
          yield* assertReads(log, [...entries(1, 5, 2), ...entries(6, 9, 3)])
        }),
      (log) =>
        Effect.gen(function*() {
          assert.deepEqual(log.recovered.hardState, { term: 3, vote: "00000000000000ab" })
          assert.equal(log.recovered.lastIndex, 9)
          assert.deepEqual(log.recovered.termRuns, [{ index: 1, term: 2 }, { index: 6, term: 3 }])
          yield* assertReads(log, [...entries(1, 5, 2), ...entries(6, 9, 3)])
        })
    )
  },
  {
    name: "a write that has returned survives a crash",
    run: Effect.fnUntraced(function*({ crash, open }) {
      if (crash === undefined) return
      let kept: ReadonlyArray<Entry.Entry> = []
      let hardState = { term: 0, vote: "" }
      const recovers = (log: Log) =>
        Effect.gen(function*() {
          assert.deepEqual(log.recovered.hardState, hardState)
          assert.equal(log.recovered.lastIndex, kept.length)
          yield* assertReads(log, kept)
        })
      for (let term = 1; term <= crashes; term++) {
        yield* Effect.scoped(Effect.gen(function*() {
          const log = yield* open
          yield* recovers(log)
          // Each write replaces some present entries, and ends with the hard state or with an entry in turn.
          const first = Math.max(1, kept.length - term % 4)
          const appended = entries(first, first + 4 + term % 3, term, 1 << (term % 13))
          const writes: ReadonlyArray<LogStore.LogWrite> = [
            { _tag: "HardState", hardState: { term, vote: term % 2 === 0 ? "a" : "b" } },
            { _tag: "Append", entries: appended }
          ]
          for (const write of term % 2 === 0 ? writes : writes.toReversed()) yield* log.write([write])
          kept = [...kept.slice(0, first - 1), ...appended]
          hardState = { term, vote: term % 2 === 0 ? "a" : "b" }
          yield* crash
        }))
      }
      yield* Effect.scoped(Effect.flatMap(open, recovers))
    })
  },
  {
    name: "the last of several hard states counts, also with an empty vote",
    run: inTurn(
      (log) =>
        log.write([
          { _tag: "HardState", hardState: { term: 1, vote: "a" } },
          { _tag: "HardState", hardState: { term: 2, vote: "" } }
        ]),
      (log) => Effect.sync(() => assert.deepEqual(log.recovered.hardState, { term: 2, vote: "" }))
    )
  },
  {
    name: "an entry at a present index replaces that entry and all after it",
    run: inTurn(
      (log) =>
        Effect.gen(function*() {
          yield* log.write([append(1, 10, 1)])
          yield* log.write([append(6, 7, 2)])
          yield* assertReads(log, [...entries(1, 5, 1), ...entries(6, 7, 2)])
          yield* log.write([append(8, 8, 2), append(7, 9, 3)])
          yield* assertReads(log, [...entries(1, 5, 1), ...entries(6, 6, 2), ...entries(7, 9, 3)])
        }),
      (log) =>
        Effect.gen(function*() {
          assert.equal(log.recovered.lastIndex, 9)
          assert.deepEqual(log.recovered.termRuns, [
            { index: 1, term: 1 },
            { index: 6, term: 2 },
            { index: 7, term: 3 }
          ])
          yield* assertReads(log, [...entries(1, 5, 1), ...entries(6, 6, 2), ...entries(7, 9, 3)])
        })
    )
  },
  {
    name: "the whole log can be replaced from its first entry on",
    run: inTurn(
      (log) => log.write([append(1, 4, 1), append(1, 2, 2)]),
      (log) => assertReads(log, entries(1, 2, 2))
    )
  },
  {
    name: "changes of one write take effect in the order given",
    run: inTurn(
      (log) => log.write([append(1, 3, 1), { _tag: "Reset", index: 7, term: 2 }, append(8, 9, 2)]),
      (log) =>
        Effect.gen(function*() {
          assert.equal(log.recovered.previousIndex, 7)
          assert.equal(log.recovered.previousTerm, 2)
          yield* assertReads(log, entries(8, 9, 2))
        })
    )
  },
  {
    name: "a reset empties the log, and the next entry follows the given index",
    run: inTurn(
      (log) =>
        Effect.gen(function*() {
          yield* log.write([{ _tag: "HardState", hardState: { term: 5, vote: "a" } }, append(1, 20, 1)])
          yield* log.write([{ _tag: "Reset", index: 100, term: 4 }])
          assert.deepEqual(yield* log.read(1, 200, 1000), [])
        }),
      (log) =>
        Effect.gen(function*() {
          assert.deepEqual(log.recovered, {
            hardState: { term: 5, vote: "a" },
            previousIndex: 100,
            previousTerm: 4,
            lastIndex: 100,
            termRuns: [],
            configurations: []
          })
          yield* log.write([append(101, 102, 5)])
          yield* assertReads(log, entries(101, 102, 5))
        }),
      (log) => assertReads(log, entries(101, 102, 5))
    )
  },
  {
    name: "a read ends at the end of the range or of the log, or at the byte limit, but returns at least one entry",
    run: inOne((log) =>
      Effect.gen(function*() {
        yield* log.write([append(1, 20, 1, 100)])
        const indices = (from: number, to: number, bytesMax: number) =>
          Effect.map(log.read(from, to, bytesMax), (read) => read.map((entry) => entry.index))
        assert.deepEqual(yield* indices(3, 5, 10_000), [3, 4, 5])
        assert.deepEqual(yield* indices(19, 40, 10_000), [19, 20])
        assert.deepEqual(yield* indices(4, 20, 0), [4])
        const some = yield* indices(1, 20, 350)
        assert.ok(some.length >= 3 && some.length <= 4, `${some.length} entries of 100 bytes for 350`)
        assert.deepEqual(yield* indices(21, 30, 1000), [])
        assert.deepEqual(yield* indices(0, 5, 1000), [])
      })
    )
  },
  {
    name: "compaction keeps every entry after its index, and returns where the log starts",
    run: inTurn(
      (log) =>
        Effect.gen(function*() {
          for (let batch = 0; batch < 20; batch++) {
            yield* log.write([append(batch * 5 + 1, batch * 5 + 5, 1 + (batch >> 3), 60)])
          }
          const { previousIndex, previousTerm } = yield* log.compact(62)
          assert.ok(previousIndex <= 62)
          if (previousIndex > 0) assert.equal(previousTerm, previousIndex <= 40 ? 1 : 2)
          assert.deepEqual(yield* log.read(previousIndex, 100, 1000), [])
          assert.equal((yield* log.read(previousIndex + 1, 100, 1000))[0]?.index, previousIndex + 1)
          assert.equal((yield* log.compact(previousIndex)).previousIndex, previousIndex)
          assert.equal((yield* log.compact(0)).previousIndex, previousIndex)
        }),
      (log) =>
        Effect.gen(function*() {
          const { lastIndex, previousIndex, termRuns } = log.recovered
          assert.ok(previousIndex <= 62)
          assert.equal(lastIndex, 100)
          assert.equal(termRuns[0]!.index, previousIndex + 1)
          const expected = [...entries(1, 40, 1, 60), ...entries(41, 80, 2, 60), ...entries(81, 100, 3, 60)]
          yield* assertReads(log, expected.slice(previousIndex))
        })
    )
  },
  {
    name: "the configurations in the log are recovered in order",
    run: inTurn(
      (log) =>
        Effect.gen(function*() {
          const configuration = (index: number, term: number) =>
            Entry.make(index, term, EntryKind.Configuration, payload(index, term, 300))
          yield* log.write([{
            _tag: "Append",
            entries: [configuration(1, 1), ...entries(2, 3, 1), configuration(4, 1), configuration(5, 1)]
          }])
          yield* log.write([{ _tag: "Append", entries: [configuration(5, 2)] }])
        }),
      (log) =>
        Effect.gen(function*() {
          assert.deepEqual(log.recovered.configurations.map(({ index, term }) => [index, term]), [
            [1, 1],
            [4, 1],
            [5, 2]
          ])
          assert.deepEqual([...log.recovered.configurations[2]!.data], [...payload(5, 2, 300)])
          yield* log.write([{ _tag: "Reset", index: 5, term: 2 }])
        }),
      (log) => Effect.sync(() => assert.deepEqual(log.recovered.configurations, []))
    )
  },
  {
    name: "payloads of 0 bytes, 1 byte and 1 MiB are stored completely",
    run: inTurn(
      (log) =>
        log.write([{
          _tag: "Append",
          entries: [0, 1, 1 << 20].map((size, at) => Entry.make(at + 1, 1, EntryKind.Command, payload(at, 1, size)))
        }]),
      (log) =>
        Effect.gen(function*() {
          const read = yield* log.read(1, 3, 4 << 20)
          assert.deepEqual(read.map((entry) => entry.data.length), [0, 1, 1 << 20])
          assert.ok(read.every((entry, at) => Buffer.compare(entry.data, payload(at, 1, entry.data.length)) === 0))
        })
    )
  },
  {
    name: "indexes and terms can have more than 32 bits",
    run: inTurn(
      (log) =>
        log.write([
          { _tag: "HardState", hardState: { term: 2 ** 40 + 7, vote: "b" } },
          { _tag: "Reset", index: 2 ** 45, term: 2 ** 40 },
          append(2 ** 45 + 1, 2 ** 45 + 3, 2 ** 40 + 7)
        ]),
      (log) =>
        Effect.gen(function*() {
          assert.equal(log.recovered.hardState.term, 2 ** 40 + 7)
          assert.equal(log.recovered.previousIndex, 2 ** 45)
          yield* assertReads(log, entries(2 ** 45 + 1, 2 ** 45 + 3, 2 ** 40 + 7))
        })
    )
  },
  {
    name: "a read during a write returns the durable entries from before or after it",
    run: inOne((log) =>
      Effect.gen(function*() {
        yield* log.write([append(1, 50, 1)])
        const [, seen] = yield* Effect.all([
          log.write([append(40, 60, 2)]),
          Effect.all(Array.from({ length: 10 }, () => log.read(35, 70, 100_000)))
        ], { concurrency: "unbounded" })
        for (const read of seen) {
          const last = read[read.length - 1]!
          assert.ok(
            (last.index === 50 && last.term === 1) || (last.index === 60 && last.term === 2),
            `ends with ${last.index}, ${last.term}`
          )
          assert.deepEqual(read.map(({ index }) => index), Array.from({ length: last.index - 34 }, (_, at) => 35 + at))
        }
      })
    )
  },
  {
    name: "the size grows with each write",
    run: inOne((log) =>
      Effect.gen(function*() {
        const before = yield* log.sizeBytes
        yield* log.write([append(1, 10, 1, 1000)])
        assert.ok((yield* log.sizeBytes) >= before + 10_000)
      })
    )
  },
  {
    name: "the mark of a snapshot installation, if the log supports it, survives restarts until it is removed",
    run: inTurn(
      (log) =>
        Effect.gen(function*() {
          yield* log.write([append(1, 3, 1)])
          const { pendingSnapshot } = log
          if (pendingSnapshot === undefined) return
          assert.ok(Option.isNone(pendingSnapshot.recovered))
          yield* pendingSnapshot.end
          yield* pendingSnapshot.begin({ index: 7, term: 2 })
          yield* pendingSnapshot.begin({ index: 2 ** 45, term: 2 ** 40 })
        }),
      (log) => Effect.sync(() => assertPending(log, { index: 2 ** 45, term: 2 ** 40 })),
      (log) =>
        Effect.gen(function*() {
          assertPending(log, { index: 2 ** 45, term: 2 ** 40 })
          yield* log.pendingSnapshot?.end ?? Effect.void
          yield* log.pendingSnapshot?.end ?? Effect.void
          yield* assertReads(log, entries(1, 3, 1))
        }),
      (log) => Effect.sync(() => assertPending(log, undefined))
    )
  },
  {
    name: "the mark of a snapshot installation, and its removal, survive a crash of the machine",
    run: (subject) =>
      Effect.gen(function*() {
        const { crash, open } = subject
        if (crash === undefined) return
        for (let index = 1; index <= crashes; index++) {
          for (const pending of [{ index, term: 1 }, undefined]) {
            yield* Effect.scoped(Effect.gen(function*() {
              const { pendingSnapshot } = yield* open
              if (pendingSnapshot === undefined) return
              yield* pending === undefined ? pendingSnapshot.end : pendingSnapshot.begin(pending)
              yield* crash
            }))
            yield* Effect.scoped(Effect.map(open, (log) => assertPending(log, pending)))
          }
        }
      })
  },
  {
    name: "a write that would leave a gap is a defect, not a disk error",
    run: inOne((log) =>
      Effect.gen(function*() {
        yield* log.write([append(1, 3, 1)])
        const exit = yield* Effect.exit(log.write([append(5, 6, 1)]))
        assert.ok(exit._tag === "Failure" && exit.cause.reasons.every((reason) => reason._tag === "Die"))
      })
    )
  }
]
