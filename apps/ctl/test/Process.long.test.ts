import * as FreePorts from "@dkv/testing/FreePorts"
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { spawn } from "node:child_process"
import type { ChildProcess } from "node:child_process"
import * as Fs from "node:fs"
import * as Net from "node:net"
import { directory, dkvctl, launch, member, program, started } from "./Programs.ts"

describe("dkvctl and a real member", () => {
  it.live(
    "a value of any bytes is set from the input and read unchanged, and exit codes report the outcome",
    () =>
      Effect.gen(function*() {
        const { cwd, endpoint } = yield* member
        const at = `--endpoint=${endpoint}`
        const value = Uint8Array.from({ length: 100_000 }, (_, index) => (index * 31) % 256)
        assert.strictEqual((yield* dkvctl(cwd, [at, "set", "blob", "-"], value)).exitCode, 0)
        const got = yield* dkvctl(cwd, [at, "get", "blob"])
        assert.isTrue(got.output.equals(value))
        Fs.writeFileSync(`${cwd}/.env`, `DKVCTL_ENDPOINT=${endpoint}\n`)
        const missing = yield* dkvctl(cwd, ["get", "nothing"])
        assert.deepStrictEqual([missing.exitCode, missing.error], [3, "dkvctl: there is no key nothing\n"])
        const tooLarge = yield* dkvctl(cwd, ["set", "k".repeat(9000), "v"])
        assert.strictEqual(tooLarge.exitCode, 2)
        const unknown = yield* dkvctl(cwd, ["member-leave", "dkv-9"])
        assert.strictEqual(unknown.exitCode, 3)
        const recent = yield* dkvctl(cwd, ["get", "blob", "--max-staleness", "10s"])
        assert.isTrue(recent.output.equals(value))
        const updated = yield* dkvctl(cwd, ["member-update", "dkv-0", "--priority", "7", "-w", "json"])
        assert.deepInclude(JSON.parse(String(updated.output)).members[0], { name: "dkv-0", priority: 7 })
        const listed = yield* dkvctl(cwd, ["member-list", "-w", "json"])
        assert.deepInclude(JSON.parse(String(listed.output)).members[0], { name: "dkv-0", priority: 7 })
        assert.strictEqual((yield* dkvctl(cwd, ["member-update", "dkv-9", "--priority", "1"])).exitCode, 3)
        const last = yield* dkvctl(cwd, ["member-leave", "dkv-0"])
        assert.strictEqual(last.exitCode, 1)
        const status = yield* dkvctl(cwd, ["-w", "json", "status"])
        assert.deepInclude(JSON.parse(String(status.output))[0], { name: "dkv-0", role: "Leader", voters: 1 })
      }),
    120_000
  )

  it.live(
    "a backup of a running member becomes a new one, and a damaged backup does not",
    () =>
      Effect.gen(function*() {
        const { cwd, endpoint } = yield* member
        const value = Uint8Array.from({ length: 900_000 }, (_, index) => (index * 31) % 256)
        assert.strictEqual((yield* dkvctl(cwd, [`--endpoint=${endpoint}`, "set", "blob", "-"], value)).exitCode, 0)
        const saved = yield* dkvctl(cwd, [`--endpoint=${endpoint}`, "backup", "save", "b"])
        assert.deepStrictEqual([saved.exitCode, saved.error], [0, ""])
        const [peer, client] = yield* FreePorts.take(2)
        const flags = [
          "--data-dir=restored",
          `--listen-peer-address=localhost:${peer}`,
          `--listen-client-address=localhost:${client}`
        ]
        const dkv = (args: ReadonlyArray<string>) =>
          Effect.acquireRelease(
            Effect.sync(() => launch("../../node/bin/dkv.mjs", args, cwd)),
            (child) => Effect.sync(() => child.kill("SIGKILL"))
          )
        const ended = (child: ChildProcess) =>
          Effect.callback<number>((resume) => void child.on("close", (code) => resume(Effect.succeed(code ?? -1))))
        const whole = Fs.readFileSync(`${cwd}/b`)
        Fs.writeFileSync(`${cwd}/damaged`, whole.subarray(0, whole.length - 1))
        assert.strictEqual(yield* Effect.flatMap(dkv(["restore", "damaged", ...flags]), ended), 1)
        assert.isFalse(Fs.existsSync(`${cwd}/restored`))
        assert.strictEqual(yield* Effect.flatMap(dkv(["restore", "b", ...flags]), ended), 0)
        yield* dkv(flags)
        const got = yield* dkvctl(cwd, [`--endpoint=localhost:${client}`, "--timeout=30s", "get", "blob"])
        assert.isTrue(got.output.equals(value))
      }),
    120_000
  )

  it.live(
    "range into a pipe ends without a message when the reader ends early",
    () =>
      Effect.gen(function*() {
        const { cwd, endpoint } = yield* member
        for (const key of ["a", "b", "c"]) {
          yield* dkvctl(cwd, [`--endpoint=${endpoint}`, "set", key, "-"], new Uint8Array(200_000).fill(0x78))
        }
        const command = `"$0" "$1" --endpoint=${endpoint} range 2>error | head -1 >first`
        yield* Effect.callback<void>((resume) => {
          const shell = spawn("sh", ["-c", command, process.execPath, program("../bin/dkvctl.mjs")], { cwd })
          shell.on("close", () => resume(Effect.void))
        })
        assert.strictEqual(Fs.readFileSync(`${cwd}/first`, "utf8"), `a\t${"x".repeat(200_000)}\n`)
        assert.strictEqual(Fs.readFileSync(`${cwd}/error`, "utf8"), "")
      }),
    120_000
  )

  it.live(
    "a broken output fails the write, and the program continues",
    () =>
      Effect.gen(function*() {
        const cwd = yield* directory
        const script = `
          import { Effect } from "effect"
          import { Screen } from ${JSON.stringify(new URL("../src/terminal/Screen.ts", import.meta.url).href)}
          const write = Effect.flatMap(Screen, (screen) => screen.write(new Uint8Array(200_000)))
          const message = await Effect.runPromise(Effect.flip(Effect.provide(write, Screen.layer)))
          await Effect.runPromise(Effect.sleep("100 millis"))
          console.error(message.message)`
        const command = `"$0" --input-type=module -e "$1" 2>${cwd}/error | true`
        yield* Effect.callback<void>((resume) => {
          const shell = spawn("sh", ["-c", command, process.execPath, script], { cwd: import.meta.dirname })
          shell.on("close", () => resume(Effect.void))
        })
        assert.match(Fs.readFileSync(`${cwd}/error`, "utf8"), /^the output broke: .*EPIPE\n$/)
      }),
    120_000
  )

  it.live(
    "when nothing listens, reads and writes fail with exit code 1 within the timeout",
    () =>
      Effect.gen(function*() {
        const cwd = yield* directory
        const at = [`--endpoint=localhost:${yield* FreePorts.one}`, "--timeout=300ms"]
        for (const command of [["get", "k"], ["set", "k", "v"], ["status"], ["member-list"]]) {
          const ran = yield* dkvctl(cwd, [...at, ...command])
          assert.strictEqual(ran.exitCode, 1, `${command.join(" ")}: ${ran.error}`)
        }
      }),
    120_000
  )

  it.live(
    "a wrong port, or one on which nothing listens, is reported long before the timeout",
    () =>
      Effect.gen(function*() {
        const { cwd, peerAddress } = yield* member
        const closed = `localhost:${yield* FreePorts.one}`
        const table = [
          [peerAddress, `dkvctl: ${peerAddress} is the port for members, not for clients\n`],
          [closed, `dkvctl: nothing listens on ${closed}: is a member running?\n`]
        ] as const
        for (const [endpoint, line] of table) {
          const ran = yield* dkvctl(cwd, [`--endpoint=${endpoint}`, "set", "k", "v"])
          assert.deepStrictEqual([ran.exitCode, ran.error], [1, line])
        }
      }),
    120_000
  )

  it.live(
    "if a member accepts a write and never answers, the outcome is unknown: exit code 4",
    () =>
      Effect.gen(function*() {
        const cwd = yield* directory
        const { endpoint } = yield* member
        const port = Number(endpoint.split(":")[1])
        const proxy = yield* Effect.acquireRelease(
          Effect.callback<Net.Server>((resume) => {
            const server = Net.createServer((inner) => {
              const outer = Net.connect(port, "127.0.0.1")
              inner.on("error", () => {})
              outer.on("error", () => {})
              inner.pipe(outer)
              // the hello passes, and every later reply is lost
              outer.once("data", (hello) => inner.write(hello))
            })
            server.listen(0, "127.0.0.1", () => resume(Effect.succeed(server)))
          }),
          (server) => Effect.sync(() => server.close())
        )
        const at = `--endpoint=127.0.0.1:${(proxy.address() as Net.AddressInfo).port}`
        const ran = yield* dkvctl(cwd, [at, "--timeout=1s", "set", "k", "v"])
        assert.strictEqual(ran.exitCode, 4, ran.error)
      }),
    120_000
  )

  it.live("an import of many lines warns once that the member cannot serve yet", () =>
    Effect.gen(function*() {
      const { cwd, endpoint } = yield* started(`,dkv-1=localhost:${yield* FreePorts.one}`, /waiting for dkv-1/)
      const lines = Array.from({ length: 50 }, (_, at) => `{"key":"${at}","value":""}\n`).join("")
      const args = ["import", "--timeout=2s", `--endpoint=${endpoint}`]
      const { error, exitCode } = yield* dkvctl(cwd, args, new TextEncoder().encode(lines))
      assert.strictEqual(exitCode, 1)
      assert.strictEqual(error.match(/is in no cluster yet/g)?.length, 2, error)
      assert.match(error, /nothing was imported: dkv-0 is in no cluster yet/)
    }), 30_000)
})
