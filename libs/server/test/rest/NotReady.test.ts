/** What HTTP clients get from a member that waits without data, or that is behind. */
import { MemoryNetwork } from "@dkv/transport"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Schedule } from "effect"
import * as FreePorts from "@dkv/testing/FreePorts"
import { type Web, webOf } from "@dkv/testing/Web"
import { asJson } from "../HttpPorts.ts"
import { start, world } from "@dkv/fixtures/Members"
import { secure } from "@dkv/fixtures/Users"

const names = ["a", "b", "c"]

const requests: ReadonlyArray<readonly [line: string, body?: object]> = [
  ["GET /v1/kv/k"],
  ["PUT /v1/kv/k", { value: "w" }],
  ["POST /v1/txn", { then: [{ put: { key: "k", value: "w" } }] }],
  ["GET /v1/leases"],
  ["GET /v1/locks/job"],
  ["GET /key/k"],
  ["POST /dkv.v1.DkvAPI/Get", { key: "k" }]
]

const statusesOf = ({ open }: Web, all: typeof requests, headers: Record<string, string> = {}) =>
  Effect.promise(() =>
    Promise.all(all.map(async ([line, json]) => {
      const { body, status } = await open(line, json, { ...asJson, ...headers })
      body.destroy()
      return status
    }))
  )

const answering = (web: Web) => Effect.retry(Effect.tryPromise(() => web.ok("GET /livez")), Schedule.spaced(50))

describe("over HTTP", () => {
  it.live("a member without data is unavailable for every call", () =>
    Effect.gen(function*() {
      const [port] = yield* FreePorts.take(1)
      yield* start("a", names, port)
      const web = yield* webOf(`127.0.0.1:${port}`)
      yield* answering(web)
      const all: typeof requests = [
        ...requests,
        ["GET /v1/watch?key=k"],
        ["GET /v1/backup"],
        ["POST /v1/compact", {}],
        ["GET /v1/access"],
        ["POST /v1/leases", { ttl: "5s" }]
      ]
      assert.deepStrictEqual(yield* statusesOf(web, all), all.map(() => 503))
    }).pipe(Effect.scoped, Effect.provide(world)))

  it.live("a member that catches up with the users refuses no valid one", () =>
    Effect.gen(function*() {
      const ports = yield* FreePorts.take(3)
      const members = yield* Effect.forEach(names, (name, at) => start(name, names, ports[at]))
      const all = yield* Effect.forEach(members, ({ ready }) => ready)
      yield* all[0]!.client.put("k", "v", { timeout: 60_000 })
      const leads = (yield* Effect.forEach(all, ({ dkv }) => dkv.status)).findIndex(({ role }) => role === "Leader")
      const behind = (leads + 1) % 3
      const peers = names.map((name) => `${name}:2380`)
      const network = yield* MemoryNetwork.MemoryNetwork
      yield* network.partition([peers[behind]!], peers.toSpliced(behind, 1))
      const { token } = yield* secure(all[leads]!)
      const web = yield* webOf(`127.0.0.1:${ports[behind]}`)
      const login = { authorization: `Bearer ${Buffer.from(token).toString("hex")}` }
      // These wait in the member until it has caught up.
      const [early] = yield* Effect.all([statusesOf(web, requests, login), Effect.delay(network.heal, 200)], {
        concurrency: 2
      })
      assert.isEmpty(early.filter((status) => status === 401 || status === 403))
      const read = statusesOf(web, requests.slice(0, 1), login)
      assert.deepStrictEqual(yield* Effect.repeat(read, { until: ([status]) => status !== 503 }), [200])
      assert.deepStrictEqual(yield* statusesOf(web, requests.slice(0, 1)), [401])
    }).pipe(Effect.scoped, Effect.provide(world)))
})
