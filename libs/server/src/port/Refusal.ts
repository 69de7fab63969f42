/** The reply to a refused connection, in its own protocol. */
import { Bytes, Hello } from "@dkv/protocol"
import type { Protocol } from "../Sniff.ts"

const subjects: Record<Protocol, string> = {
  batch: "native batch connections are",
  rpc: "native rpc connections are",
  watch: "native watch connections are",
  http1: "HTTP/1.1 is",
  http2: "HTTP/2 and gRPC are",
  tls: "TLS is"
}

/** The message when the protocol has no gateway. */
export const notServed = (protocol: Protocol | "unknown"): string =>
  protocol === "unknown"
    ? "this is a client port; it speaks HTTP and dkv's native protocol"
    : `${subjects[protocol]} not served on this port of this member`

/** What an HTTP client gets with the message. The first two are about its security. */
export type Status = "400 Bad Request" | "403 Forbidden" | "503 Service Unavailable"

/** The bytes to send before closing. `date` is for HTTP. */
export const refusal = (
  protocol: Protocol | "unknown",
  message: string,
  date: string,
  status: Status = "503 Service Unavailable"
): Uint8Array => {
  switch (protocol) {
    case "batch":
    case "rpc":
    case "watch":
      return Hello.encodeServer(protocol, {
        _tag: "Refused",
        message,
        isUntrusted: status !== "503 Service Unavailable"
      })
    case "http1": {
      const body = Bytes.utf8(`${message}\n`)
      const head =
        `HTTP/1.1 ${status}\r\nDate: ${date}\r\nContent-Type: text/plain; charset=utf-8\r\nConnection: close\r\n`
      return Bytes.concat([Bytes.utf8(`${head}Content-Length: ${body.length}\r\n\r\n`), body])
    }
    case "http2":
      return http2GoAway(message)
    case "tls":
      // fatal alert, handshake_failure (RFC 8446 §6.2): before a handshake, TLS has no way to send a text
      return Uint8Array.of(0x15, 0x03, 0x03, 0x00, 0x02, 0x02, 0x28)
    case "unknown":
      return Bytes.utf8(`dkv: ${message}\n`)
  }
}

/**
 * An empty SETTINGS frame, then GOAWAY with HTTP_1_1_REQUIRED and the message as debug data (RFC 9113 §6.5, §6.8, §7).
 */
const http2GoAway = (message: string): Uint8Array => {
  const debug = Bytes.utf8(message)
  const writer = new Bytes.Writer(9 + 9 + 8 + debug.length)
  writer.uint32(0x0000_0004)
  writer.offset = 9
  const length = 8 + debug.length
  writer.uint8(0)
  writer.uint16(length)
  writer.uint8(7)
  writer.offset = 9 + 9
  writer.uint32(0)
  writer.uint32(0xd)
  writer.put(debug)
  return writer.bytes
}
