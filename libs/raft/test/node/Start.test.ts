/** Whole members under virtual time: what a member makes of the log and the state that it finds when it starts. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Exit, Option } from "effect"
import { TestClock } from "effect/testing"
import * as MetaCodec from "../../src/codec/MetaCodec.ts"
import * as Configuration from "../../src/core/Configuration.ts"
import { EntryKind } from "../../src/core/Entry.ts"
import * as Entry from "../../src/Entry.ts"
import { LogStore } from "../../src/LogStore.ts"
import * as Recovery from "../../src/node/Recovery.ts"
import { StateMachine } from "../../src/StateMachine.ts"
import { VolatileMeta } from "../../src/volatile/VolatileMeta.ts"
import * as Cluster from "../support/Cluster.ts"
import { MemoryLog } from "../support/MemoryLog.ts"
import { bytes, Register } from "../support/Register.ts"

const { passing } = Cluster

describe("start", () => {
  const head = (index: number, term: number) =>
    MetaCodec.encodeHead({
      index,
      term,
      configurationIndex: 1,
      configuration: Cluster.configurationOf(1),
      group: undefined
    })

  const logOf = (options: { readonly previousIndex?: number; readonly term?: number; readonly count: number }) => {
    const log = new MemoryLog()
    log.hardState = { term: options.term ?? 3, vote: "" }
    log.previousIndex = options.previousIndex ?? 0
    log.previousTerm = log.previousIndex > 0 ? 2 : 0
    log.entries = Array.from(
      { length: options.count },
      (_, count) => Entry.make(log.previousIndex + 1 + count, 2, EntryKind.Command, bytes("x"))
    )
    return log
  }

  const registerWith = (head: Uint8Array) => {
    const register = new Register()
    register.meta = new VolatileMeta({ head: Option.some(head), records: [] })
    return register
  }

  const registerOf = (index: number, term: number) => {
    return registerWith(head(index, term))
  }

  const failureOf = (exit: Exit.Exit<unknown, unknown>) => String(Exit.isFailure(exit) ? exit.cause : "")

  it.effect("a new cluster begins in a term of its own, the same for all founders", () =>
    Effect.gen(function*() {
      const firstTerm = Effect.fnUntraced(function*(ids: ReadonlyArray<string>) {
        const members = ids.map((id) => ({ id, name: id, peerAddress: "", clientAddress: "" }))
        const founding = Option.some(Configuration.founding(members))
        const log = new MemoryLog()
        const found = Effect.flatMap(Recovery.restore, (restored) => Recovery.found(founding, restored))
        const once = yield* found.pipe(
          Effect.provideService(LogStore, log.service()),
          Effect.provideService(StateMachine, new Register().service())
        )
        assert.deepStrictEqual([once.log.termRuns, once.log.hardState], [[{ index: 1, term: 1 }], log.hardState])
        return once.log.hardState.term
      })
      const [a, b, c] = ["0123456789abcdef", "fedcba9876543210", "00112233445566ff"] as const
      const terms = yield* Effect.all([firstTerm([a]), firstTerm([b]), firstTerm([a, b, c]), firstTerm([a, b, c])])
      assert.strictEqual(new Set(terms).size, 3)
      assert.strictEqual(terms[3], terms[2])
    }))

  it.effect("if the state is ahead of the log because a snapshot was being installed, the log is reset durably to it before anything else", () =>
    Effect.gen(function*() {
      const cluster = yield* Cluster.make([])
      const log = logOf({ count: 4 })
      log.pendingSnapshot = { index: 9, term: 3 }
      const member = yield* cluster.start(1, { log, register: registerOf(9, 3) })
      assert.deepStrictEqual([log.previousIndex, log.previousTerm, log.entries.length], [9, 3, 0])
      assert.deepStrictEqual(log.installing, ["reset", "end"], "the note goes after the reset")
      const status = yield* member.node.status
      assert.deepStrictEqual([status.lastIndex, status.commitIndex, status.appliedIndex], [9, 9, 9])
    }))

  it.effect("a snapshot of a term that was not durable in the log yet brings that term, without a vote", () =>
    Effect.gen(function*() {
      const cluster = yield* Cluster.make([])
      const log = logOf({ count: 4, term: 2 })
      log.hardState = { term: 2, vote: Cluster.idOf(2) }
      log.pendingSnapshot = { index: 9, term: 3 }
      const member = yield* cluster.start(1, { log, register: registerOf(9, 3) })
      assert.deepStrictEqual(log.hardState, { term: 3, vote: "" })
      assert.strictEqual((yield* member.node.status).term, 3)
    }))

  it.effect("a note about a snapshot that was not installed, or whose log was reset, changes nothing", () =>
    Effect.gen(function*() {
      const cluster = yield* Cluster.make([])
      for (const [number, end] of [[1, { index: 20, term: 3 }], [2, { index: 3, term: 2 }]] as const) {
        const log = logOf({ count: 4 })
        log.pendingSnapshot = end
        const member = yield* cluster.start(number, { log, register: registerOf(3, 2) })
        assert.deepStrictEqual([log.installing, log.entries.length], [["end"], 4])
        assert.strictEqual((yield* member.node.status).lastIndex, 4)
      }
    }))

  const damaged = [
    {
      what: "ends before the state",
      register: registerOf(9, 2),
      says: /ends at entry 9 of term 2, but the log ends at entry 4: it was cut off/
    },
    {
      what: "has another entry where the state ends",
      register: registerOf(3, 3),
      says: /the log has a different entry there: it was replaced/
    },
    {
      what: "was reset behind another entry",
      register: registerOf(9, 3),
      previousIndex: 9,
      says: /a different entry there/
    }
  ]
  for (const { previousIndex = 0, register, says, what } of damaged) {
    for (const pending of [undefined, { index: 8, term: 2 }, { index: 9, term: 1 }]) {
      const note = pending === undefined ? "no snapshot was" : `a snapshot up to ${pending.index}/${pending.term} was`
      it.effect(`a log that ${what}, while ${note} being installed, is damaged: the member does not start, and nothing changes`, () =>
        Effect.gen(function*() {
          const cluster = yield* Cluster.make([])
          const log = logOf({ count: 4, previousIndex })
          log.pendingSnapshot = pending
          const exit = yield* Effect.exit(cluster.start(1, { log, register }))
          assert.match(failureOf(exit), says)
          assert.match(failureOf(exit), /no snapshot was being installed.*Rebuild the member/)
          assert.deepStrictEqual([log.writes, log.pendingSnapshot, log.entries.length], [0, pending, 4])
        }))
    }
  }

  it.effect("a log store without notes cannot tell a shortened log from an interrupted snapshot, so the member does not start", () =>
    Effect.gen(function*() {
      const cluster = yield* Cluster.make([])
      const log = logOf({ count: 4 })
      log.notesSnapshots = false
      const exit = yield* Effect.exit(cluster.start(1, { log, register: registerOf(9, 2) }))
      assert.match(failureOf(exit), /the log ends at entry 4: it was cut off/)
    }))

  it.effect("a state with a term that the log does not know means that the log was lost: the member does not start, and says what to do", () =>
    Effect.gen(function*() {
      const cluster = yield* Cluster.make([])
      const exit = yield* Effect.exit(cluster.start(1, { log: new MemoryLog(), register: registerOf(9, 3) }))
      assert.isTrue(Exit.isFailure(exit))
      assert.match(
        String(Exit.isFailure(exit) ? exit.cause : ""),
        /the log was lost or replaced.*Rebuild the member/
      )
    }))

  it.effect("a log that begins after the end of the state means that the state was lost: the member does not start, and says what to do", () =>
    Effect.gen(function*() {
      const cluster = yield* Cluster.make([])
      const log = logOf({ previousIndex: 10, count: 3 })
      const exit = yield* Effect.exit(cluster.start(1, { log, register: registerOf(5, 2) }))
      assert.match(
        String(Exit.isFailure(exit) ? exit.cause : ""),
        /the state was lost or replaced.*Rebuild the member/
      )
    }))

  it.effect("a head that a newer version wrote is refused, and the message names the version", () =>
    Effect.gen(function*() {
      const cluster = yield* Cluster.make([])
      const newer = head(5, 2)
      newer[0] = 9
      const register = registerWith(newer)
      const exit = yield* Effect.exit(cluster.start(1, { log: logOf({ count: 5 }), register }))
      assert.match(String(Exit.isFailure(exit) ? exit.cause : ""), /version 9/)
    }))

  it.effect("after a restart a member applies nothing before a leader commits it", () =>
    Effect.gen(function*() {
      const cluster = yield* Cluster.make([1, 2, 3])
      const leader = yield* cluster.elected
      yield* passing(cluster.propose(leader, "a"))
      yield* TestClock.adjust(500)
      const members = [...cluster.running.values()]
      for (const member of members) yield* member.stop
      const alone = yield* cluster.start(1, { log: members[0]!.log, register: new Register() })
      yield* TestClock.adjust(3000)
      assert.deepStrictEqual(alone.register.commands, [])
      yield* cluster.start(2, members[1]!)
      yield* cluster.elected
      yield* TestClock.adjust(500)
      assert.deepStrictEqual(alone.register.commands, ["a"])
    }))

  it.effect("a founder whose crash left the term of its first write, but not the entry, still founds the cluster", () =>
    Effect.gen(function*() {
      const cluster = yield* Cluster.make([1])
      yield* cluster.running.get(1)!.stop
      const log = new MemoryLog()
      log.hardState = { term: 1, vote: "" }
      const member = yield* cluster.start(1, { log, register: new Register() })
      yield* cluster.elected
      assert.strictEqual(yield* passing(cluster.propose(member, "a")), "1")
    }))

  it.effect("an id that cannot be stored unchanged is refused, for a member and for a founder", () =>
    Effect.gen(function*() {
      const cluster = yield* Cluster.make([])
      for (const id of ["node-1", "00000000000000AB", "0000000000000000"]) {
        const founding = { ...Cluster.configurationOf(1), members: [{ ...Cluster.memberOf(1), id }] }
        for (const settings of [{ id }, { id: Cluster.idOf(1), configuration: Option.some(founding) }]) {
          const refused = yield* Effect.flip(cluster.start(1, undefined, { witness: false, ...settings }))
          assert.include(refused.message, `${id} is no member id`)
        }
      }
    }))

  it.effect("a member without a founding configuration waits for a leader, and starts no election", () =>
    Effect.gen(function*() {
      const cluster = yield* Cluster.make([])
      const member = yield* cluster.start(1)
      yield* TestClock.adjust(10_000)
      const status = yield* member.node.status
      assert.deepStrictEqual([status.role, status.term, status.removed], ["Learner", 0, false])
    }))
})
