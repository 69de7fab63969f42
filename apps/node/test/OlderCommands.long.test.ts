/** The command lines of dkv.v0 and dkv.v1. Their examples run as written, except that each port is a free one. */
import * as FreePorts from "@dkv/testing/FreePorts"
import { need } from "@dkv/testing/Programs"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Result, Schedule } from "effect"
import { execFileSync } from "node:child_process"
import * as Fs from "node:fs"
import { fileURLToPath } from "node:url"
import { fromTyped } from "../src/Settings.ts"
import { logged, start, startProgram, temporaryDirectory } from "./Process.ts"

const ctlMain = fileURLToPath(new URL("../../ctl/bin/dkvctl.mjs", import.meta.url))

const dkvctl = Effect.fnUntraced(function*(cwd: string, line: string) {
  const running = yield* startProgram(ctlMain, line.split(" "), { cwd })
  assert.strictEqual(yield* running.ended, 0, running.log())
  return running.output().trim()
})

const ready = (port: number): Effect.Effect<unknown> =>
  Effect.tryPromise(() => fetch(`http://localhost:${port}/readyz`, { method: "HEAD" })).pipe(
    Effect.filterOrFail(({ ok }) => ok),
    Effect.retry(Schedule.spaced(50).pipe(Schedule.upTo({ times: 1000 }))),
    Effect.orDie
  )

const curl = (line: string): string => execFileSync("curl", ["-sS", ...line.split(" ")], { encoding: "utf8" })

const variableOf = (prefix: string, flag: string): string => `${prefix}_${flag.toUpperCase().replaceAll("-", "_")}`

describe("dkv.v0", { timeout: 90_000 }, () => {
  it.live("six variables start three members, which log at their level and stop on a signal", (test) =>
    Effect.gen(function*() {
      need(test, "curl")
      const cwd = yield* temporaryDirectory
      const ports = yield* FreePorts.take(6)
      const [rpc, rest] = [ports.slice(0, 3), ports.slice(3)]
      const member = (id: string, at: number, level = "info") =>
        start([], {
          cwd,
          env: {
            DKV_LOG_LEVEL: level,
            DKV_RPC_PORT: `${rpc[at]}`,
            DKV_REST_PORT: `${rest[at]}`,
            DKV_DB_PATH: `${id}.db`,
            DKV_NODE_ID: id,
            DKV_CLUSTER: `a@127.0.0.1:${rpc[0]},b@127.0.0.1:${rpc[1]},c@127.0.0.1:${rpc[2]}`
          }
        })
      const [a, b, c] = yield* Effect.all([member("a", 0), member("b", 1), member("c", 2)])
      yield* Effect.forEach(ports, ready)
      const pair = `{"key":"aGVsbG8=","value":"d29ybGQ="}`
      assert.strictEqual(curl(`-X POST localhost:${rest[0]}/v0/kv -d ${pair}`), `{"message":"success"}`)
      assert.strictEqual(curl(`-X GET localhost:${rest[2]}/v0/kv/key/aGVsbG8=`), pair)
      for (const [running, signal] of [[a, "SIGTERM"], [b, "SIGINT"], [c, "SIGTERM"]] as const) {
        running.child.kill(signal)
        assert.strictEqual(yield* running.ended, 0)
        assert.match(running.log(), /INFO +[abc] has stopped/)
        assert.notMatch(running.log(), /has no effect|plain connections/)
      }
      assert.sameMembers(Fs.readdirSync(cwd), ["a.db", "b.db", "c.db"])
      const [, silent] = yield* Effect.all([member("b", 1), member("c", 2, "error")])
      yield* ready(rest[2]!)
      assert.strictEqual(yield* dkvctl(cwd, `--endpoint=localhost:${rpc[2]} get hello`), "world")
      assert.notMatch(silent.log(), /INFO|WARN/)
    }))
})

describe("dkv.v1", { timeout: 90_000 }, () => {
  it.live("both programs have all flags, variables, defaults and commands", () =>
    Effect.gen(function*() {
      const cwd = yield* temporaryDirectory
      const server = yield* start(["h"], { cwd })
      const help = yield* dkvctl(cwd, "h")
      assert.strictEqual(yield* server.ended, 0)
      const flags =
        "name advertise-nodes listen-peer-address listen-client-address initial-cluster initial-cluster-state " +
        "peer-cert-file peer-key-file peer-trusted-ca-file cert-file key-file trusted-ca-file data-dir"
      for (
        const [text, prefix, names] of [
          [server.output(), "DKV", flags],
          [help, "DKVCTL", "cert key cacert endpoint"]
        ] as const
      ) {
        for (const flag of names.split(" ")) {
          assert.match(text, new RegExp(`^ +--${flag}[ ,].*\\[\\$${variableOf(prefix, flag)}\\]`, "m"))
        }
        assert.match(text, /--help, -h[^]*--version, -v/)
      }
      for (const command of ["get", "set", "delete", "member-join", "member-leave", "member-list"]) {
        assert.match(help, new RegExp(`^ +${command}[ ,]`, "m"))
      }
      const least = {
        name: { text: "a", from: "--name" },
        initialCluster: { text: "a=a:2380", from: "--initial-cluster" }
      }
      assert.deepInclude(Result.getOrThrow(fromTyped(least)), {
        listenPeerAddress: ":2380",
        listenClientAddress: ":3000",
        dataDirectory: "data"
      })
    }))

  it.live("the example of three members runs, and .env.local wins over .env in both programs", () =>
    Effect.gen(function*() {
      const cwd = yield* temporaryDirectory
      const ports = yield* FreePorts.take(6)
      const [peer, client] = [ports.slice(0, 3), ports.slice(3)]
      Fs.writeFileSync(`${cwd}/.env`, "DKV_LOG_LEVEL=wrong\nDKVCTL_ENDPOINT=no/address\nDKV_BACKUP_INTERVAL=200ms\n")
      Fs.writeFileSync(`${cwd}/.env.local`, `DKV_LOG_LEVEL=info\nDKVCTL_ENDPOINT=localhost:${client[2]}\n`)
      const members = yield* Effect.forEach([0, 1, 2], (at) => {
        Fs.mkdirSync(`${cwd}/dkv-${at}`)
        return start([
          "--name",
          `dkv-${at}`,
          `--initial-cluster=dkv-0=localhost:${peer[0]},dkv-1=localhost:${peer[1]},dkv-2=localhost:${peer[2]}`,
          "--initial-cluster-state=new",
          `--data-dir=${cwd}/dkv-${at}`,
          `--listen-peer-address=localhost:${peer[at]}`,
          `--listen-client-address=localhost:${client[at]}`
        ], { cwd })
      })
      yield* Effect.forEach(client, ready)
      yield* dkvctl(cwd, `--endpoint=localhost:${client[0]} set key value`)
      assert.strictEqual(yield* dkvctl(cwd, `--endpoint=localhost:${client[0]} get key`), "value")
      assert.strictEqual(yield* dkvctl(cwd, "get key"), "value")
      yield* logged(members[0]!, /the state was saved in .*dkv-0\/backups\/dkv-0-000001/)
    }))
})
