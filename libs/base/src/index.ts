/** Bytes and time for the other libraries. */
export * as Monotonic from "./Monotonic.ts"
export { Reader } from "./Reader.ts"
export { Writer } from "./Writer.ts"
