/**
 * Tells members from clients by the first bytes of a connection. The result grants nothing: it only chooses which side
 * of a shared port does the handshake, and each side checks the caller against its own authority or keys.
 */
import { ClientHello, Peek } from "@dkv/tls"

export type Caller = "member" | "client"

/** Members offer this protocol in their TLS handshake (ALPN, RFC 7301). */
export const peerProtocol = "dkv-peer"

/** RFC 4253 §4.2. */
const sshStart = "SSH-"

/** Returns `partial` if it takes more bytes to decide. One record of TLS is always enough. */
export const sniff = (bytes: Uint8Array): Caller | "partial" => {
  // The hello of a member is a short frame, so its length begins with 0. No protocol of clients does.
  if (bytes[0] === 0) return "member"
  if (bytes[0] === Peek.tlsRecord) {
    const offered = ClientHello.protocolsOf(bytes)
    return offered === "partial" ? offered : offered.includes(peerProtocol) ? "member" : "client"
  }
  const start = String.fromCharCode(...bytes.subarray(0, sshStart.length))
  return start === sshStart ? "member" : sshStart.startsWith(start) ? "partial" : "client"
}
