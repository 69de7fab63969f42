/** For the console, which takes the types of its answers from here. It is no entry point of the package `dkv`. */
export type * as GossipApi from "./rest/GossipApi.ts"
