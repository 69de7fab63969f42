/** Connections between members over Node's sockets. */
export * as PeerPortTcp from "./PeerPortTcp.ts"
export type * as PeerTls from "./PeerTls.ts"
export * as SharedPort from "./SharedPort.ts"
