/**
 * The entry point `@dkv/member/node`: a durable member over TCP. It loads native code, which the main entry point does
 * not.
 */
export * as Cluster from "./Cluster.ts"
export * as DistKv from "./DistKv.ts"
export * as DkvNode from "./DkvNode.ts"
export * as MemberRecordFile from "./MemberRecordFile.ts"
export * as NodeParts from "./NodeParts.ts"
export * as NodeRestore from "./NodeRestore.ts"
export * as NodeTakeOver from "./NodeTakeOver.ts"
