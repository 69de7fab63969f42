/** Gossip in the simulator. */
export * as SimMembers from "./SimMembers.ts"
export * as SimNetwork from "./SimNetwork.ts"
