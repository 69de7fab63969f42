/** Actors and workflows on dkv. */
export {
  Actor,
  ActorError,
  ActorsError,
  Commit,
  DurableStream,
  IdempotencyError,
  PayloadError,
  Schedules,
  Workflows
} from "@dkv/runtime"
export * as Actors from "./Actors.ts"
