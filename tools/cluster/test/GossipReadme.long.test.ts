import * as FreePorts from "@dkv/testing/FreePorts"
import * as Git from "@dkv/testing/Git"
import { NodeServices } from "@effect/platform-node"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { spawn, spawnSync } from "node:child_process"
import { once } from "node:events"
import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { makePlan, temporaryDirectory } from "./Runner.ts"

const clone = join(import.meta.dirname, "../../..")

const startCluster = Effect.fnUntraced(function*(cwd: string, args: ReadonlyArray<string>) {
  const child = spawn(process.execPath, [join(clone, "tools/cluster/src/main.ts"), ...args], {
    env: { ...process.env, INIT_CWD: cwd }
  })
  const closed = once(child, "close")
  yield* Effect.addFinalizer(() => Effect.andThen(Effect.sync(() => child.kill()), Effect.promise(() => closed)))
  let text = ""
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (chunk) => text += chunk)
  while (!text.includes("Ready") && child.exitCode === null) yield* Effect.sleep(20)
  assert.include(text, "Ready")
})

it.live("the gossip session of the manual works on three members", () =>
  Effect.gen(function*() {
    const cwd = yield* temporaryDirectory
    const ignored = readFileSync(join(clone, ".gitignore"), "utf8")
    writeFileSync(join(cwd, ".gitignore"), ignored)
    const before = Git.wouldAdd(cwd)
    const port = (yield* FreePorts.take(6))[0]!
    const { clientPort, peerPort } = (yield* makePlan(cwd)).options
    const places = [
      `--gossip-port=${port}`,
      `--client-port=${clientPort}`,
      `--peer-port=${peerPort}`,
      "--data-dir=.data"
    ]
    const env = { PATH: process.env.PATH, DKVCTL_GOSSIP_ENDPOINT: `127.0.0.1:${port + 1}` }
    const page = readFileSync(join(clone, "docs/guides/store/gossip.md"), "utf8")
    const session = /^npx dkvctl gossip keygen[^`]*(?=\n```)/m.exec(page)![0]
    const results = []
    for (const line of session.replaceAll(/ +#.*/g, "").split("\n")) {
      if (line.startsWith("npm start -- ")) {
        yield* startCluster(cwd, [...line.split(" ").slice(3), ...places])
        continue
      }
      const command = line.replace(/\b902\d\b/, (usual) => String(Number(usual) - 9021 + port))
        .replace("npx dkvctl", `"${process.execPath}" "${clone}/apps/ctl/bin/dkvctl.mjs"`)
      // The value may still be on its way to the third member.
      results.push(
        yield* Effect.repeat(Effect.sync(() => spawnSync("sh", ["-c", command], { cwd, env, encoding: "utf8" })), {
          while: ({ status }) => status === 3,
          times: 100
        })
      )
    }
    assert.deepEqual(results.map(({ status }) => status), [0, 0, 0, 0, 1], results.map(({ stderr }) => stderr).join())
    assert.strictEqual(results[3]!.stdout, "hello")
    assert.include(results[4]!.stderr, "may not write")
    assert.deepEqual(Git.wouldAdd(cwd), before)
    assert.strictEqual(readFileSync(join(cwd, ".gitignore"), "utf8"), ignored)
  }).pipe(Effect.scoped, Effect.provide(NodeServices.layer)))
