/** Actors and workflows on dkv. */
export { Actor, ActorError, ActorsError, Commit, Limits } from "@dkv/runtime"
export * as Actors from "./Actors.ts"
