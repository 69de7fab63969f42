/** Raft starts and goes on whatever happens to the gossip data. */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { spawnSync } from "node:child_process"
import { randomBytes } from "node:crypto"
import * as Fs from "node:fs"
import { fileURLToPath } from "node:url"
import { clientOf, eventually, keys, place, stop, textAt } from "./Gossip.ts"
import { logged, type Running, startProgram } from "./Process.ts"

const { root } = keys
const dkv = fileURLToPath(new URL("../../../dist/bin/programs/dkv.cjs", import.meta.url))
const hasNamespaces = spawnSync("unshare", ["-rm", "mount", "-t", "tmpfs", "tmpfs", "/tmp"]).status === 0

/** Starts `dkv` with the process id of the result, in new namespaces and after a shell command. */
const startUnshared = (flags: string, prepare: string, line: string, cwd: string) =>
  startProgram("-e", [
    `process.execve("/usr/bin/env", ["env", ...process.argv.slice(1)], process.env)`,
    ...["unshare", flags, "sh", "-c", `${prepare}; exec "$@"`, "sh", process.execPath, dkv],
    ...line.split(" ").slice(1)
  ], { cwd })

const count = ({ log }: Running, pattern: RegExp): number =>
  log().split("\n").filter((line) => pattern.test(line)).length

describe.concurrent("Raft serves", () => {
  it.live("with damaged gossip data, which is set aside and filled again", () =>
    Effect.gen(function*() {
      const { client, member, path, port, ports, run, serve } = yield* place
      const first = yield* serve(member)
      yield* logged(first, /serving clients/)
      yield* client.set(root, "/a", "1")
      yield* run(`dkv gossip sync --peer ${port}`)
      yield* stop(first)
      const database = path("data/gossip/tree/000001")
      for (const name of Fs.readdirSync(database)) if (name.endsWith(".sst")) Fs.truncateSync(`${database}/${name}`, 10)

      const second = yield* serve(member)
      yield* run("dkvctl set a 1 --timeout 30s")
      yield* run("dkvctl gossip get /a --timeout 2s", 1, /gossip data was damaged.*data\/gossip\/refill/)
      yield* serve(`dkv gossip agent -p ${ports[2]} -c ${ports[3]} --join ${port}`)
      assert.strictEqual(yield* eventually(textAt(client, "/a")), "1")
      assert.deepEqual((yield* client.status).digests, (yield* (yield* clientOf(ports[3]!)).status).digests)
      assert.match(second.log(), /ERROR the gossip data is damaged .* was moved to \S*data\/gossip\/damaged\/last/)
      assert.strictEqual(count(second, /damaged/), 1)
      assert.includeMembers(Fs.readdirSync(path("data/gossip")), ["authorization", "damaged", "id", "tree"])
      assert.strictEqual(yield* stop(second), 0, second.log())
    }))

  it.live.skipIf(!hasNamespaces)(
    "while the gossip disk is full, at the start and later, and gossip returns with its data",
    () =>
      Effect.gen(function*() {
        const { client, member, path, run } = yield* place
        Fs.mkdirSync(path("data/gossip"), { recursive: true })
        const mount = "mount -t tmpfs -o size=16m tmpfs data/gossip; cat /dev/zero > data/gossip/lost+found"
        const running = yield* startUnshared("-rm", mount, member, path(""))
        const disk = `/proc/${running.child.pid}/root${path("data/gossip")}`
        yield* Effect.all([logged(running, /without gossip.*no space/i), logged(running, /serving clients/)])
        yield* run("dkvctl set a 1 --timeout 30s")
        assert.match((yield* Effect.flip(client.status)).message, /tries again.*no space/i)
        Fs.truncateSync(`${disk}/lost+found`, 10 << 20)
        yield* eventually(client.set(root, "/a", "1"))

        const before = count(running, /without gossip/)
        let written = 0
        yield* Effect.flip(Effect.forever(
          Effect.map(Effect.suspend(() => client.set(root, `/large/${written}`, randomBytes(500_000))), () => written++)
        ))
        yield* eventually(
          Effect.suspend(() => count(running, /without gossip/) > before ? Effect.void : Effect.fail(0))
        )
        yield* run("dkvctl set a 2 --timeout 30s")
        Fs.rmSync(`${disk}/lost+found`)
        assert.strictEqual(yield* eventually(textAt(client, "/a")), "1")
        assert.isAtLeast((yield* client.list({ filters: ["/large/*"] })).length, Math.max(1, written))
        assert.isFalse(Fs.existsSync(`${disk}/damaged`))
        assert.strictEqual(yield* stop(running), 0, running.log())
      })
  )

  for (const [name, mode] of [["", 0o000], ["/authorization", 0o000], ["/tree/000001", 0o500]] as const) {
    it.live.skipIf(!hasNamespaces)(
      `without access to gossip${name}, and gossip returns with its data`,
      () =>
        Effect.gen(function*() {
          const { client, member, path, run, serve } = yield* place
          const first = yield* serve(member)
          yield* logged(first, /serving clients/)
          yield* Effect.andThen(client.set(root, "/a", "1"), stop(first))
          const denied = path(`data/gossip${name}`)
          Fs.chmodSync(denied, mode)
          yield* Effect.addFinalizer(() => Effect.sync(() => Fs.chmodSync(denied, 0o700)))
          // In a user namespace without a map, root has no special rights either.
          const second = yield* startUnshared("-U", "true", member, path(""))
          yield* Effect.all([logged(second, /permission denied/i), logged(second, /serving clients/)])
          yield* run("dkvctl set a 1 --timeout 30s")
          yield* Effect.flip(client.status)
          Fs.chmodSync(denied, 0o700)
          assert.strictEqual(yield* eventually(textAt(client, "/a")), "1")
          assert.isFalse(Fs.existsSync(path("data/gossip/damaged")))
        })
    )
  }
})
