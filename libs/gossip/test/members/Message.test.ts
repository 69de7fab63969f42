import { assert, describe, it } from "@effect/vitest"
import { Effect, Random, Result } from "effect"
import { Reader } from "../../src/Bytes.ts"
import * as Chance from "../../src/members/Chance.ts"
import * as Coordinate from "../../src/members/Coordinate.ts"
import { Detector } from "../../src/members/Detector.ts"
import * as Limits from "../../src/members/Limits.ts"
import * as Message from "../../src/members/Message.ts"
import { Rumors } from "../../src/members/Rumors.ts"
import { addressBytesMax, nameBytesMax, payloadBytesMax } from "../../src/wire/Limits.ts"

const chance = Effect.runSync(Random.withSeed(Random.Random.useSync((service) => service), 1))
const random = () => chance.nextDoubleUnsafe()
const below = (count: number) => Math.floor(random() * count)
const pick = <A>(items: ReadonlyArray<A>) => items[below(items.length)]!
const bytes = (length: number) => Uint8Array.from({ length }, () => pick([0, 255, below(256)]))
const longest = { name: "n".repeat(nameBytesMax), address: ":1".padStart(addressBytesMax, "h") }
const peer = () =>
  pick([longest, { ...longest, name: "ü".repeat(nameBytesMax / 2) }, { name: "a", address: "[::1]:1" }])

const any = (): Message.Message => {
  const id = Chance.id(random)
  const status = {
    ...peer(),
    generation: below(2),
    incarnation: pick([0, 1, Limits.incarnationMax]),
    state: pick(Message.states)
  }
  const payload = pick([undefined, new Uint8Array(Limits.inlineBytesMax)])
  return pick<Message.Message>([
    { kind: "status", id, status },
    { kind: "ping", id, name: peer().name },
    { kind: "ack", id, status, digest: below(2 ** 32), coordinate: Coordinate.read(new Reader(bytes(24))) },
    { kind: "relay", id, target: peer() },
    { kind: "response", id, payload: bytes(below(9)) },
    { kind: pick(["event", "query"] as const), id, origin: peer(), name: peer().name, millis: below(60_000), payload },
    { kind: pick(["nack", "receipt", "fetch"] as const), id }
  ])
}

describe("messages of members", () => {
  it("are read as they were written, and each fits a packet", () => {
    for (let run = 0; run < 300; run++) {
      const messages = [any(), any()]
      assert.deepEqual(Result.getOrThrow(Message.decode(Message.encode(messages))), messages)
      assert.isAtMost(Message.encode([any()]).length, payloadBytesMax)
    }
  })

  it("cause no exception and no invalid packet, however they are damaged", () => {
    const ignore = () => {}
    const transmit = (_address: string, packet: Uint8Array) =>
      assert.isTrue(packet.length <= payloadBytesMax && Result.isSuccess(Message.decode(packet)))
    const detector = new Detector({
      self: longest,
      random,
      transmit,
      notices: new Rumors(),
      nowMillis: () => 0,
      onChange: ignore,
      warn: ignore,
      exchange: ignore
    })
    for (let run = 0; run < 2000; run++) {
      const whole = Message.encode([any(), any()])
      const damaged = pick([whole.with(below(whole.length), below(256)), whole.subarray(0, below(whole.length))])
      for (const message of Result.getOrElse(Message.decode(damaged), () => [])) detector.receive(peer(), message)
      detector.tick()
    }
  })

  it("cannot bring control characters into a name", () => {
    assert.isTrue(Result.isFailure(Message.decode(Message.encode([{ kind: "ping", id: 1, name: "a\x1b[2J" }]))))
  })

  it("cannot spoil a coordinate for long, whatever their bytes are", () => {
    let own = Coordinate.origin
    let other = Coordinate.origin
    for (let run = 0; run < 1000; run++) {
      own = Coordinate.observe(own, Coordinate.read(new Reader(bytes(24))), pick([0, 20, 1000]), random)
    }
    for (let run = 0; run < 1000; run++) {
      own = Coordinate.observe(own, other, 20, random)
      other = Coordinate.observe(other, own, 20, random)
    }
    assert.closeTo(Coordinate.distanceMillis(own, other), 20, 4)
  })
})
