/** A runner or a caller that reaches the other processes over TCP. */
import { MemoryShare, Runtimes } from "@dkv/base"
import { Client } from "@dkv/client"
import { Effect, Layer } from "effect"
import { ActorsError } from "@dkv/shards/base/errors/ActorsError"
import { starting } from "@dkv/shards/base/Retries"
import { Layout } from "@dkv/shards/storage/Layout"
import * as Security from "@dkv/shards/network/Security"
import * as Tcp from "@dkv/shards/network/Tcp"
import { type CallerOptions, check, flag, isInsecure } from "../Options.ts"
import * as AvailableMemory from "./AvailableMemory.ts"
import * as NodeVersion from "./NodeVersion.ts"
import * as Runtime from "./Runtime.ts"
import * as StaleLeases from "./StaleLeases.ts"

export const overTcp = (
  options: CallerOptions,
  isRunner: boolean,
  ofCluster?: Security.OfCluster
): Layer.Layer<Runtime.Services, ActorsError, Client.Client> =>
  Layer.effectContext(Effect.gen(function*() {
    if (isRunner) yield* NodeVersion.check
    if (!("Iterator" in globalThis)) yield* Effect.logWarning(`actors and workflows can fail. ${Runtimes.tooOld}`)
    const memory = options.memory ?? Math.max(AvailableMemory.availableBytes(), MemoryShare.bytesMin)
    const checked = yield* Effect.fromResult(check({ ...options, memory }, isRunner))
    const refusal = checked.runner && Security.refusalToListen(checked.runner.listen, options.tls, ofCluster)
    if (refusal !== undefined && !(yield* isInsecure)) return yield* new ActorsError({ message: refusal })
    if (isRunner) {
      yield* starting(StaleLeases.removeImported({ client: yield* Client.Client, layout: new Layout(checked.prefix) }))
    }
    // The variable promises a way back to the older version. A takeover would end that, also on a remote cluster.
    const keepsLayout = isRunner && (yield* flag("DKV_KEEP_LEVEL"))
    return yield* Runtime.make({ ...checked, keepsLayout }, yield* Tcp.make(options.tls, isRunner, ofCluster))
  }))
