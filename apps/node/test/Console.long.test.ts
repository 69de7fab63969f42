/** What a member serves for the console: its files, and the state of all members. */
import { Entity } from "@dkv/gossip/client"
import * as ProcessCluster from "@dkv/fixtures/ProcessCluster"
import * as ProcessDriver from "@dkv/fixtures/ProcessDriver"
import { webOf } from "@dkv/testing/Web"
import { assert, expect, it } from "@effect/vitest"
import { Effect, Option } from "effect"
import * as Fs from "node:fs"
import { gunzipSync } from "node:zlib"

it.live("/ui has a strict policy and is small, --no-console turns it off, and /v1/cluster shows a frozen member", () =>
  Effect.gen(function*() {
    const cluster = yield* ProcessCluster.make({ members: 3 })
    const [first, second, third] = cluster.seats
    yield* Effect.forEach(cluster.seats, (seat) => cluster.start(seat, seat === second ? ["--no-console"] : []))
    yield* ProcessDriver.leaderOf(cluster)
    const without = yield* webOf(second!.clientAddress)
    for (const version of ["1.1", "2"] as const) {
      const { ask, status } = yield* webOf(first!.clientAddress, version)
      yield* Effect.promise(async () => {
        expect(await ask("GET /ui")).toMatchObject({ status: 308, headers: { location: "ui/" } })
        // A link from another site.
        const { bytes, headers } = await ask("GET /ui/", undefined, { "sec-fetch-site": "cross-site" })
        assert.match(headers["content-security-policy"], /^default-src 'none';.* frame-ancestors 'none'/)
        assert.notMatch(headers["content-security-policy"], /unsafe|data:|\*/)
        let size = bytes.length
        for (const [, name] of String(bytes).matchAll(/"\.\/(assets\/[^"]+)"/g)) {
          const packed = await ask(`GET /ui/${name}`, undefined, { "accept-encoding": "gzip, br" })
          assert.isTrue(gunzipSync(packed.bytes).equals((await ask(`GET /ui/${name}`)).bytes))
          size += packed.bytes.length
        }
        expect(size).toSatisfy((size) => size > 20_000 && size < 120_000)
        for (const path of ["none", "..%2F..%2Fpackage.json"]) assert.strictEqual(await status(`GET /ui/${path}`), 404)
        assert.strictEqual(await without.status("GET /ui/"), 404)
        assert.containsAllKeys((await ask("GET /openapi.json")).json.paths, ["/v1/kv", "/v1/actors/inbox"])
      })
    }

    const survey = (what: string, isMet: (cluster: any) => boolean) =>
      ProcessDriver.eventually(
        what,
        Effect.map(Effect.promise(() => without.ok("GET /v1/cluster")), Option.liftPredicate(isMet))
      )
    yield* Effect.promise(() => without.ok("PUT /v1/kv/a", { value: "1" }))
    const { members } = yield* survey(
      "all reports",
      ({ members }) => members.every(({ activity }: any) => activity?.syncs.count > 0)
    )
    assert.deepStrictEqual(members.map(({ activity, status }: any) => [status.name, activity.calls.count]), [
      ["dkv-0", 0],
      ["dkv-1", 1],
      ["dkv-2", 0]
    ])
    yield* Option.getOrThrow(third!.running).signal("SIGSTOP")
    const frozen = yield* survey(
      "a finding",
      ({ findings }) => findings.some(({ kind }: any) => kind === "MajorityAtRisk")
    )
    expect(frozen.members[2]).toMatchObject({ presence: "silent", hasAnswered: false, error: expect.any(String) })
  }))

it.live("a member that waits for an existing cluster shows its signed tree to no one", () =>
  Effect.gen(function*() {
    const cluster = yield* ProcessCluster.make({ members: 1 })
    const seat = yield* cluster.addSeat
    const rootKey = `${cluster.directory}/root_key.pem`
    Fs.writeFileSync(rootKey, Entity.publicToPem(Entity.generate().publicKey))
    const [port, control] = yield* ProcessCluster.freePorts(2)
    yield* cluster.start(seat, [
      "--gossip",
      `--gossip-root-key=${rootKey}`,
      `--gossip-listen-address=127.0.0.1:${port}`,
      `--gossip-control-address=127.0.0.1:${control}`
    ])
    const { ask } = yield* webOf(seat.clientAddress)
    const { json } = yield* ProcessDriver.eventually(
      "an answer",
      Effect.asSome(Effect.tryPromise(() => ask("GET /v1/gossip/keys")))
    )
    assert.match(json.message, /cannot check a login/)
  }))
