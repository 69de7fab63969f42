import { assert, describe, it } from "@effect/vitest"
import { Effect, Option } from "effect"
import { randomBytes } from "node:crypto"
import * as Fs from "node:fs"
import { keys, place, stop, textAt } from "./Gossip.ts"
import { logged } from "./Process.ts"

const { friend, root, stranger } = keys

describe.concurrent("the gossip data", () => {
  it.live("acknowledged values, grants, revocations and the digest survive kill -9, and each value is whole", () =>
    Effect.gen(function*() {
      const { agent, client, serve } = yield* place
      const first = yield* serve(agent)
      const kept = yield* client.grant(root, { holder: friend.publicKey, pattern: "/f/*" })
      const revoked = yield* client.grant(root, { holder: stranger.publicKey, pattern: "/s" })
      yield* Effect.all([
        client.set(stranger, "/s", "1"),
        client.set(friend, "/f/a", "1"),
        client.revoke(root, revoked)
      ])
      const before = yield* client.status
      yield* stop(first, "SIGKILL")
      const second = yield* serve(agent)
      assert.deepEqual(yield* client.status, before)

      const valueOf = (count: number) => `${count} `.repeat(20_000)
      const acknowledged = Array.from({ length: 8 }, () => 0)
      yield* Effect.forEach(acknowledged.keys(), (at) =>
        Effect.flip(Effect.forever(Effect.gen(function*() {
          yield* client.set(friend, `/f/${at}`, valueOf(acknowledged[at]! + 1))
          acknowledged[at]!++
          if (Math.min(...acknowledged) === 10) second.child.kill("SIGKILL")
        }))), { concurrency: 8 })
      yield* Effect.andThen(second.ended, serve(agent))
      for (const [at, count] of acknowledged.entries()) {
        assert.isTrue([valueOf(count), valueOf(count + 1)].includes(yield* textAt(client, `/f/${at}`)))
      }
      assert.deepEqual((yield* client.grants()).map(({ id }) => id), [kept.id])
      assert.isTrue(Option.isNone(yield* client.get("/s")))
      assert.include((yield* Effect.flip(client.set(stranger, "/s", "2"))).message, "was revoked")
    }))

  it.live("gossip serves while Raft waits for its founders, and its data outlives that of Raft", () =>
    Effect.gen(function*() {
      const { client, member, path, ports, run, serve } = yield* place
      const removeRaft = () => {
        for (const name of Fs.readdirSync(path("data"))) {
          if (name !== "gossip") Fs.rmSync(path(`data/${name}`), { recursive: true })
        }
      }
      const waiting = yield* serve(
        `${member} --name a --initial-cluster a=127.0.0.1:${ports[0]},b=127.0.0.1:${ports[2]}`
      )
      yield* client.set(root, "/a", "1")
      assert.strictEqual(yield* stop(waiting), 0)
      removeRaft()
      const alone = yield* serve(member)
      yield* logged(alone, /serving clients/)
      yield* run("dkvctl backup save saved.dkv --timeout 30s")
      yield* stop(alone)
      removeRaft()
      yield* run(member.replace("dkv", "dkv restore saved.dkv"))
      yield* logged(yield* serve(member), /serving clients/)
      assert.strictEqual(yield* textAt(client, "/a"), "1")
    }))

  it.live("a failed write of gossip ends an agent with 1, and leaves Raft running in a member", () =>
    Effect.gen(function*() {
      const { agent, client, member, run, serve } = yield* place
      const fill = Effect.flip(Effect.forever(client.set(root, "/a", randomBytes(1_000_000))))
      const alone = yield* serve(agent, { fileBlocksMax: 8192 })
      yield* fill
      assert.strictEqual(yield* alone.ended, 1)
      const both = yield* serve(`${member} --log-max-bytes 65536`, { fileBlocksMax: 8192 })
      yield* Effect.all([logged(both, /serving clients/), fill, logged(both, /ERROR Raft goes on without gossip/)])
      yield* run("dkvctl set a 1 --timeout 30s")
      assert.strictEqual(yield* stop(both), 0, both.log())
    }))
})
