/** Certificates for all members and the client. */
import { Effect } from "effect"
import { ChildProcess, ChildProcessSpawner } from "effect/process"
import { fileURLToPath } from "node:url"
import { BenchError } from "../BenchError.ts"
import type * as DkvCluster from "./DkvCluster.ts"

const dkvctl = fileURLToPath(new URL("../../../../apps/ctl/bin/dkvctl.mjs", import.meta.url))

export const create = Effect.fnUntraced(function*(directory: string) {
  const spawner = yield* ChildProcessSpawner.ChildProcessSpawner
  const members = ["dkv-0", "dkv-1", "dkv-2"].map((name) => `${name}=127.0.0.1`)
  yield* Effect.mapError(
    spawner.string(ChildProcess.make(process.execPath, [dkvctl, "cert", "create", `--dir=${directory}`, ...members])),
    (cause) => new BenchError({ message: "no certificates could be made", cause })
  )
  const own = `${directory}/root`
  return {
    args: (name) => [`--certs-dir=${directory}/${name}`],
    tls: { caFile: `${own}/ca.pem`, certFile: `${own}/client.pem`, keyFile: `${own}/client.key` }
  } satisfies DkvCluster.Security
})
