/** The entry point `@dkv/gossip/node`: a member on the disk and the sockets of this machine. It loads native code. */
export * as ControlPort from "./control/ControlPort.ts"
export * as GossipNode from "./GossipNode.ts"
export * as NodeNetwork from "./wire/NodeNetwork.ts"
