/** The programs that the benchmark starts, in this checkout of dkv or in another one. */
import { Effect } from "effect"
import { ChildProcess, ChildProcessSpawner } from "effect/process"
import { fileURLToPath } from "node:url"
import { BenchError, toBenchError } from "./BenchError.ts"

export const own: string = fileURLToPath(new URL("../../..", import.meta.url))

export const memberOf = (checkout: string): string => `${checkout}/apps/node/bin/dkv.mjs`

export const ctlOf = (checkout: string): string => `${checkout}/apps/ctl/bin/dkvctl.mjs`

/** Each checkout has its own generator, so that its members get the load from its own client. */
export const generatorOf = (checkout: string): string => `${checkout}/tools/bench/src/load/generate.ts`

/** The flag of Node with which a program of this benchmark runs on the packages of a checkout. */
export const preloadOf = (checkout: string): string =>
  `--import=${new URL(`fromCheckout.ts?${new URLSearchParams({ checkout })}`, import.meta.url)}`

/** Builds the package into `dist`. */
export const build = Effect.fnUntraced(function*(checkout: string) {
  const spawner = yield* ChildProcessSpawner.ChildProcessSpawner
  const command = ChildProcess.make(process.execPath, ["tools/workspace/src/main.ts", "package"], {
    cwd: checkout,
    stdout: "inherit",
    stderr: "inherit"
  })
  if ((yield* spawner.exitCode(command)) !== 0) return yield* new BenchError({ message: `${checkout} does not build` })
}, Effect.mapError(toBenchError))
