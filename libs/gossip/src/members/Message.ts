/** What members send each other. A packet, or a message of a channel, is a sequence of these. */
import type { Result } from "effect"
import * as Bytes from "../Bytes.ts"
import { readAddress, readName } from "../wire/Names.ts"
import type { Peer } from "../wire/Wire.ts"
import * as Coordinate from "./Coordinate.ts"
import * as Limits from "./Limits.ts"
import type { Member } from "./Members.ts"

/** What is claimed about a member. Incarnations can be compared only within one generation and address. */
export interface Status extends Peer {
  /** A random number, chosen at each start. */
  readonly generation: number
  readonly incarnation: number
  readonly state: Member["state"]
}

export interface Ack {
  readonly kind: "ack"
  readonly id: number
  readonly status: Status
  /** A hash of the live members in its list. */
  readonly digest: number
  readonly coordinate: Coordinate.Coordinate
}

/** A user event or a query. */
export interface Notice {
  readonly kind: "event" | "query"
  readonly id: number
  readonly origin: Peer
  readonly name: string
  /** The time that it has left. */
  readonly millis: number
  /** Undefined if it must be fetched from the sender. */
  readonly payload: Uint8Array | undefined
}

export type Message =
  | Ack
  | Notice
  /** `id` is the generation of the member that suspects, or 0. */
  | { readonly kind: "status"; readonly id: number; readonly status: Status }
  | { readonly kind: "ping"; readonly id: number; readonly name: string }
  | { readonly kind: "relay"; readonly id: number; readonly target: Peer }
  | { readonly kind: "response"; readonly id: number; readonly payload: Uint8Array }
  | { readonly kind: "nack" | "receipt" | "fetch"; readonly id: number }

/** In the order in which they override each other at the same incarnation. */
export const states: ReadonlyArray<Status["state"]> = ["alive", "suspect", "dead", "left"]

const kinds = ["status", "ping", "ack", "relay", "nack", "event", "query", "response", "receipt", "fetch"] as const

export const ofStatus = (status: Status, accuser = 0): Message => ({ kind: "status", id: accuser, status })

export const encode = (messages: ReadonlyArray<Message>): Uint8Array => {
  const writer = new Bytes.Writer()
  for (const message of messages) write(writer, message)
  return writer.finish()
}

export const decode = (bytes: Uint8Array): Result.Result<ReadonlyArray<Message>, string> =>
  Bytes.decode(bytes, (reader) => {
    const messages: Array<Message> = []
    while (reader.remaining > 0 && messages.length <= Limits.membersMax) messages.push(read(reader))
    return messages
  })

export const write = (writer: Bytes.Writer, message: Message): void => {
  writer.uint(1, kinds.indexOf(message.kind)).uint(6, message.id)
  switch (message.kind) {
    case "status":
      return void writeStatus(writer, message.status)
    case "ping":
      return void writer.text(message.name)
    case "ack":
      return Coordinate.write(writeStatus(writer, message.status).uint(4, message.digest), message.coordinate)
    case "relay":
      return void writePeer(writer, message.target)
    case "response":
      return void writer.blob(message.payload, 4)
    case "event":
    case "query":
      writePeer(writer, message.origin).text(message.name).uint(2, message.millis).boolean(
        message.payload !== undefined
      )
      if (message.payload !== undefined) writer.blob(message.payload, 4)
  }
}

const read = (reader: Bytes.Reader): Message => {
  const kind = readChoice(reader, kinds)
  const id = reader.uint(6)
  switch (kind) {
    case "status":
      return { kind, id, status: readStatus(reader) }
    case "ping":
      return { kind, id, name: readName(reader) }
    case "ack":
      return { kind, id, status: readStatus(reader), digest: reader.uint(4), coordinate: Coordinate.read(reader) }
    case "relay":
      return { kind, id, target: readPeer(reader) }
    case "response":
      return { kind, id, payload: readPayload(reader) }
    case "event":
    case "query":
      return {
        kind,
        id,
        origin: readPeer(reader),
        name: readName(reader),
        millis: Math.min(reader.uint(2), Limits.noticeMillisMax),
        payload: reader.boolean() ? readPayload(reader) : undefined
      }
    default:
      return { kind, id }
  }
}

const writePeer = (writer: Bytes.Writer, { address, name }: Peer) => writer.text(name).text(address)

const readPeer = (reader: Bytes.Reader): Peer => ({ name: readName(reader), address: readAddress(reader) })

const writeStatus = (writer: Bytes.Writer, status: Status) =>
  writePeer(writer, status).uint(6, status.generation).uint(4, status.incarnation).uint(1, states.indexOf(status.state))

const readStatus = (reader: Bytes.Reader): Status => ({
  name: readName(reader),
  address: readAddress(reader),
  generation: reader.uint(6),
  incarnation: reader.uint(4),
  state: readChoice(reader, states)
})

/** A copy, so that a small payload does not keep a large message in memory. */
const readPayload = (reader: Bytes.Reader): Uint8Array => {
  const payload = reader.blob(4)
  if (payload.length > Limits.payloadBytesMax) throw new Bytes.Malformed("a payload is too large")
  return new Uint8Array(payload)
}

const readChoice = <A>(reader: Bytes.Reader, choices: ReadonlyArray<A>): A => {
  const choice = choices[reader.uint(1)]
  if (choice === undefined) throw new Bytes.Malformed("a kind or a state is not known")
  return choice
}
