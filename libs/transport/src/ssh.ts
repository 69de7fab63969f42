/** Connections between members over SSH. Loads `ssh2`. */
export * as PeerPortSsh from "./ssh/PeerPortSsh.ts"
export type * as PeerSsh from "./ssh/PeerSsh.ts"
export * as SshKeys from "./ssh/SshKeys.ts"
