/**
 * `dkvctl erase` on real members. Compression could hide data from a search. So the secrets are random, each is found before the
 * erasure, and afterwards every row of the state is read through RocksDB.
 */
import { Transaction } from "@dkv/client"
import * as ProcessCluster from "@dkv/fixtures/ProcessCluster"
import * as Driver from "@dkv/fixtures/ProcessDriver"
import { Storage } from "@dkv/storage"
import { RocksDbStorage } from "@dkv/storage/rocksdb"
import { assert, it } from "@effect/vitest"
import { Effect, Fiber, Stream } from "effect"
import { randomBytes } from "node:crypto"
import * as Fs from "node:fs"
import { dkvctl } from "../etcd/Programs.ts"

const secretOf = (bytes: number): string => randomBytes(bytes).toString("base64url")

const namesIn = (secrets: Readonly<Record<string, string>>, contents: ReadonlyArray<Buffer>): Array<string> =>
  Object.keys(secrets).filter((name) => contents.some((content) => content.includes(secrets[name]!.slice(4, 20))))

/** A running member may remove a file at any time. */
const filesOf = ({ directory }: ProcessCluster.Seat) =>
  Effect.forEach(
    Fs.globSync(`${directory}/**`),
    (path) => Effect.orElseSucceed(Effect.try(() => Fs.readFileSync(path)), () => Buffer.alloc(0))
  )

const rowsOf = ({ directory }: ProcessCluster.Seat) =>
  Storage.Storage.use(({ scan }) => scan({ from: new Uint8Array(0), to: Storage.reservedKey, limit: 1e6 })).pipe(
    Effect.map((rows) => rows.map(({ key, value }) => Buffer.concat([key, value]))),
    Effect.provide(RocksDbStorage.layer({ directory: `${directory}/state` }))
  )

const erase = ({ clientAddress }: ProcessCluster.Seat) =>
  Effect.flatMap(dkvctl(`--endpoint=${clientAddress} erase`), ({ ended }) => ended)

it.live(
  "no file of a member has deleted data after an erasure, and a member that is down is named",
  () =>
    Effect.gen(function*() {
      const cluster = yield* ProcessCluster.make({ members: 3 })
      for (const seat of cluster.seats) yield* cluster.start(seat)
      const leader = yield* Driver.leaderOf(cluster)
      const late = cluster.seats.find((seat) => seat !== leader)!
      const client = yield* Driver.clientOf([leader])
      const secrets = {
        overwritten: secretOf(32),
        large: secretOf(20_000),
        answered: secretOf(32),
        key: secretOf(32),
        damaged: secretOf(32)
      }
      yield* Effect.all([
        client.put("kept", secrets.overwritten),
        client.put("neighbour", "stays"),
        client.put("large", secrets.large),
        client.put("answered", secrets.answered),
        client.put(secrets.key, "")
      ], { concurrency: "unbounded" })
      // The session of this client keeps its last answer.
      const idle = yield* Driver.clientOf([leader])
      yield* idle.transact({ then: { found: Transaction.get("answered"), removed: Transaction.remove("answered") } })
      yield* client.put("kept", "new")
      yield* client.delete("large")
      const { revision } = yield* client.delete(secrets.key)
      yield* Driver.caughtUp(cluster, cluster.seats)
      for (const seat of cluster.seats) {
        Fs.mkdirSync(`${seat.directory}/damaged/0123456789abcdef/log`, { recursive: true })
        Fs.writeFileSync(`${seat.directory}/damaged/0123456789abcdef/log/1.log`, secrets.damaged)
        assert.deepStrictEqual(namesIn(secrets, yield* filesOf(seat)), Object.keys(secrets))
      }
      const watch = yield* Effect.forkChild(Stream.runHead(client.watch({ key: "later", afterRevision: revision })))

      yield* cluster.stop(late, "SIGKILL")
      const first = yield* erase(leader)
      assert.strictEqual(first.code, 1)
      assert.match(first.errors, new RegExp(`not complete.*: ${late.name} may still have the data`))
      for (const seat of cluster.seats) {
        assert.strictEqual(namesIn(secrets, yield* filesOf(seat)).length > 0, seat === late, seat.name)
      }
      yield* client.put("later", "1")
      yield* Fiber.join(watch)

      yield* cluster.start(late)
      yield* Driver.caughtUp(cluster, [late])
      const ledger = yield* Effect.scoped(Effect.gen(function*() {
        const ledger = yield* Driver.write(client, 8)
        const second = yield* erase(late)
        assert.strictEqual(second.code, 0, second.output + second.errors)
        assert.match(second.output, /^(dkv-\d\terased\n){3}no member has/)
        return ledger
      }))
      for (const seat of cluster.seats) yield* cluster.stop(seat, "SIGKILL")
      for (const seat of cluster.seats) {
        assert.deepStrictEqual(namesIn(secrets, yield* filesOf(seat)), [])
        assert.deepStrictEqual(namesIn({ ...secrets, neighbour: "    neighbour" }, yield* rowsOf(seat)), ["neighbour"])
      }

      for (const seat of cluster.seats) yield* cluster.start(seat)
      const after = yield* Driver.clientOf([yield* Driver.leaderOf(cluster)])
      assert.deepStrictEqual(yield* Driver.violations(after, ledger), [])
      const hashes = yield* (yield* dkvctl(`--endpoint=${leader.clientAddress} --timeout=1m hash`)).ended
      assert.strictEqual(hashes.code, 0, hashes.errors)
    }).pipe(Effect.scoped),
  300_000
)
