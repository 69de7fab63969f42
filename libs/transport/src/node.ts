/** Connections between members over Node's sockets. */
export * as PeerPortTcp from "./tcp/PeerPortTcp.ts"
export type * as PeerTls from "./tcp/PeerTls.ts"
export * as SharedPort from "./tcp/SharedPort.ts"
