import { NodeServices } from "@effect/platform-node"
import { assert, it } from "@effect/vitest"
import { Effect, FileSystem } from "effect"
import { ChildProcess, ChildProcessSpawner } from "effect/process"
import { fileURLToPath } from "node:url"

const program = fileURLToPath(new URL("../src/soak/main.ts", import.meta.url))

it.live(
  "npm run soak loses nothing in its faults, and draws every figure of every member",
  () =>
    Effect.gen(function*() {
      const files = yield* FileSystem.FileSystem
      const spawner = yield* ChildProcessSpawner.ChildProcessSpawner
      const chart = `${yield* files.makeTempDirectoryScoped({ prefix: "dkv-soak-test-" })}/chart.svg`
      const output = yield* spawner.string(
        ChildProcess.make(process.execPath, [program, "--minutes=0.6", "--rate=100", `--chart=${chart}`]),
        { includeStderr: true }
      )
      assert.match(output, /After [1-9]\d* faults, all acknowledged writes are there/, output)
      assert.match(output, /\| dkv-0 .*\| +\d\.\d\d \|\n/)
      const svg = yield* files.readFileString(chart)
      assert.notInclude(svg, "NaN")
      // Only Linux has the series of open files.
      if (process.platform === "linux") assert.notInclude(svg, "points=\"\"")
    }).pipe(Effect.scoped, Effect.provide(NodeServices.layer)),
  300_000
)
