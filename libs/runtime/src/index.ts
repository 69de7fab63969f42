/** Actors and workflows on dkv. */
export { ActorError } from "@dkv/shards/base/errors/ActorError"
export { ActorsError } from "@dkv/shards/base/errors/ActorsError"
export { PayloadError } from "@dkv/shards/base/errors/PayloadError"
export * as Actors from "./Actors.ts"
export * as Actor from "./actors/Actor.ts"
export * as Commit from "./Commit.ts"
export * as DurableStream from "./DurableStream.ts"
export * as Workflows from "./Workflows.ts"
