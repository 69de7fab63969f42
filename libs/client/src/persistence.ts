/**
 * The entry point `@dkv/client/persistence`: layers for the services of `effect/persistence`, which the main entry
 * point does not load.
 */
export * as DkvKeyValueStore from "./recipes/DkvKeyValueStore.ts"
