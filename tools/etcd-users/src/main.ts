/** `npm run test:etcd-users`: installs real programs that use etcd, and runs each on three members of dkv. */
import { NodeRuntime, NodeServices } from "@effect/platform-node"
import { Config, Console, Effect, FileSystem } from "effect"
import { Argument, Command, Flag } from "effect/cli"
import { resolve } from "node:path"
import { fileURLToPath } from "node:url"
import * as Scripts from "./Scripts.ts"

const modules = fileURLToPath(new URL("../../../node_modules", import.meta.url))

const sources = { conda: "conda-forge, with micromamba", debian: "Debian, with apt-get" }

/** Returns whether the programs of this part are there. */
const install = Effect.fnUntraced(function*(directory: string, part: keyof typeof sources) {
  const files = yield* FileSystem.FileSystem
  const done = `${directory}/${part}.done`
  if (yield* files.exists(done)) return true
  yield* Console.log(`== installing from ${sources[part]}`)
  const isInstalled = yield* Scripts.execute(Scripts.pathOf("install.sh"), [directory, part])
  if (isInstalled) yield* files.writeFileString(done, "")
  return isInstalled
})

const command = Command.make(
  "test:etcd-users",
  {
    names: Argument.Literals("script", Object.keys(Scripts.all)).pipe(
      Argument.variadic(),
      Argument.withDescription("The scripts to run. Default: all")
    ),
    dir: Flag.String("dir").pipe(
      Flag.withDefault(`${modules}/.cache/etcd-users`),
      Flag.withDescription("Where the programs are installed. As root, choose a folder that all users can read")
    )
  },
  Effect.fnUntraced(function*({ dir, names }) {
    const directory = resolve(dir)
    const chosen = Object.entries(Scripts.all).filter(([name]) => names.length === 0 || names.includes(name))
    const parts = [...new Set(chosen.flatMap(([, script]) => script.parts))]
    const installed = yield* Effect.filter(parts, (part) => install(directory, part))
    const path = `${directory}/bin:${modules}/.bin:${yield* Config.String("PATH")}`
    const verdicts: Array<string> = []
    for (const [name, script] of chosen) {
      const missing = script.parts.find((part) => !installed.includes(part))
      if (missing !== undefined) {
        verdicts.push(`SKIPPED ${name}: its programs could not be installed from ${sources[missing]}`)
        continue
      }
      yield* Console.log(`\n== ${name}`)
      const hasPassed = yield* Scripts.run(script, path)
      verdicts.push(`${hasPassed ? "passed" : "FAILED"} ${name}`)
      if (!hasPassed) process.exitCode = 1
    }
    yield* Console.log(`\n${verdicts.join("\n")}`)
  })
)

NodeRuntime.runMain(Effect.provide(Command.run(command, { version: "" }), NodeServices.layer))
