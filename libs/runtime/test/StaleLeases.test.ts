import { Client } from "@dkv/client"
import { Dkv } from "@dkv/member"
import * as FreePorts from "@dkv/testing/FreePorts"
import { assert, it } from "@effect/vitest"
import { Effect, Option } from "effect"
import * as StaleLeases from "../src/start/StaleLeases.ts"
import * as Tcp from "@dkv/shards/network/Tcp"
import { Layout } from "@dkv/shards/storage/Layout"

it.live("a start ends the leases of runners whose ports are closed, and no others", () =>
  Effect.gen(function*() {
    const [client, layout] = [yield* Client.Client, new Layout("actors/")]
    const [open, closed] = yield* FreePorts.take(2)
    yield* (yield* Tcp.make(undefined, true)).listen({ host: "127.0.0.1", port: open! }, "secret", () => Effect.void)
    const keys = [`${layout.runners}127.0.0.1:${open}`, `${layout.runners}127.0.0.1:${closed}`, `${layout.locks}1`]
    for (const key of keys) {
      yield* client.put(key, `127.0.0.1:${closed}`, { lease: (yield* client.grantLease("1 hour")).id })
    }
    yield* StaleLeases.end({ client, layout })
    const left = yield* Effect.forEach(keys, (key) => Effect.map(client.get(key), Option.isSome))
    assert.deepStrictEqual(left, [true, false, false])
  }).pipe(Effect.provide(Dkv.layerMemory())))

it.live("a start removes the keys of runners that an import has given a time to live, and no others", () =>
  Effect.gen(function*() {
    const [client, layout] = [yield* Client.Client, new Layout("actors/")]
    const [closed] = yield* FreePorts.take(1)
    const keys = [
      `${layout.runners}127.0.0.1:${closed}`,
      `${layout.locks}1`,
      `${layout.machines}leased/1`,
      "actors/own"
    ]
    for (const key of keys) yield* client.put(key, `127.0.0.1:${closed}`, { ttl: "1 hour" })
    yield* client.put(`${layout.locks}2`, "192.0.2.1:1", { lease: (yield* client.grantLease("1 hour")).id })
    yield* StaleLeases.end({ client, layout })
    yield* StaleLeases.removeImported({ client, layout })
    const { kvs } = yield* client.page({ prefix: layout.prefix })
    assert.deepStrictEqual(kvs.map(({ key }) => Client.text(key)), [`${layout.locks}2`, "actors/own"])
  }).pipe(Effect.provide(Dkv.layerMemory())))
