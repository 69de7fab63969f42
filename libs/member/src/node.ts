/**
 * The entry point `@dkv/member/node`: a durable member over TCP. It loads native code, which the main entry point does
 * not.
 */
export * as Cluster from "./embed/Cluster.ts"
export * as DistKv from "./embed/DistKv.ts"
export * as BackupCopy from "./node/BackupCopy.ts"
export * as DkvNode from "./node/DkvNode.ts"
export * as MemberRecordFile from "./node/MemberRecordFile.ts"
export * as NodeParts from "./node/NodeParts.ts"
export * as NodeRestore from "./node/NodeRestore.ts"
export * as NodeTakeOver from "./node/NodeTakeOver.ts"
