/** `dkv/actors/promise` of the light package, which has no member. */
import { noMember } from "./start/Durable.ts"
import type { Application } from "./promise/App.ts"
import { type ServeOptions, serveWith } from "./start/Serve.ts"
import type { WithTexts } from "@dkv/shards/base/time/Durations"

export { ActorsError } from "@dkv/shards/base/errors/ActorsError"
export type { Problem } from "./actors/StoredCheck.ts"
export * from "./promise.ts"
export { checkStored, connect, type ConnectOptions, type ServeOptions } from "./start/Serve.ts"

/** Runs actors and workflows on a remote cluster, until `close`. Rejects with `ActorsError` if it cannot start. */
export const serve: (options: WithTexts<ServeOptions>) => Promise<Application> = serveWith(noMember)
