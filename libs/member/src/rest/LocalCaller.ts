/** Whether a request comes from this machine. A proxy on this machine connects from loopback too, but its callers may be anywhere. */
import type { RestRequest } from "@dkv/server/internal"
import { Option } from "effect"

/** RFC 7239, RFC 9110 §7.6.3, and the usual ones of proxies. */
const proxyHeaders = ["forwarded", "via", "x-forwarded-for", "x-forwarded-host", "x-forwarded-proto", "x-real-ip"]

const loopbackAddress = /^\[?(?:(?:::ffff:)?127(?:\.\d+){3}|::1)\]?:\d+$/
const loopbackHost = /^(?:(?:.+\.)?localhost|127(?:\.\d+){3}|\[::1\])(?::\d+)?$/i

/** It is also true for a proxy that leaves no trace in the request. */
export const isLocal = ({ call, caller }: RestRequest): boolean =>
  loopbackAddress.test(caller.remote) && !proxyHeaders.some((name) => call.exchange.headers.has(name)) &&
  !isForAnotherServer(call)

/** A local caller may use any name of this machine, or a tunnel from another port of loopback. */
const isForAnotherServer = ({ exchange, peer }: RestRequest["call"]): boolean => {
  const authority = exchange.headers.get(":authority") ?? ""
  if (authority === "" || loopbackHost.test(authority)) return false
  const port = Number(/:(\d+)$/.exec(authority)?.[1] ?? (peer.isSecure ? 443 : 80))
  return !Option.exists(peer.connection.raw, ({ localPort }) => localPort === port)
}
