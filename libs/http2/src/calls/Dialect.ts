/**
 * The protocols in which a method can be called, by content type: gRPC (`doc/PROTOCOL-HTTP2.md`), gRPC-Web
 * (`doc/PROTOCOL-WEB.md`), and Connect (its protocol reference, "Unary" and "Streaming" RPCs).
 */
import * as Challenge from "../exchange/Challenge.ts"
import * as Envelope from "./Envelope.ts"
import type { Exchange, Headers } from "../exchange/Exchange.ts"
import { type Fields, HeaderBlock } from "../hpack/HeaderBlock.ts"
import * as Limits from "../Limits.ts"
import * as Status from "./Status.ts"

export interface Dialect {
  readonly kind: "grpc" | "web" | "webText" | "connect" | "connectStream"
  readonly isJson: boolean
  readonly head: HeaderBlock
  /** The bytes in the body for one message. */
  readonly wrap: (message: Uint8Array, flags?: number) => Uint8Array
}

const make = (type: string, kind: Dialect["kind"]): readonly [string, Dialect] => [`application/${type}`, {
  kind,
  isJson: type.endsWith("json"),
  head: new HeaderBlock({ ":status": "200", "content-type": `application/${type}` }),
  wrap: kind === "connect"
    ? (message) => message
    : kind === "webText"
    ? (message, flags) => Buffer.from(Envelope.wrap(message, flags).toString("base64"))
    : Envelope.wrap
}]

const byType: ReadonlyMap<string, Dialect> = new Map([
  ...["", "+proto", "+json"].flatMap((codec) => [
    make(`grpc${codec}`, "grpc"),
    make(`grpc-web${codec}`, "web"),
    make(`grpc-web-text${codec}`, "webText")
  ]),
  ...["proto", "json"].flatMap((codec) => [make(codec, "connect"), make(`connect+${codec}`, "connectStream")])
])

export const connectJson: Dialect = byType.get("application/json")!

export const of = (headers: Headers): Dialect | undefined => {
  const type = headers.get("content-type") ?? ""
  return byType.get(type) ?? byType.get(type.split(";", 1)[0]!.trim().toLowerCase())
}

const unitMillis: Readonly<Record<string, number>> = { H: 3_600_000, M: 60_000, S: 1000, m: 1, u: 1e-3, n: 1e-6 }

/** Infinity without a timeout, and NaN for one that cannot be read. */
export const timeoutMillisOf = (headers: Headers): number => {
  const grpc = headers.get("grpc-timeout")
  if (grpc !== undefined) {
    return /^\d{1,8}[HMSmun]$/.test(grpc) ? Number.parseInt(grpc) * unitMillis[grpc.at(-1)!]! : NaN
  }
  const connect = headers.get("connect-timeout-ms")
  return connect === undefined ? Infinity : /^\d{1,10}$/.test(connect) ? Number(connect) : NaN
}

export const isCompressed = ({ kind }: Dialect, headers: Headers): boolean => {
  const name = kind === "connect"
    ? "content-encoding"
    : kind === "connectStream"
    ? "connect-content-encoding"
    : "grpc-encoding"
  return (headers.get(name) ?? "identity") !== "identity"
}

/** The body of gRPC-Web as text may have padding after each of its parts. */
export const fromBase64 = (body: Buffer): Buffer => {
  const bytes = Buffer.allocUnsafe(body.length)
  let size = 0
  for (const part of body.toString("latin1").split(/==?/, Limits.base64PartsMax)) {
    size += bytes.write(part, size, "base64")
  }
  return bytes.subarray(0, size)
}

/**
 * The headers of a response whose first message is `body`. Only Connect's single message has no length of its own, and
 * HTTP/1.0 would not show that it was cut.
 */
export const headOf = ({ head, kind }: Dialect, exchange: Exchange, body: Uint8Array): HeaderBlock =>
  kind === "connect" && !exchange.isHttp2 ? head.with({ "content-length": String(body.length) }) : head

const success = new HeaderBlock(Status.toFields(undefined))

/** Ends a response. Without a `status` it is a success. `hasBegun`: its headers were sent. */
export const finish = (
  { head, kind, wrap }: Dialect,
  exchange: Exchange,
  hasBegun: boolean,
  status: Status.Status | undefined
): void => {
  if (kind === "connect") {
    return status === undefined ? exchange.end() : refuse(exchange, Status.httpStatusOf(status.code), status)
  }
  if (kind === "connectStream") {
    if (!hasBegun) exchange.begin(head, false)
    exchange.write(wrap(Buffer.from(JSON.stringify({ error: status && errorOf(status) })), 2))
    return exchange.end()
  }
  if (!hasBegun) return exchange.begin(head.with(Status.toFields(status)), true)
  if (kind === "grpc") return exchange.end(status === undefined ? success : new HeaderBlock(Status.toFields(status)))
  const lines = Object.entries(Status.toFields(status)).map(([name, value]) => `${name}: ${value}\r\n`)
  exchange.write(wrap(Buffer.from(lines.join("")), 0x80))
  exchange.end()
}

/** Answers with an HTTP status, and the error as Connect writes it. */
export const refuse = (exchange: Exchange, httpStatus: number, status: Status.Status, more?: Fields): void => {
  const isHead = exchange.headers.get(":method") === "HEAD"
  const body = Buffer.from(JSON.stringify(errorOf(status)))
  const fields = {
    ":status": String(httpStatus),
    "content-length": String(body.length),
    ...httpStatus === 401 && Challenge.fields(exchange.headers),
    ...more
  }
  exchange.begin(connectJson.head.with(fields), isHead)
  exchange.write(body)
  exchange.end()
}

const errorOf = ({ code, message }: Status.Status): object => ({ code: Status.nameOf(code), message })
