import { StateMachine } from "@dkv/raft"
import { Command, KvReader, KvStateMachine, Limits, type Kv } from "@dkv/kv"
import { MemoryStorage, Storage } from "@dkv/storage"
import { RocksDbStorage } from "@dkv/storage/rocksdb"
import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Layer, Option, Random, type Scope } from "effect"
import * as Fs from "node:fs"
import * as Os from "node:os"
import * as Path from "node:path"
import * as RocksDbCrash from "@dkv/contracts/RocksDbCrash"
import * as StateMachineContract from "@dkv/contracts/StateMachineContract"

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text)

const hex = (array: Uint8Array): string => Buffer.from(array).toString("hex")

/**
 * Returns a result whose bytes can be compared. A value may be a `Buffer`, or a part of a command that is not stored
 * yet.
 */
const readable = (result: Kv.RangeResult) =>
  result._tag === "Range"
    ? { ...result, kvs: result.kvs.map((kv) => ({ ...kv, key: hex(kv.key), value: hex(kv.value) })) }
    : result

/** Every kind of operation on few keys, with short values, long ones, and values that are too long for a row. */
const operation = (n: number): Kv.WriteOp => {
  const key = bytes(`key ${n % 7}`)
  const value = bytes(`${n} `.repeat(n % 5 === 0 ? 400 : n % 3))
  if (n % 11 === 0) return { _tag: "Delete", key: bytes("key 2"), end: bytes("key 5") }
  if (n % 6 === 0) return { _tag: "CompareAndSwap", key, value, expected: n - 6 }
  if (n % 13 === 0) return { _tag: "CompareAndDelete", key, expected: 3 }
  return { _tag: "Put", key, value }
}

const open = (storage: Effect.Effect<Storage.Storage["Service"], unknown, Scope.Scope>, cacheBytesMax?: number) =>
  Effect.gen(function*() {
    const service = yield* Effect.orDie(storage)
    const layer = KvStateMachine.layer(cacheBytesMax === undefined ? {} : { cacheBytesMax }).pipe(
      Layer.provide(Layer.succeed(Storage.Storage, service))
    )
    return yield* Layer.build(layer)
  })

const openMachine = (
  storage: Effect.Effect<Storage.Storage["Service"], unknown, Scope.Scope>,
  cacheBytesMax?: number
) => Effect.map(open(storage, cacheBytesMax), (context) => Context.get(context, StateMachine.StateMachine))

const common = {
  command: (n: number) => Command.encode(operation(n)),
  nonsense: [new Uint8Array(0), Uint8Array.of(255), Uint8Array.of(1, 0, 0), bytes("\u0002\0\0\0\0")]
}

for (const cacheBytesMax of [Limits.cacheBytesMax, 1000]) {
  describe(`KvStateMachine over MemoryStorage, with a cache of ${cacheBytesMax} bytes`, () => {
    for (const { name, run } of StateMachineContract.cases) {
      it.effect(name, () => {
        let medium = MemoryStorage.makeMedium({ crashes: true })
        return run({
          ...common,
          open: openMachine(Effect.suspend(() => MemoryStorage.makeOf(medium)), cacheBytesMax),
          openOther: openMachine(Effect.suspend(() => MemoryStorage.makeOf(MemoryStorage.makeMedium()))),
          crash: Effect.gen(function*() {
            const survivor = MemoryStorage.copy(medium)
            yield* MemoryStorage.crash(survivor)
            medium = survivor
          })
        }).pipe(Random.withSeed(name))
      })
    }
  })
}

const temporaryDirectory = Effect.acquireRelease(
  Effect.sync(() => Fs.mkdtempSync(Path.join(Os.tmpdir(), "dkv-kv-"))),
  (directory) => Effect.sync(() => Fs.rmSync(directory, { recursive: true, force: true }))
)

const rocksDb = (directory: string) =>
  Effect.map(Layer.build(RocksDbStorage.layer({ directory })), (context) => Context.get(context, Storage.Storage))

describe("KvStateMachine over RocksDB", () => {
  for (const { name, run } of StateMachineContract.cases) {
    it.live(name, () =>
      Effect.gen(function*() {
        const base = yield* temporaryDirectory
        let number = 0
        const directory = () => Path.join(base, `store-${number}`)
        let others = 0
        yield* run({
          ...common,
          open: openMachine(Effect.suspend(() => rocksDb(directory()))),
          openOther: openMachine(Effect.suspend(() => rocksDb(Path.join(base, `other-${others++}`)))),
          crash: Effect.suspend(() => {
            const from = directory()
            number++
            return RocksDbCrash.crash(from, directory())
          })
        })
      }).pipe(Random.withSeed(name)))
  }

  it.live("stores the same rows as over memory, and reads the same", () =>
    Effect.gen(function*() {
      const base = yield* temporaryDirectory
      const memory = yield* MemoryStorage.makeOf(MemoryStorage.makeMedium())
      const rocks = yield* rocksDb(Path.join(base, "db"))
      const contexts = [yield* open(Effect.succeed(memory)), yield* open(Effect.succeed(rocks), 1000)]
      const everything = { from: new Uint8Array(0), to: Uint8Array.of(255), limit: 100_000 }
      const ops = [
        { key: bytes("key"), end: bytes("kez"), limit: 0, reverse: false },
        { key: bytes("key 3"), end: bytes("\0"), limit: 2, reverse: true },
        { key: bytes("key 1"), end: new Uint8Array(0), limit: 0, reverse: false }
      ]
      for (let first = 1; first < 300; first += 17) {
        const answers: Array<unknown> = []
        for (const context of contexts) {
          const machine = Context.get(context, StateMachine.StateMachine)
          const entries = Array.from({ length: 17 }, (_, i) => ({
            index: first + i,
            term: 1,
            kind: 1 as const,
            bytes: 0,
            data: common.command(first + i)
          }))
          const results = yield* machine.apply(entries, { head: bytes(String(first)), changes: () => [] })
          const reads = yield* Context.get(context, KvReader).read(ops)
          answers.push([results.map(hex), reads.map(readable)])
        }
        assert.deepStrictEqual(answers[1], answers[0])
      }
      for (const context of contexts) yield* Context.get(context, StateMachine.StateMachine).flush
      const rows = (storage: Storage.Storage["Service"]) =>
        Effect.map(
          storage.scan(everything),
          (found) => found.map(({ key, value }) => [Buffer.from(key), Buffer.from(value)])
        )
      assert.deepStrictEqual(yield* rows(rocks), yield* rows(memory))
    }))

  it.live("sends a damaged state without the old value that is damaged, and with all others", () =>
    Effect.gen(function*() {
      const base = yield* temporaryDirectory
      const last = 6
      const valueOf = (n: number) => String(n).repeat(6000)
      const using = <A, E>(name: string, use: (machine: StateMachine.StateMachine["Service"]) => Effect.Effect<A, E>) =>
        Effect.scoped(Effect.flatMap(openMachine(rocksDb(Path.join(base, name))), use))
      yield* using("whole", (machine) =>
        Effect.forEach(Array.from({ length: last }, (_, i) => i + 1), (n) => {
          const data = Command.encode({ _tag: "Put", key: bytes("key"), value: bytes(valueOf(n)) })
          const entry = { index: n, term: 1, kind: 1, bytes: data.length, data } as const
          return machine.apply([entry], { head: bytes("head"), changes: () => [] })
        }))
      for (let damaged = 1; damaged <= last; damaged++) {
        Fs.cpSync(Path.join(base, "whole"), Path.join(base, String(damaged)), { recursive: true })
        const directory = Path.join(base, String(damaged), "000001")
        for (const name of Fs.readdirSync(directory).filter((name) => name.endsWith(".blob"))) {
          const content = Fs.readFileSync(Path.join(directory, name))
          content[content.indexOf(valueOf(damaged)) + 3000]! ^= 1
          Fs.writeFileSync(Path.join(directory, name), content)
        }
        const sent = yield* using(String(damaged), (machine) =>
          Effect.scoped(Effect.gen(function*() {
            const { read } = yield* machine.salvage!
            let text = ""
            for (let cursor = Option.some<Uint8Array>(new Uint8Array(0)); Option.isSome(cursor);) {
              const { data, next } = yield* read(cursor.value)
              text += Buffer.from(data).toString("latin1")
              cursor = next
            }
            return Array.from({ length: last }, (_, i) => i + 1).filter((n) => text.includes(valueOf(n)))
          })).pipe(Effect.catch(({ message }) => Effect.succeed(message))))
        if (damaged === last) assert.include(sent, "the value of key \"key\" is damaged")
        else assert.deepStrictEqual(sent, [1, 2, 3, 4, 5, 6].filter((n) => n !== damaged))
      }
    }))
})
