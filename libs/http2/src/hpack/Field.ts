/** One header field, checked once (RFC 9113 §8.2), and the fields that every connection has (RFC 7541 Appendix A). */

export interface Field {
  readonly name: string
  readonly value: string
  /** What it counts for in tables and limits. */
  readonly bytes: number
  readonly isValid: boolean
  /** Its bit in `Pseudo`, or 0 for an ordinary field. */
  readonly pseudo: number
}

export const Pseudo = { method: 1, scheme: 2, path: 4, authority: 8, status: 16 } as const

const pseudos: ReadonlyMap<string, number> = new Map(Object.entries(Pseudo).map(([name, bit]) => [`:${name}`, bit]))

const ofHttp1 = new Set(["connection", "keep-alive", "proxy-connection", "transfer-encoding", "upgrade"])
const goodName = /^[!-9;-@[-~]+$/
const badValue = /[\r\n]|^[ \t]|[ \t]$/

export const make = (name: string, value: string): Field => {
  const pseudo = pseudos.get(name) ?? 0
  const isAllowed = pseudo === 0
    ? goodName.test(name) && !ofHttp1.has(name) && (name !== "te" || value === "trailers")
    : value !== "" || pseudo === Pseudo.authority
  const isValid = isAllowed && !badValue.test(value) && !value.includes("\0")
  return { name, value, bytes: name.length + value.length + 32, isValid, pseudo }
}

// dprint-ignore
const fixed = [
  ":authority", ":method=GET", ":method=POST", ":path=/", ":path=/index.html", ":scheme=http", ":scheme=https",
  ":status=200", ":status=204", ":status=206", ":status=304", ":status=400", ":status=404", ":status=500",
  "accept-charset", "accept-encoding=gzip, deflate", "accept-language", "accept-ranges", "accept",
  "access-control-allow-origin", "age", "allow", "authorization", "cache-control", "content-disposition",
  "content-encoding", "content-language", "content-length", "content-location", "content-range", "content-type",
  "cookie", "date", "etag", "expect", "expires", "from", "host", "if-match", "if-modified-since", "if-none-match",
  "if-range", "if-unmodified-since", "last-modified", "link", "location", "max-forwards", "proxy-authenticate",
  "proxy-authorization", "range", "referer", "refresh", "retry-after", "server", "set-cookie",
  "strict-transport-security", "transfer-encoding", "user-agent", "vary", "via", "www-authenticate"
]

/** Index 1 of HPACK is the first of these. */
export const staticTable: ReadonlyArray<Field> = fixed.map((text) => {
  const [name = "", value = ""] = text.split("=")
  return make(name, value)
})
