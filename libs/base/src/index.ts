/** Bytes, time and files for the other libraries. */
export * as DurableFile from "./DurableFile.ts"
export * as Litter from "./Litter.ts"
export * as MemoryShare from "./MemoryShare.ts"
export * as Monotonic from "./Monotonic.ts"
export * as Periodic from "./Periodic.ts"
export { Reader } from "./Reader.ts"
export { Writer } from "./Writer.ts"
