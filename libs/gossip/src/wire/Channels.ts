/** Makes an encrypted channel of a connection. docs/reference/gossip-formats.md gives the handshake. */
import { Effect, Semaphore } from "effect"
import * as Crypto from "node:crypto"
import { bufferOf, decode, type Reader, Writer } from "../Bytes.ts"
import * as Cipher from "./Cipher.ts"
import * as Limits from "./Limits.ts"
import { readName } from "./Names.ts"
import type { Connection } from "./Network.ts"
import { type Channel, type Topic, WireError } from "./Wire.ts"

export interface Identity {
  readonly name: string
  readonly secrets: Cipher.Secrets
}

const randomBytes = 32
const unknownKey = 0xfe

export const dial: (connection: Connection, self: Identity, topic: Topic) => Effect.Effect<Channel, WireError> = Effect
  .fnUntraced(function*(connection, self, topic) {
    const secret = self.secrets()[0]!
    const mine = Crypto.randomBytes(randomBytes)
    yield* connection.write(new Writer().uint(1, Cipher.version).uint(4, secret.id).raw(mine).finish())
    const [status] = yield* Effect.mapError(
      connection.read(1),
      ({ message }) => new WireError({ message: `${message}. Check that this is the gossip port of a member` })
    )
    if (status === unknownKey) return yield* otherKey(connection)
    if (status !== Cipher.version) return yield* otherProgram(connection)
    const salt = Buffer.concat([mine, yield* connection.read(randomBytes)])
    const { greeting, receive, send } = frames(connection, self, secret, salt, "dialer")
    const peer = yield* greeting(readName)
    yield* send(new Writer().uint(1, Cipher.topics.indexOf(topic)).text(self.name).finish())
    return { peer, send, receive }
  })

/** The topic is undefined if this version does not have it. */
export const accept: (
  connection: Connection,
  self: Identity
) => Effect.Effect<{ readonly topic: Topic | undefined; readonly channel: Channel }, WireError> = Effect.fnUntraced(
  function*(connection, self) {
    if ((yield* connection.read(1))[0] !== Cipher.version) return yield* otherProgram(connection)
    const hello = bufferOf(yield* connection.read(4 + randomBytes))
    const secret = self.secrets().find(({ id }) => id === hello.readUInt32BE())
    if (secret === undefined) {
      return yield* Effect.andThen(connection.write(Uint8Array.of(unknownKey)), otherKey(connection))
    }
    const mine = Crypto.randomBytes(randomBytes)
    yield* connection.write(new Writer().uint(1, Cipher.version).raw(mine).finish())
    const { greeting, receive, send } = frames(
      connection,
      self,
      secret,
      Buffer.concat([hello.subarray(4), mine]),
      "listener"
    )
    yield* send(new Writer().text(self.name).finish())
    return yield* greeting((reader) => ({
      topic: Cipher.topics[reader.uint(1)],
      channel: { peer: readName(reader), send, receive }
    }))
  }
)

const frames = (
  connection: Connection,
  self: Identity,
  secret: Cipher.Secret,
  salt: Uint8Array,
  role: "dialer" | "listener"
) => {
  const sendKey = Cipher.derive(secret, salt, role)
  const receiveKey = Cipher.derive(secret, salt, role === "dialer" ? "listener" : "dialer")
  const writing = Semaphore.makeUnsafe(1)
  let sent = 0
  let received = 0
  /** Kept here, so that a receive can go on after a timeout. */
  let header: Uint8Array | undefined
  let failure: WireError | undefined

  const end = (cause: string) =>
    Effect.fail(failure ??= new WireError({ message: `The channel with ${connection.remote} has ended: ${cause}` }))
  const tooLarge = (size: number, sizeMax: number) => end(`a message has ${size} bytes, and the limit is ${sizeMax}`)
  const check = Effect.suspend(() => {
    if (failure !== undefined) return Effect.fail(failure)
    return self.secrets().some(({ id }) => id === secret.id) ? Effect.void : end("its key was removed from the ring")
  })

  const receive = Effect.fnUntraced(function*(sizeMax: number) {
    yield* check
    header ??= yield* connection.read(4)
    const size = bufferOf(header).readUInt32BE()
    if (size > sizeMax) return yield* tooLarge(size, sizeMax)
    const sealed = yield* connection.read(size + Cipher.tagBytes)
    const message = Cipher.open(receiveKey, received++, header, sealed)
    header = undefined
    yield* check
    return message ?? (yield* end("a message is not authentic"))
  })

  return {
    send: (message: Uint8Array) =>
      writing.withPermit(Effect.flatMap(check, () =>
        message.length > Limits.messageBytesMax
          ? tooLarge(message.length, Limits.messageBytesMax)
          : connection.write(Cipher.seal(sendKey, sent++, new Writer(4).uint(4, message.length).finish(), message)))),
    receive: Semaphore.makeUnsafe(1).withPermit(Effect.suspend(() => receive(Limits.messageBytesMax))),
    greeting: <A>(read: (reader: Reader) => A) =>
      Effect.flatMap(
        receive(3 + Limits.nameBytesMax),
        (bytes) => Effect.catch(Effect.fromResult(decode(bytes, read)), end)
      )
  }
}

const otherKey = ({ remote }: Connection) =>
  Effect.fail(
    new WireError({
      message: `${remote} has another key ring or another root key: give both sides the same ring and the same root`
    })
  )

const otherProgram = ({ remote }: Connection) =>
  Effect.fail(new WireError({ message: `${remote} does not use this version of the gossip protocol: check the port` }))
