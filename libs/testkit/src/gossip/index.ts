/** Gossip in the simulator. */
export * as MemberMeasures from "./MemberMeasures.ts"
export * as SimMembers from "./SimMembers.ts"
export * as SimNetwork from "./SimNetwork.ts"
