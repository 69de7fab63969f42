/** Whole gossip members in the simulator: runs with faults and dishonest members, and measures of the tree. */
export * as Findings from "./Findings.ts"
export * as GossipRun from "./GossipRun.ts"
export * as TreeMeasures from "./TreeMeasures.ts"
