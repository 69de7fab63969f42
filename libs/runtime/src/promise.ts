/** Actors and workflows as async functions. */
export { nodeListener } from "./Actors.ts"
export { ActorError } from "./base/ActorError.ts"
export { ActorsError } from "./base/ActorsError.ts"
export { PayloadError } from "./base/PayloadError.ts"
export { actor } from "./promise/Actor.ts"
export type { App, Program } from "./promise/App.ts"
export type { ActorType, EventType, WorkflowType } from "./promise/Caller.ts"
export { Failure } from "./promise/Failure.ts"
export { metrics } from "./promise/Metrics.ts"
export { event, type Run, workflow } from "./promise/Workflow.ts"
/** The declarations of a program that exports an actor need this name. */
export type { Actor as EffectActor } from "./actors/Actor.ts"
export type { Self } from "./promise/Self.ts"
