/** For the other projects of this workspace. It is no entry point of the package `dkv`. */
export * as DeliveryFrames from "./DeliveryFrames.ts"
export * as Increment from "./Increment.ts"
export * as KeyValues from "./KeyValues.ts"
export * as Phrases from "./Phrases.ts"
export * as SpaceLimit from "./SpaceLimit.ts"
