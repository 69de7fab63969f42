/** Real processes: what an operator reads in the logs while members fail, change and are recovered. */
import * as ProcessCluster from "@dkv/fixtures/ProcessCluster"
import * as Driver from "@dkv/fixtures/ProcessDriver"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Option, Stream } from "effect"
import { execFile } from "node:child_process"
import * as Fs from "node:fs"
import { promisify } from "node:util"

type Cluster = ProcessCluster.ProcessCluster
type Seat = ProcessCluster.Seat

/** With a short log, a new member needs a snapshot. */
const args = ["--log-format=json", "--log-max-bytes=64KiB", "--log-retain-entries=10"]

const linesOf = ({ logFile, name }: Seat): ReadonlyArray<string> =>
  (Fs.existsSync(logFile) ? Fs.readFileSync(logFile, "utf8") : "").split("\n").slice(0, -1).map((line) => {
    const { level, message } = JSON.parse(line)
    return `${name} ${level} ${message}`
  })

/** Reads the logs from now on. */
const follow = ({ seats }: Cluster) => {
  const read = new Map(seats.map((seat) => [seat, linesOf(seat).length]))
  const since = (seat: Seat) => linesOf(seat).slice(read.get(seat))
  return {
    trouble: () => seats.flatMap(since).filter((line) => !/^\S+ info /.test(line)),
    /** Waits until each running member has logged such a line. */
    everywhere: (pattern: RegExp) =>
      Effect.forEach(seats.filter(({ running }) => Option.isSome(running)), (seat) =>
        Driver.eventually(
          `${seat.name} logs ${pattern}`,
          Effect.sync(() => Option.fromUndefinedOr(since(seat).find((line) => pattern.test(line))))
        ))
  }
}

/** The lines with an id that is not that of a cluster, and does not stand beside a name. */
const bareIds = ({ seats }: Cluster): ReadonlyArray<string> =>
  seats.flatMap(linesOf).filter((line) =>
    /[0-9a-f]{16}/.test(line.replaceAll(/cluster \w+|dkv-\d \(member \w+\)/g, ""))
  )

const started = Effect.gen(function*() {
  const cluster = yield* ProcessCluster.make({ members: 3, args })
  for (const seat of cluster.seats) yield* cluster.start(seat)
  yield* Driver.leaderOf(cluster)
  const client = yield* Driver.clientOf(cluster.seats)
  for (let key = 0; key < 100; key++) yield* client.put(`${key}`, new Uint8Array(4096))
  return { client, cluster }
})

/** Runs a command of `dkv` that must write nothing to its error output, and returns its output. */
const offline = (...words: ReadonlyArray<string>): Effect.Effect<string> =>
  Effect.promise(async () => {
    const { stderr, stdout } = await promisify(execFile)(process.execPath, [ProcessCluster.program, ...words])
    assert.strictEqual(stderr, "")
    return stdout
  })

const add = (client: Driver.Service, { clientAddress, name, peerAddress }: Seat) =>
  Driver.eventually(`${name} is added`, Effect.asSome(client.joinMember({ name, peerAddress, clientAddress })))

describe("the logs name each member by its name", () => {
  it.live("and warn of a killed leader, but not of its return without a disk", () =>
    Effect.gen(function*() {
      const { cluster } = yield* started
      const leader = yield* Driver.leaderOf(cluster)
      const loss = follow(cluster)
      yield* cluster.stop(leader, "SIGKILL")
      yield* loss.everywhere(new RegExp(`warn No raft connection to ${leader.name} for 10 s`))
      yield* loss.everywhere(/info dkv-\d leads in term/)

      const logs = follow(cluster)
      yield* cluster.robData(leader)
      yield* cluster.start(leader)
      yield* logs.everywhere(new RegExp(`the replacement of ${leader.name} \\(member \\w+\\) is complete`))
      assert.deepStrictEqual(logs.trouble(), [])
      assert.deepStrictEqual(bareIds(cluster), [])
    }), 180_000)

  it.live(
    "and have no warning when a new member replaces the leader, and the next one stops",
    () =>
      Effect.gen(function*() {
        const { client, cluster } = yield* started
        const logs = follow(cluster)
        const spare = yield* cluster.addSeat
        yield* cluster.start(spare)
        yield* add(client, spare)
        yield* logs.everywhere(
          /dkv-3 has caught up, and its join is complete: the voters are dkv-0, dkv-1, dkv-2, dkv-3/
        )

        const leader = yield* Driver.leaderOf(cluster)
        yield* client.leaveMember(leader.name)
        assert.strictEqual((yield* Option.getOrThrow(leader.running).ended).code, 3)
        leader.running = Option.none()
        yield* logs.everywhere(new RegExp(`the removal of ${leader.name} is complete`))

        const next = yield* Driver.leaderOf(cluster)
        yield* cluster.stop(next, "SIGTERM")
        assert.match(linesOf(next).join("\n"), /leadership handed over to dkv-\d/)
        // The removed process ends with an exit code that is not 0, and says why.
        const last = linesOf(leader).at(-1)!
        assert.include(last, "was removed from the cluster")
        assert.deepStrictEqual(logs.trouble(), [last])
        assert.deepStrictEqual(bareIds(cluster), [])
      }),
    180_000
  )

  it.live("and have no warning after dkv recover and dkv restore", () =>
    Effect.gen(function*() {
      const { client, cluster } = yield* started
      const [first, ...others] = cluster.seats as [Seat, ...Array<Seat>]
      const backup = `${cluster.directory}/backup.dkv`
      Fs.writeFileSync(backup, Buffer.concat(yield* Stream.runCollect(client.backup)))
      const lose = Effect.fnUntraced(function*(seats: ReadonlyArray<Seat>) {
        for (const seat of cluster.seats) yield* cluster.stop(seat, "SIGKILL")
        for (const seat of seats) yield* cluster.robData(seat)
        return follow(cluster)
      })
      const complete = /join is complete: the voters are dkv-0, dkv-\d, dkv-\d/

      const recovery = yield* lose(others)
      assert.include(yield* offline("recover", `--data-dir=${first.directory}`, "--yes"), "the recovery is complete")
      for (const seat of cluster.seats) yield* cluster.start(seat)
      for (const seat of others) yield* add(yield* Driver.clientOf([first]), seat)
      yield* recovery.everywhere(complete)
      assert.deepStrictEqual(recovery.trouble(), [])

      const restore = yield* lose(cluster.seats)
      const list = cluster.seats.map(({ name, peerAddress }) => `${name}=${peerAddress}`).join(",")
      const flags = [`--name=${first.name}`, `--data-dir=${first.directory}`, `--initial-cluster=${list}`]
      assert.include(yield* offline("restore", backup, ...flags), "the restore is complete")
      for (const seat of cluster.seats) yield* cluster.start(seat)
      yield* restore.everywhere(complete)
      assert.deepStrictEqual(restore.trouble(), [])
      assert.deepStrictEqual(bareIds(cluster), [])
    }), 240_000)
})
