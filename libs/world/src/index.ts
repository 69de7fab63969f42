/** Members in a simulated world. The world itself has entry points of its own, which load no member. */
export { MemoryMember } from "./MemoryMember.ts"
export * as SimPeerPort from "./SimPeerPort.ts"
