/** Actors and workflows on dkv. */
export * as Actor from "./actor/Actor.ts"
export { ActorError } from "./ActorError.ts"
export * as Actors from "./Actors.ts"
export { ActorsError } from "./ActorsError.ts"
export * as Commit from "./Commit.ts"
export { PayloadError } from "./PayloadError.ts"
export * as Limits from "./PublicLimits.ts"
export * as Workflows from "./Workflows.ts"
