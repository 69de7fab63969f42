/** The entry point `@dkv/gossip/keys`: key files and key rings, without a member. */
export * as KeyFile from "./KeyFile.ts"
export * as KeyRing from "./wire/KeyRing.ts"
