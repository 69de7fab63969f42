/** The programs that the benchmark starts, in this checkout of dkv or in another one. */
import { fileURLToPath } from "node:url"

export const own: string = fileURLToPath(new URL("../../..", import.meta.url))

export const memberOf = (checkout: string): string => `${checkout}/apps/node/bin/dkv.mjs`

/** Each checkout has its own generator, so that its members get the load from its own client. */
export const generatorOf = (checkout: string): string => `${checkout}/tools/bench/src/load/generate.ts`

export const replicaOf = (checkout: string): string => `${checkout}/tools/bench/src/serve/replica.ts`
