/** One side of a comparison: replicas and a caller that all run on the libraries of one checkout. */
import { Effect } from "effect"
import { fileURLToPath } from "node:url"
import * as Http from "../calls/Http.ts"
import * as Checkout from "../Checkout.ts"
import { spawn } from "../clusters/Cluster.ts"
import type { Options } from "../Options.ts"
import * as Ports from "../Ports.ts"
import * as CpuCost from "../serve/CpuCost.ts"
import * as Replicas from "../serve/Replicas.ts"
import type { Command, Settings } from "./caller.ts"
import type { Figure, Load } from "./Load.ts"
import * as Loads from "./Loads.ts"

export type Turn = Pick<Command, "millis" | "name" | "size">

export type Side = Effect.Success<ReturnType<typeof start>>

export const start = Effect.fnUntraced(
  function*(options: Pick<Options, "dataDirectory">, setup: Load["replicas"], checkout: string) {
    const replicas = yield* Replicas.launch(options, setup.count, { ...setup, checkout })
    const { directory, endpoints } = replicas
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
    const ask = (command: Command) => Http.attempt(() => Http.post(`http://${address}`, command))
    const restartIdle = replicas.restart("idle/")
    let isStopped = false

    /** Returns the value of one turn, and adds its CPU time to `costs`. */
    const measure = Effect.fnUntraced(function*(given: Turn, costs: Array<number>) {
      const turn = (begunAt: number) =>
        Effect.map(ask({ ...given, begunAt, part: "measure" }), (json) => JSON.parse(json) as Figure)
      if (Loads.all[given.name]!.whileStopped === undefined) {
        const system = { compact: replicas.compact, processes: [...replicas.processes, caller] }
        return yield* CpuCost.record(system, turn(Date.now()), costs)
      }
      if (!isStopped) yield* restartIdle
      isStopped = true
      yield* ask({ ...given, begunAt: Date.now(), part: "whileStopped" })
      const { value } = yield* Effect.flatMap(replicas.restart(), turn)
      // The rest of the work would slow the turn of the other side down.
      return yield* Effect.as(restartIdle, value)
    })
    return { measure }
  }
)
