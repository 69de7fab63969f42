/**
 * The first frame in each direction of a connection. The side that dials sends a hello, and the other side answers it.
 * Other frames follow only after that.
 *
 * Hello, big-endian: magic "dkvp", lowest and highest supported protocol version u16 each, kind u8, cluster id u64,
 * sender u64, intended receiver u64. Two optional u8 follow, each 1 for yes: the sender keeps the cluster at its level, and it
 * takes traces. After both, a sender with a token (`TokenCheck`) adds its challenge, and then its proof. Answer: code u8, lowest and highest supported version u16 each, chosen version u16, explanation UTF-8.
 *
 * Versions: both sides use the highest version that both support. If there is none, a newer peer is refused with
 * `VersionTooNew` and an older one with `VersionTooOld`. The refusal contains our range of versions, so both logs name
 * the side to upgrade. This must work between all versions. So the magic, versions and kind of a hello, and the first
 * seven bytes of an answer, never move. Later versions append fields, and older versions ignore them.
 *
 * A protocol version is also a level of the cluster (`ClusterLevel` of @dkv/raft). The highest version in a hello
 * announces the level that the sender is ready for. Once a cluster has reached a level, its members no longer offer the
 * versions below it. The versions before those of the last release are never offered, whatever the level.
 */
import { Effect } from "effect"
import { ClusterLevel } from "@dkv/raft"
import type { MemberId } from "@dkv/raft"
import type { ConnectionError } from "./Connection.ts"
import * as Connection from "./Connection.ts"
import { FrameType } from "./Frame.ts"

/** Lowest and highest protocol version that a program supports. */
export interface Versions {
  readonly min: number
  readonly max: number
}

/** The versions that this program supports. */
export const versions: Versions = { min: ClusterLevel.previous, max: ClusterLevel.known }

/** What a connection is for. These numbers are sent over the network. */
export const Kind = { raft: 1, bulk: 2, control: 3 } as const
export type Kind = keyof typeof Kind

export interface Hello {
  readonly versions: Versions
  readonly kind: Kind
  /** 16 hexadecimal digits, like the member ids. All three ids are `unknownId` on a control connection. */
  readonly clusterId: string
  readonly from: MemberId
  readonly to: MemberId
  /** Default false. The sender keeps the cluster at its present level, although it knows a higher one. */
  readonly keepsLevel?: boolean
  /** Default false. The sender exports traces, and knows the message with the ids of sampled calls. */
  readonly takesTraces?: boolean
  /** The sender wants a proof of the token in the answer. */
  readonly challenge?: Uint8Array | undefined
  /** For the challenge of an earlier refusal. Only beside `challenge`. */
  readonly proof?: Uint8Array | undefined
}

export const unknownId = "0000000000000000"

/**
 * Why a connection was refused.
 *
 * - `VersionTooOld`, `VersionTooNew`: the peer supports only versions before, or after, ours. Upgrade the older of the
 *   two.
 * - `WrongCluster`: the peer belongs to another cluster. `WrongMember`: the address belongs to another member than
 *   intended.
 * - `Unknown`: the peer is not in the configuration (yet). `Removed`: the peer was removed from it.
 * - `NotReady`: this member does not serve this kind of connection yet. Try again soon.
 * - `Busy`: a limit was reached. Try again later.
 * - `Untrusted`: the peer does not use TLS, or its certificate is not accepted.
 * - `NoToken`: the peer has to prove the token of a system user. The explanation is the challenge, in hexadecimal.
 */
export const Refusal = {
  VersionTooOld: 1,
  VersionTooNew: 2,
  WrongCluster: 3,
  WrongMember: 4,
  Unknown: 5,
  Removed: 6,
  NotReady: 7,
  Busy: 8,
  Untrusted: 9,
  NoToken: 10
} as const
export type Refusal = keyof typeof Refusal

/** Whether members refuse each other like this for a moment while one of them starts, joins, leaves or is replaced. */
export const isUsual = (refusal: string | undefined): boolean =>
  refusal === "NotReady" || refusal === "Unknown" || refusal === "Removed" || refusal === "WrongMember"

export interface Refused {
  readonly reason: Refusal
  readonly message: string
}

/** The decoded answer to a hello. Code 0 accepts; any other code refuses, also one that this version does not know. */
export interface Answer {
  readonly code: number
  readonly versions: Versions
  readonly version: number
  readonly message: string
}

const magic = 0x646b_7670
const helloBytes = 33
const challengeAt = helloBytes + 2
const proofAt = challengeAt + 16
const proofEnd = proofAt + 32
const answerBytes = 7

export const encodeHello = (hello: Hello): Uint8Array => {
  const ofToken = [...hello.challenge ?? [], ...hello.proof ?? []]
  const flags = hello.takesTraces === true || ofToken.length > 0 ? 2 : hello.keepsLevel === true ? 1 : 0
  const bytes = new Uint8Array(helloBytes + flags + ofToken.length)
  bytes.set(ofToken, helloBytes + flags)
  const view = new DataView(bytes.buffer)
  view.setUint32(0, magic)
  view.setUint16(4, hello.versions.min)
  view.setUint16(6, hello.versions.max)
  view.setUint8(8, Kind[hello.kind])
  writeId(view, 9, hello.clusterId)
  writeId(view, 17, hello.from)
  writeId(view, 25, hello.to)
  if (hello.keepsLevel === true) view.setUint8(helloBytes, 1)
  if (hello.takesTraces === true) view.setUint8(helloBytes + 1, 1)
  return bytes
}

/**
 * Returns undefined if `bytes` is not a hello. If it is shorter than ours, only the fields common to all versions are
 * read.
 */
export const decodeHello = (bytes: Uint8Array): Hello | undefined => {
  if (bytes.length < 9) return undefined
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
  const kind = kinds.get(view.getUint8(8))
  const min = view.getUint16(4)
  const max = view.getUint16(6)
  if (view.getUint32(0) !== magic || min > max || kind === undefined) return undefined
  const known = bytes.length >= helloBytes
  return {
    versions: { min, max },
    kind,
    clusterId: known ? readId(view, 9) : unknownId,
    from: known ? readId(view, 17) : unknownId,
    to: known ? readId(view, 25) : unknownId,
    ...(bytes[helloBytes] === 1 ? { keepsLevel: true } : {}),
    ...(bytes[helloBytes + 1] === 1 ? { takesTraces: true } : {}),
    ...bytes.length >= proofAt && { challenge: bytes.slice(challengeAt, proofAt) },
    ...bytes.length >= proofEnd && { proof: bytes.slice(proofAt, proofEnd) }
  }
}

export const encodeAnswer = (answer: Answer): Uint8Array => {
  const text = new TextEncoder().encode(answer.message)
  const bytes = new Uint8Array(answerBytes + text.length)
  const view = new DataView(bytes.buffer)
  view.setUint8(0, answer.code)
  view.setUint16(1, answer.versions.min)
  view.setUint16(3, answer.versions.max)
  view.setUint16(5, answer.version)
  bytes.set(text, answerBytes)
  return bytes
}

export const decodeAnswer = (bytes: Uint8Array): Answer | undefined => {
  if (bytes.length < answerBytes) return undefined
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
  return {
    code: view.getUint8(0),
    versions: { min: view.getUint16(1), max: view.getUint16(3) },
    version: view.getUint16(5),
    message: new TextDecoder().decode(bytes.subarray(answerBytes))
  }
}

/** The name of a refusal code, or undefined if this version does not know the code. */
export const refusalOf = (code: number): Refusal | undefined => refusals.get(code)

/** The highest version that both sides support, or a refusal if there is none. */
export const chooseVersion = (ours: Versions, theirs: Versions): number | Refused => {
  if (theirs.max < ours.min) {
    const advice = isTooOldToMix(theirs) ? stopFirst : "upgrade the peer"
    return {
      reason: "VersionTooOld",
      message: `this member supports protocol versions ${range(ours)}, the peer only ${range(theirs)}: ${advice}`
    }
  }
  if (theirs.min > ours.max) {
    return {
      reason: "VersionTooNew",
      message: `this member supports protocol versions ${range(ours)}, the peer only ${
        range(theirs)
      }: upgrade this member`
    }
  }
  return Math.min(ours.max, theirs.max)
}

/** Why the other side has refused. A release that is too old would advise to upgrade only itself. */
export const explanationOf = (answer: Answer): string =>
  isTooOldToMix(answer.versions)
    ? `it supports only protocol versions ${range(answer.versions)}: ${stopFirst}`
    : answer.message

const isTooOldToMix = ({ max }: Versions): boolean => max < versions.min

const stopFirst = "a rolling upgrade is supported from 0.4.0 only. Stop all members, upgrade them, and start them again"

/** The accepting side: reads the hello. Fails with `Protocol` if the first frame is not a hello. */
export const receiveHello = Effect.fnUntraced(function*(
  connection: Connection.Connection
): Effect.fn.Return<Hello, ConnectionError> {
  yield* connection.receive
  const hello = connection.frames.type === FrameType.Hello ? decodeHello(connection.frames.message) : undefined
  if (hello === undefined) return yield* Connection.protocolError("did not begin with a hello")
  return hello
})

export const sendAnswer = (connection: Connection.Connection, answer: Answer): Effect.Effect<void, ConnectionError> =>
  connection.send(FrameType.Answer, [encodeAnswer(answer)])

/** The dialling side: sends the hello and waits for the answer. */
export const greet = Effect.fnUntraced(function*(
  connection: Connection.Connection,
  hello: Hello
): Effect.fn.Return<Answer, ConnectionError> {
  yield* connection.send(FrameType.Hello, [encodeHello(hello)])
  yield* connection.receive
  const answer = connection.frames.type === FrameType.Answer ? decodeAnswer(connection.frames.message) : undefined
  if (answer === undefined) return yield* Connection.protocolError("did not answer the hello")
  if (answer.code === 0 && (answer.version < hello.versions.min || answer.version > hello.versions.max)) {
    return yield* Connection.protocolError(`chose protocol version ${answer.version}, which was not offered`)
  }
  return answer
})

const kinds: ReadonlyMap<number, Kind> = new Map(
  (Object.keys(Kind) as ReadonlyArray<Kind>).map((kind) => [Kind[kind], kind])
)

const refusals: ReadonlyMap<number, Refusal> = new Map(
  (Object.keys(Refusal) as ReadonlyArray<Refusal>).map((reason) => [Refusal[reason], reason])
)

const range = (versions: Versions): string =>
  versions.min === versions.max ? `${versions.min}` : `${versions.min} to ${versions.max}`

const writeId = (view: DataView, at: number, id: string): void => {
  view.setUint32(at, Number.parseInt(id.slice(0, 8), 16))
  view.setUint32(at + 4, Number.parseInt(id.slice(8), 16))
}

const readId = (view: DataView, at: number): string =>
  view.getUint32(at).toString(16).padStart(8, "0") + view.getUint32(at + 4).toString(16).padStart(8, "0")
