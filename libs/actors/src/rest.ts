/** Adds `/v1/actors` to a member. The code of actors is loaded at the first request. It is no entry point of the package `dkv`. */
import { Gateways } from "@dkv/server"
import { RestSection } from "@dkv/server/internal"
import { Effect } from "effect"
import type { Layer } from "effect"

export type * as ActorsApi from "./rest/ActorsApi.ts"

export const source: RestSection.Source = {
  load: Effect.zipWith(
    Effect.promise(() => import("./rest/ActorsSection.ts")),
    Gateways.Gateways,
    ({ make }, gateways) => make(gateways)
  ),
  module: import.meta.url
}

export const layer: Layer.Layer<never> = RestSection.layer(source)
