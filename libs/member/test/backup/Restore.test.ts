/** A new cluster from the backup of another one, with complete members and with crashes. */
import { BackupFile } from "@dkv/protocol"
import { assert, describe, it } from "@effect/vitest"
import * as NodeFileSystem from "@effect/platform-node/NodeFileSystem"
import { Effect, Exit, Logger, Option, Stream } from "effect"
import { createHash } from "node:crypto"
import * as Fs from "node:fs"
import * as Os from "node:os"
import * as Path from "node:path"
import { TestClock } from "effect/testing"
import * as MemberOptions from "../../src/config/MemberOptions.ts"
import * as MemberRecordFile from "../../src/node/MemberRecordFile.ts"
import * as NodeRestore from "../../src/node/NodeRestore.ts"
import * as NodeTakeOver from "../../src/node/NodeTakeOver.ts"
import * as Restore from "../../src/backup/Restore.ts"
import { type FaultyDisk, makeDisk, makeFaultyDisk } from "@dkv/fixtures/Disks"
import { isUp, listOf, makeWorld, type Running, services, stop } from "@dkv/fixtures/Members"
import { passing, until } from "@dkv/fixtures/VirtualTime"

const names = ["dkv-0", "dkv-1", "dkv-2"]
const bytes = (text: string) => new TextEncoder().encode(text)
const all = { key: bytes("\0"), end: bytes("\0"), limit: 0, reverse: false }

const temporaryFile = Effect.map(
  Effect.acquireRelease(
    Effect.sync(() => Fs.mkdtempSync(Path.join(Os.tmpdir(), "dkv-restore-"))),
    (path) => Effect.sync(() => Fs.rmSync(path, { recursive: true, force: true }))
  ),
  (directory) => `${directory}/backup`
)

/** The backup of a cluster with one short and one long value. */
const savedWith = Effect.fnUntraced(function*(byte: number) {
  const path = yield* temporaryFile
  const { start } = yield* makeWorld
  const member = yield* start("old", listOf(["old"]))
  yield* until(isUp(member))
  const { client, kv } = yield* services(member)
  const value = new Uint8Array(5000).fill(byte)
  yield* passing(kv.write([
    { _tag: "Put", key: bytes("a"), value: bytes("1") },
    { _tag: "Put", key: bytes("a"), value: bytes("2") },
    { _tag: "Put", key: bytes("long"), value }
  ], { timeoutMillis: 5000 }))
  const chunks = yield* passing(Stream.runCollect(client.backup))
  Fs.writeFileSync(path, Buffer.concat(chunks))
  return path
})

const saved = savedWith(7)

const read = <E, R>(path: string, onPart: (part: Uint8Array) => Effect.Effect<void, E, R>) =>
  Effect.scoped(BackupFile.read(path, createHash("sha256"), onPart)).pipe(Effect.provide(NodeFileSystem.layer))

const restore = Effect.fnUntraced(function*(path: string, disk: FaultyDisk, name = names[0]!, listed = names) {
  const options = yield* Effect.fromResult(MemberOptions.fill({ name, initialCluster: listOf(listed) }))
  return yield* Restore.run(
    { log: disk.parts.log!, state: disk.parts.state! },
    options,
    (onPart) => read(path, onPart)
  )
    .pipe(Effect.provide(disk.parts.record!))
})

describe("a restored founder that lists only itself", () => {
  const setUp = Effect.gen(function*() {
    const disk = yield* makeFaultyDisk
    yield* restore(yield* saved, disk, "a", ["a"])
    const { network, start } = yield* makeWorld
    const founder = yield* start("a", listOf(["a"]))
    yield* until(isUp(founder))
    for (const name of ["b", "c"]) yield* until(isUp(yield* start(name, listOf(["a", name]), { join: ["a:2380"] })))
    yield* Effect.andThen(passing(Effect.sleep("10 seconds")), stop(founder))
    return { network, startRestored: start("a", listOf(["a"]), { disk }) }
  })

  it.effect("does not serve while its former cluster dials it", () =>
    Effect.gen(function*() {
      const restored = yield* (yield* setUp).startRestored
      yield* passing(Effect.sleep("30 seconds"))
      assert.isFalse(yield* isUp(restored))
    }))

  it.effect("stops if that cluster dials it later", () =>
    Effect.gen(function*() {
      const { network, startRestored } = yield* setUp
      yield* network.partition(["a:2380"], ["b:2380", "c:2380"])
      const restored = yield* startRestored
      yield* until(isUp(restored))
      yield* network.heal
      const error = yield* passing(Effect.flip((yield* services(restored)).dkv.stopped))
      assert.include(error.message, "has begun another cluster")
    }))
})

it.effect("a restored member does not serve while a majority of its list may run out of its reach", () =>
  Effect.gen(function*() {
    const disk = yield* makeFaultyDisk
    yield* restore(yield* saved, disk)
    const { network, start } = yield* makeWorld
    const old = yield* Effect.forEach(names, (name) => start(name, listOf(names)))
    for (const member of old) yield* until(isUp(member))
    yield* Effect.andThen(passing(Effect.sleep("10 seconds")), stop(old[0]!))
    yield* network.partition(["dkv-0:2380"], ["dkv-1:2380", "dkv-2:2380"])
    const restored = yield* start(names[0]!, listOf(names), { disk })
    yield* passing(Effect.sleep("30 seconds"))
    assert.isFalse(yield* isUp(restored))

    yield* Effect.andThen(stop(old[1]!), network.heal)
    yield* network.partition(["dkv-0:2380"], ["dkv-2:2380"])
    yield* until(isUp(restored))
  }))

it.effect("a restored member serves beside one old member, and stops beside an old majority", () =>
  Effect.gen(function*() {
    const disk = yield* makeFaultyDisk
    yield* restore(yield* saved, disk)
    const { start } = yield* makeWorld
    const old = names.map((name) => ({ name, disk: makeDisk() }))
    const startOld = ({ disk, name }: typeof old[number]) => start(name, listOf(names), { disk })
    const members = yield* Effect.forEach(old, startOld)
    for (const member of members) yield* until(isUp(member))
    yield* Effect.andThen(passing(Effect.sleep("10 seconds")), Effect.forEach(members, stop))

    const restored = yield* start(names[0]!, listOf(names), { disk })
    yield* until(isUp(restored))
    const { client, dkv } = yield* services(restored)
    yield* startOld(old[1]!)
    assert.isTrue(Option.isNone(yield* passing(Effect.timeoutOption(Effect.flip(dkv.stopped), "30 seconds"))))
    yield* passing(client.put("a", "3"))
    yield* startOld(old[2]!)
    assert.include((yield* passing(Effect.flip(dkv.stopped))).message, "has begun another cluster")
  }))

describe("a backup", () => {
  it.effect("becomes a cluster of all listed members, with its own id and later revisions", () =>
    Effect.gen(function*() {
      const disk = yield* makeFaultyDisk
      const clusterId = yield* restore(yield* saved, disk)
      const { start } = yield* makeWorld
      const first = yield* start(names[0]!, listOf(names), { disk })
      const others = [yield* start(names[1]!, listOf(names)), yield* start(names[2]!, listOf(names))]
      for (const member of [first, ...others]) yield* until(isUp(member))
      const { dkv, kv } = yield* services(others[1]!)
      assert.strictEqual(dkv.clusterId, clusterId)
      yield* until(Effect.map(dkv.status, ({ configuration }) => configuration.voters.length === 3))
      const [found] = yield* passing(kv.read([all], { consistency: "linearizable", timeoutMillis: 5000 }))
      assert.deepStrictEqual(
        found?._tag === "Range"
          ? found.kvs.map(({ key, modRevision, value }) => [new TextDecoder().decode(key), value.length, modRevision])
          : [],
        [["a", 1, 3], ["long", 5000, 4]]
      )
      const [put] = yield* passing(
        kv.write([{ _tag: "Put", key: bytes("a"), value: bytes("3") }], { timeoutMillis: 5000 })
      )
      const revision = put?._tag === "Put" ? put.revision : 0
      assert.isAtLeast(revision, 1_000_000_005)
      assert.isBelow(revision, 2_000_000_005)
      const old = { ...all, details: { revision: 4 } }
      const [refused] = yield* passing(kv.read([old], { consistency: "linearizable", timeoutMillis: 5000 }))
      assert.deepInclude(refused, { _tag: "Invalid", reason: "Compacted" })
    }))

  it.effect("that is restored later always begins above every earlier restore, also of a newer backup", () =>
    Effect.gen(function*() {
      const now = Date.UTC(2027, 0, 1)
      yield* TestClock.setTime(now)
      const [oldest, newer] = [yield* saved, yield* temporaryFile]
      const revisions: Array<number> = []
      for (const path of [oldest, oldest, newer, oldest, newer, oldest]) {
        const disk = yield* makeFaultyDisk
        yield* restore(path, disk)
        const member = yield* (yield* makeWorld).start(names[0]!, listOf(names), { disk })
        yield* until(isUp(member))
        const { client } = yield* services(member)
        revisions.push((yield* passing(client.put("a", "3"))).revision)
        Fs.writeFileSync(newer, Buffer.concat(yield* passing(Stream.runCollect(client.backup))))
        yield* stop(member)
      }
      assert.deepStrictEqual(revisions, [...new Set(revisions)].sort((one, other) => one - other))
      // The skips do not add up.
      assert.closeTo(revisions.at(-1)!, 1000 * now, 1e9)
    }))

  it.effect("leaves no member after a crash at any step, or a whole one", () =>
    Effect.gen(function*() {
      const path = yield* saved
      const outcomes = new Set<boolean>()
      for (let step = 1; !outcomes.has(true); step++) {
        const disk = yield* makeFaultyDisk
        disk.memory.crashAt(step)
        const outcome = yield* Effect.exit(restore(path, disk))
        disk.memory.crash()
        yield* disk.memory.restart
        const files = yield* Effect.orElseSucceed(disk.disk.list("/data"), (): ReadonlyArray<string> => [])
        const isThere = files.includes("member.json")
        if (Exit.isSuccess(outcome)) assert.isTrue(isThere)
        if (isThere) assert.isTrue(Option.getOrThrow(disk.record()).hasLog)
        outcomes.add(Exit.isSuccess(outcome))
      }
    }), 120_000)

  it.effect("is refused if any byte of it is wrong, or missing, or too many", () =>
    Effect.gen(function*() {
      const path = yield* saved
      const whole = Fs.readFileSync(path)
      assert.strictEqual((yield* read(path, () => Effect.void)).revision, 4)
      const refusal = Effect.fnUntraced(function*(content: Uint8Array) {
        Fs.writeFileSync(path, content)
        const error = yield* Effect.flip(read(path, () => Effect.void))
        assert.match(error.message, /^this (backup is damaged|file is not a backup|backup has format)/)
      })
      for (let at = 0; at < whole.length; at += at < 300 ? 1 : 97) {
        const damaged = Buffer.from(whole)
        damaged[at]! ^= 1
        // Three bytes of the head are not used yet.
        if (at < 5 || at > 7) yield* refusal(damaged)
        yield* refusal(whole.subarray(0, at))
      }
      yield* refusal(Buffer.concat([whole, Buffer.of(0)]))
    }), 120_000)

  it.effect("is not restored over the data of another member", () =>
    Effect.gen(function*() {
      const path = yield* saved
      const disk = yield* makeFaultyDisk
      yield* restore(path, disk)
      assert.match((yield* Effect.flip(restore(path, disk))).message, /there is the data of member dkv-0 already/)
    }))

  it.live("leaves no mark of an interrupted restore in a directory, whether it was restored there or refused", () =>
    Effect.gen(function*() {
      const path = yield* Effect.provide(saved, TestClock.layer())
      const dataDirectory = `${Path.dirname(path)}/data`
      const restored = Effect.provide(NodeRestore.run(path, { name: "dkv-0", dataDirectory }), NodeFileSystem.layer)
      yield* restored
      assert.match((yield* Effect.flip(restored)).message, /there is the data of member dkv-0 already/)
      assert.notInclude(Fs.readdirSync(dataDirectory), MemberRecordFile.restoringName)
    }))

  it.live("of a new store is not restored in place of the backups of a lost one", () =>
    Effect.gen(function*() {
      const path = yield* Effect.provide(saved, TestClock.layer())
      const directory = Path.dirname(path)
      const newest = `${directory}/dkv-0-000001-2030-01-02T000000Z-bb-abc.dkv`
      for (const copy of [newest, `${directory}/dkv-0-000007-2030-01-01T000000Z-aa-abc.dkv`]) Fs.cpSync(path, copy)
      const restored = NodeRestore.run(newest, { name: "dkv-0", dataDirectory: `${directory}/data` })
      assert.match(
        (yield* Effect.flip(Effect.provide(restored, NodeFileSystem.layer))).message,
        /began empty.*-000007-/
      )
      assert.isFalse(Fs.existsSync(`${directory}/data`))
    }))

  it.live("is restored into a data directory that holds only backups", () =>
    Effect.gen(function*() {
      const path = yield* Effect.provide(saved, TestClock.layer())
      const dataDirectory = `${Path.dirname(path)}/data`
      const copy = `${dataDirectory}/backups/copy.dkv`
      Fs.cpSync(path, copy)
      yield* Effect.provide(NodeRestore.run(copy, { name: "dkv-0", dataDirectory }), NodeFileSystem.layer)
      assert.isTrue(Fs.existsSync(copy))
    }))

  it.live("that root restores, inspects or recovers belongs to the owner of the data directory", (test) =>
    Effect.gen(function*() {
      const path = yield* Effect.provide(saved, TestClock.layer())
      const dataDirectory = `${Path.dirname(path)}/data`
      Fs.mkdirSync(`${dataDirectory}/backups`, { recursive: true })
      const canChown = yield* Effect.isSuccess(Effect.try(() => Fs.chownSync(dataDirectory, 65_532, 65_532)))
      if (!canChown) test.skip("only root can give files to another user")
      const filesOfRoot = (): Array<string> =>
        Fs.readdirSync(dataDirectory, { recursive: true, encoding: "utf8" })
          .filter((name) => Fs.lstatSync(`${dataDirectory}/${name}`).uid === 0)

      yield* Effect.provide(NodeRestore.run(path, { name: "dkv-0", dataDirectory }), NodeFileSystem.layer)
      assert.deepStrictEqual(filesOfRoot(), ["backups"])
      yield* Effect.scoped(NodeTakeOver.open(dataDirectory))
      assert.deepStrictEqual(filesOfRoot(), ["backups"])
      Fs.symlinkSync(path, `${dataDirectory}/damaged`)
      yield* Effect.scoped(Effect.flatMap(NodeTakeOver.open(dataDirectory), ({ takeOver }) => takeOver))
      assert.deepStrictEqual(filesOfRoot(), ["backups"])
      assert.strictEqual(Fs.statSync(path).uid, 0, "the target of a link keeps its owner")
    }))

  it.effect("that cannot be read is refused with the reason of the system", () =>
    Effect.gen(function*() {
      const path = yield* temporaryFile
      const restored = NodeRestore.run(path, { name: "dkv-0", dataDirectory: `${path}.data` })
      const { message } = yield* Effect.flip(Effect.provide(restored, NodeFileSystem.layer))
      assert.match(message, /^ENOENT: no such file or directory/)
    }))
})

describe("members that were each restored", () => {
  const restored = (paths: ReadonlyArray<string>) =>
    Effect.forEach(
      paths,
      (path, at) => Effect.tap(makeFaultyDisk, (disk) => restore(path, disk, names[at]))
    )

  /** As an operator writes the list who takes the first member for lost. */
  const secondFirst = [names[1]!, names[0]!, names[2]!]

  const areOneCluster = Effect.fnUntraced(function*(members: ReadonlyArray<Running>, value: string) {
    for (const member of members) {
      yield* until(isUp(member))
      const { client, dkv } = yield* services(member)
      yield* until(Effect.map(dkv.status, ({ configuration }) => configuration.voters.length === members.length))
      assert.deepStrictEqual(yield* passing(client.getString("a")), Option.some(value))
    }
    yield* Effect.forEach(members, stop)
  })

  it.effect.each([0, 100, 1900, 2500])("are one cluster if they start %i ms apart", (millis) =>
    Effect.gen(function*() {
      const path = yield* saved
      for (const order of [[0, 1, 2], [2, 1, 0]]) {
        const disks = yield* restored([path, path, path])
        const { start } = yield* makeWorld
        const members = yield* Effect.forEach(
          order,
          (at) => Effect.tap(start(names[at]!, listOf(names), { disk: disks[at]! }), passing(Effect.sleep(millis)))
        )
        yield* areOneCluster(members, "2")
      }
    }))

  it.effect("keep the writes of the one that started first, also after a crash while another drops its copy", () =>
    Effect.gen(function*() {
      const path = yield* saved
      const [late, early] = yield* restored([path, path])
      const { start } = yield* makeWorld
      const first = yield* start(names[1]!, listOf(secondFirst), { disk: early! })
      yield* until(isUp(first))
      yield* passing((yield* services(first)).client.put("a", "3"))
      const setAside = (owner: string) => Effect.andThen(late!.parts.setAside!(owner), Effect.die("crash"))
      const crashed = yield* start(names[0]!, listOf(names), {
        disk: { ...late!, parts: { ...late!.parts, setAside } }
      })
      yield* until(isUp(crashed))
      yield* stop(crashed)
      yield* areOneCluster([first, yield* start(names[0]!, listOf(names), { disk: late! })], "3")
    }))

  it.effect("from different backups say so, and serve only when the wrong one is gone", () => {
    const errors: Array<string> = []
    const logger = Logger.make(({ logLevel, message }) => void (logLevel === "Error" && errors.push(String(message))))
    return Effect.gen(function*() {
      const disks = yield* restored([yield* saved, yield* savedWith(8)])
      const { start } = yield* makeWorld
      const [one, other] = yield* Effect.forEach(disks, (disk, at) => start(names[at]!, listOf(names), { disk }))
      const empty = yield* start(names[2]!, listOf(names))
      yield* passing(Effect.sleep("10 seconds"))
      assert.deepStrictEqual(yield* Effect.forEach([one!, other!, empty], isUp), [false, false, false])
      assert.lengthOf(errors.filter((line) => line.includes("restored from different backups (revision 4")), 2)
      yield* stop(one!)
      yield* passing(Effect.sleep("10 seconds"))
      assert.isFalse(yield* isUp(other!))
      yield* areOneCluster([other!, empty, yield* start(names[0]!, listOf(names))], "2")
    }).pipe(Effect.provide(Logger.layer([logger])))
  })

  it.effect("never both serve while they cannot reach each other", () =>
    Effect.gen(function*() {
      const path = yield* saved
      const disks = yield* restored([path, path])
      const { network, start } = yield* makeWorld
      yield* network.partition(["dkv-0:2380"], ["dkv-1:2380"])
      const members = yield* Effect.forEach(disks, (disk, at) => start(names[at]!, listOf(names), { disk }))
      yield* passing(Effect.sleep("10 seconds"))
      assert.deepStrictEqual(yield* Effect.forEach(members, isUp), [true, false])
      yield* network.heal
      yield* areOneCluster(members, "2")
    }))

  it.effect("and have run apart leave one that serves when they meet", () =>
    Effect.gen(function*() {
      const path = yield* saved
      const disks = yield* restored([path, path])
      const { network, start } = yield* makeWorld
      yield* network.partition(["dkv-0:2380"], ["dkv-1:2380"])
      const members = yield* Effect.forEach(
        disks,
        (disk, at) => start(names[at]!, listOf(at === 0 ? names : secondFirst), { disk })
      )
      const [one, other] = yield* passing(Effect.forEach(members, services))
      yield* network.heal
      assert.include((yield* passing(Effect.flip(other!.dkv.stopped))).message, "have run as separate clusters")
      yield* stop(members[1]!)
      const again = yield* start(names[1]!, listOf(names), { disk: disks[1]! })
      yield* passing(Effect.sleep("10 seconds"))
      assert.isFalse(yield* isUp(again))
      yield* passing(one!.client.put("a", "3"))
    }))

  it.effect("do not join the cluster that they replace, although it came from the same backup", () =>
    Effect.gen(function*() {
      const path = yield* saved
      const { start } = yield* makeWorld
      const disks = yield* restored([path, path, path])
      const members = yield* Effect.forEach(disks, (disk, at) => start(names[at]!, listOf(names), { disk }))
      const [, , last] = yield* passing(Effect.forEach(members, services))
      yield* passing(last!.client.put("a", "3"))
      yield* stop(members[2]!)
      const repeated = yield* Effect.tap(makeFaultyDisk, (disk) => restore(path, disk, names[2]))
      const waiting = yield* start(names[2]!, listOf(names), { disk: repeated })
      yield* passing(Effect.sleep("10 seconds"))
      assert.isFalse(yield* isUp(waiting), "a script that runs twice makes no second cluster")
      yield* Effect.forEach(members.slice(0, 2), stop)
      const empty = yield* Effect.forEach(names.slice(0, 2), (name) => start(name, listOf(names)))
      yield* areOneCluster([waiting, ...empty], "2")
    }))
})
