/** The real `dkvctl mirror` copies a real etcd under load, and is killed meanwhile. */
import { GrpcClient } from "@dkv/http2"
import { KV, Lease } from "@dkv/protocol/internal/etcd"
import { need } from "@dkv/testing/Programs"
import { assert, it } from "@effect/vitest"
import { Effect, Fiber, Schedule, Stream } from "effect"
import { spawn } from "node:child_process"
import { fileURLToPath } from "node:url"
import * as Servers from "./Servers.ts"

const dkvctl = fileURLToPath(new URL("../../../../apps/ctl/bin/dkvctl.mjs", import.meta.url))

const bytes = (text: string): Buffer => Buffer.from(text, "latin1")
const all = { key: bytes("a"), rangeEnd: bytes("\0") }

const connect = (endpoint: string) =>
  GrpcClient.make({ host: "127.0.0.1", port: Number(endpoint.split(":")[1]), messageBytesMax: 2 ** 26 })

const until = <E>(holds: Effect.Effect<boolean, E>) =>
  Effect.repeat(holds, { until: (isMet) => isMet, schedule: Schedule.spaced(50) })

const launch = Effect.fnUntraced(function*(args: ReadonlyArray<string>) {
  const child = spawn(process.execPath, [dkvctl, ...args], { env: { PATH: process.env["PATH"] } })
  let output = ""
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (chunk) => output += String(chunk))
  const closed = new Promise<string>((resolve) => child.on("close", (code) => resolve(`${code}: ${output}`)))
  const ended = Effect.promise(() => closed)
  const kill = Effect.andThen(Effect.sync(() => child.kill("SIGKILL")), ended)
  yield* Effect.addFinalizer(() => kill)
  const prints = (text: string) =>
    Effect.raceFirst(until(Effect.sync(() => output.includes(text))), Effect.flatMap(ended, Effect.die))
  return { ended, kill, prints }
})

it.live(
  "a mirror that is killed under load ends with the keys and leases of etcd",
  (test) =>
    Effect.gen(function*() {
      need(test, "etcd")
      const [from, endpoint] = yield* Effect.all([Servers.etcd, Servers.dkv], { concurrency: 2 })
      const [etcd, dkv] = [yield* connect(from), yield* connect(endpoint)]
      const mirror = (...flags: ReadonlyArray<string>) =>
        launch(["mirror", `--from=${from}`, `--endpoint=${endpoint}`, "--timeout=1m", ...flags])
      const put = (key: string, value: string, lease = 0n) =>
        etcd.unary(KV.method.put, { key: bytes(key), value: bytes(value), lease })
      const grant = (TTL: bigint) => Effect.map(etcd.unary(Lease.method.leaseGrant, { TTL }), ({ ID }) => ID)
      const has = (key: string) =>
        Effect.map(dkv.unary(KV.method.range, { key: bytes(key) }), ({ count }) => count > 0n)
      const putPair = (name: string, value: string, lease = 0n) =>
        etcd.unary(KV.method.txn, {
          success: ["a", "b"].map((half) => ({
            request: {
              case: "requestPut" as const,
              value: { key: bytes(`pair/${name}/${half}`), value: bytes(value), lease }
            }
          }))
        })

      const short = yield* grant(2n)
      const renewals = Stream.map(Stream.tick(200), () => ({ ID: short }))
      yield* Effect.forkScoped(Stream.runDrain(etcd.streaming(Lease.method.leaseKeepAlive, renewals)))
      yield* put("leader", "me", short)
      yield* put("event", "", yield* grant(3600n))
      for (let at = 0; at < 5; at++) yield* put(`large/${at}`, "x".repeat(1_200_000))

      const tooLong = "k".repeat(8193)
      yield* put(tooLong, "")
      assert.match(yield* (yield* mirror()).ended, /^1: .*the key k+\.\.\. has 8193 bytes, and dkv allows 8192/)
      yield* etcd.unary(KV.method.deleteRange, { key: bytes(tooLong) })

      let count = 0
      const write = Effect.gen(function*() {
        const at = count++
        if (at % 10 > 0) return yield* putPair(String(at % 50), String(at))
        const ID = yield* grant(3600n)
        yield* putPair(`leased-${at}`, "", ID)
        if (at % 20 > 0) yield* etcd.unary(Lease.method.leaseRevoke, { ID })
      })
      // Each state of dkv has both halves of a pair, or none.
      const read = Effect.map(
        dkv.unary(KV.method.range, { key: bytes("pair/"), rangeEnd: bytes("pair0") }),
        ({ kvs }) => {
          const halves = kvs.map(({ key, value }) =>
            `${Buffer.from(key).toString().slice(0, -1)}=${Buffer.from(value)}`
          )
          assert.deepStrictEqual(halves.filter((_, at) => at % 2 === 0), halves.filter((_, at) => at % 2 === 1))
        }
      )
      const load = yield* Effect.forkScoped(Effect.repeat(write, Schedule.spaced(5)))
      const first = yield* mirror()
      yield* first.prints("following")
      const reads = yield* Effect.forkScoped(Effect.repeat(read, Schedule.spaced(50)))
      assert.match(yield* (yield* mirror("--compare")).ended, /^0: both sides have the same/)
      yield* first.kill
      assert.isUndefined(reads.pollUnsafe())
      yield* Fiber.interrupt(reads)

      // Without a mirror, the short lease ends in dkv. etcd also drops the changes since the position.
      yield* until(Effect.map(has("leader"), (isThere) => !isThere))
      yield* etcd.unary(KV.method.compact, { revision: (yield* put("compacted", "")).header!.revision })
      const second = yield* mirror()
      yield* second.prints("following")
      assert.isTrue(yield* has("leader"))
      yield* second.kill
      // The next mirror gets these in one response, in fragments.
      for (let at = 0; at < 5; at++) yield* put(`large/${at}`, "y".repeat(1_200_000))

      const last = yield* mirror("--finish")
      yield* last.prints("etcd still gets puts")
      assert.isUndefined(load.pollUnsafe())
      yield* Fiber.interrupt(load)
      assert.match(yield* last.ended, /^0: .*finished at revision/s)
      const [source, copy] = [yield* etcd.unary(KV.method.range, all), yield* dkv.unary(KV.method.range, all)]
      const contentOf = ({ kvs }: typeof source) =>
        kvs.map(({ key, lease, value }) => `${Buffer.from(key)} ${lease} ${Buffer.from(value)}`)
      assert.isTrue(contentOf(copy).join() === contentOf(source).join())
      assert.isTrue(copy.kvs.every(({ modRevision }) => modRevision > source.header!.revision))
      assert.strictEqual((yield* dkv.unary(Lease.method.leaseTimeToLive, { ID: copy.kvs[1]!.lease })).grantedTTL, 3600n)
      const old = yield* Effect.flip(dkv.unary(KV.method.range, { ...all, revision: source.header!.revision }))
      assert.include(old.message, "compacted")
    }),
  300_000
)
