/** One side of a comparison: replicas and a caller that all run on the libraries of one checkout. */
import { Effect } from "effect"
import { fileURLToPath } from "node:url"
import * as Http from "../calls/Http.ts"
import * as Checkout from "../Checkout.ts"
import { spawn } from "../clusters/Cluster.ts"
import type { Options } from "../Options.ts"
import * as Ports from "../Ports.ts"
import * as Replicas from "../serve/Replicas.ts"
import type { Command, Settings } from "./caller.ts"
import type { Figure, Load } from "./Load.ts"

export type Side = Effect.Success<ReturnType<typeof start>>

export const start = Effect.fnUntraced(
  function*(options: Pick<Options, "dataDirectory">, setup: Load["replicas"], checkout: string) {
    const { compact, directory, endpoints, processes } = yield* Replicas.launch(options, setup.count, {
      ...setup,
      checkout
    })
    const address = (yield* Ports.freeAddresses(1))[0]!
    const settings: Settings = { port: Number(Ports.portOf(address)), endpoints }
    const caller = yield* spawn({
      name: "caller",
      command: process.execPath,
      args: [
        Checkout.preloadOf(checkout),
        fileURLToPath(new URL("caller.ts", import.meta.url)),
        JSON.stringify(settings)
      ],
      logFile: `${directory}/caller.log`
    })
    yield* Effect.raceFirst(Ports.listening(address), caller.exited)
    const measure = (command: Command) =>
      Http.attempt(async () => JSON.parse(await Http.post(`http://${address}`, command)) as Figure)
    return { compact, measure, processes: [...processes, caller] }
  }
)
