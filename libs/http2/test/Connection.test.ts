/** The rules of RFC 9113 and RFC 7541, and the limits, with frames that no library would send. */
import { assert, describe, it } from "vitest"
import { ClientConnection } from "../src/connection/ClientConnection.ts"
import { type Handler, ignore } from "../src/exchange/Exchange.ts"
import { ErrorCode, Flag, int31Max, preface, Setting, Type } from "../src/frames/Frame.ts"
import { HeaderBlock } from "../src/hpack/HeaderBlock.ts"
import * as Limits from "../src/Limits.ts"
import { Account } from "../src/exchange/Memory.ts"
import { ServerConnection } from "../src/connection/ServerConnection.ts"
import { block, credit, data, frame, headers, RawPeer, reset, seeded, setting, u32 } from "./RawPeer.ts"

/** `/N` gets N bytes after the end of its request, `/early` an answer at once, `/wait` none. `/pause` reads nothing. */
const handler: Handler = (exchange) => {
  const path = exchange.headers.get(":path")!
  const head = new HeaderBlock({ ":status": "200" })
  if (path === "/throw") throw new Error("a defect")
  if (path === "/early") exchange.begin(head, true)
  if (path === "/pause") exchange.setPaused(true)
  return !/^\/\d{1,7}$/.test(path) ? ignore : {
    ...ignore,
    data(_, isLast) {
      if (!isLast) return
      exchange.begin(head, false)
      exchange.write(Buffer.alloc(Number(path.slice(1))))
      exchange.end(new HeaderBlock({ done: "yes" }))
    }
  }
}

const date = () => "Sun, 06 Nov 1994 08:49:37 GMT"
const silent = () => new RawPeer((socket, options) => new ServerConnection(socket, handler, date, options))
const connected = async () => {
  const peer = silent()
  assert.strictEqual(await peer.send(preface, frame(Type.settings, 0, 0)), "settings, credit 0, ack")
  return peer
}

const to = (path: string, more = {}) => block({ ":method": "POST", ":scheme": "http", ":path": path, ...more })
const five = to("/5")
const open = headers(1, five, false)
const begun = frame(Type.headers, 1, 1, five.slice(0, 3))
const answer = (id: number) => `headers ${id}, data ${id} 5, headers ${id} end`
const ping = frame(Type.ping, 0, 0, Buffer.from("12345678"))
const times = (count: number, make: (id: number) => Buffer) =>
  Array.from({ length: count }, (_, at) => make(2 * at + 1))

type Cases = Record<string, ReadonlyArray<Buffer>>

const served: Cases = {
  "padding and priority": [
    frame(Type.headers, 44, 1, [2, 0, 0, 0, 0, 9, ...five, 0, 0]),
    frame(Type.data, 9, 1, [1, 7, 0])
  ],
  "CONTINUATION": [begun, frame(Type.continuation, 0, 1), frame(Type.continuation, 4, 1, five.slice(3))],
  "trailers": [open, data(1, Limits.frameBytesMax), headers(1, block({ a: "b" }))],
  "unknown frames and flags, and the reserved bit": [
    frame(99, 0, 0, [1]),
    frame(Type.headers, 0x45, 2 ** 31 + 1, five)
  ],
  "PRIORITY on a higher stream": [frame(Type.priority, 0, 9, [0, 0, 0, 0, 1]), headers(1, five)],
  "two sizes of the table": [headers(1, [0x20, 0x3f, 0xe1, 0x1f, ...five])],
  "a right content-length": [headers(1, to("/5", { "content-length": "3" }), false), data(1, 1), data(1, 2, true)],
  "late frames": [headers(1, five), data(1, 1), credit(1, 5), reset(1), headers(1, block({ a: "b" }))]
}

const endsConnection: Partial<Record<keyof typeof ErrorCode, Cases>> = {
  protocol: {
    "DATA on stream 0": [data(0, 1)],
    "DATA on an idle stream": [data(1, 1)],
    "a reset of an idle stream": [reset(1)],
    "credit for an idle stream": [credit(1, 1)],
    "an even stream": [headers(2, five)],
    "a lower stream": [headers(5, five, false), headers(3, five)],
    "too much padding": [open, frame(Type.data, Flag.padded, 1, [2, 0])],
    "a frame within a header block": [begun, frame(99, 0, 1)],
    "CONTINUATION of another stream": [begun, frame(Type.continuation, 4, 3)],
    "CONTINUATION alone": [open, frame(Type.continuation, 4, 1)],
    "PING on a stream": [frame(Type.ping, 0, 1, Buffer.alloc(8))],
    "SETTINGS on a stream": [frame(Type.settings, 0, 1)],
    "push": [frame(Type.pushPromise, 4, 1, u32(2))],
    "ENABLE_PUSH 2": [setting(Setting.enablePush, 2)],
    "a tiny frame size": [setting(Setting.frameSize, 16_383)],
    "no credit": [credit(0, 0)]
  },
  frameSize: {
    "a large frame": [open, data(1, Limits.frameBytesMax + 1)],
    "HEADERS without their priority": [frame(Type.headers, 36, 1, [0])],
    "a short PING": [frame(Type.ping, 0, 0, [1])],
    "a short reset": [open, frame(Type.reset, 0, 1, [1])],
    "a short GOAWAY": [frame(Type.goAway, 0, 0, [1])],
    "half a setting": [frame(Type.settings, 0, 0, [0, 1, 0])]
  },
  flowControl: {
    "too much credit": [credit(0, int31Max)],
    "a setting that overflows a window": [open, credit(1, 1), setting(Setting.initialWindow, int31Max)]
  },
  compression: {
    "index 0": [headers(1, [0x80])],
    "an index behind the table": [headers(1, [0x80 + 62])],
    "an entry that was evicted": [headers(1, [...five, 0x40, 1, 97, 0], false), headers(3, [0x20, ...five, 0x80 + 62])],
    "a late size of the table": [headers(1, [...five, 0x20])],
    "a large table": [headers(1, [0x3f, 0xe2, 0x1f])],
    "an endless number": [headers(1, [255, 255, 255, 255, 255, 1])],
    "half a field": [headers(1, [4, 5, 47])],
    "long Huffman padding": [headers(1, [4, 0x82, 0x1f, 0xff])],
    "Huffman padding of zeros": [headers(1, [4, 0x81, 0x18])],
    "the Huffman end mark": [headers(1, [4, 0x84, 255, 255, 255, 255])]
  },
  enhanceYourCalm: {
    "endless CONTINUATION": [begun, ...times(9, () => frame(Type.continuation, 0, 1))],
    "too many PINGs": times(Limits.pointsMax + 1, () => ping),
    "too many empty frames": [open, ...times(Limits.pointsMax + 1, () => data(1, 0))],
    "too many resets": times(Limits.pointsMax + 1, (id) => Buffer.concat([headers(id, to("/wait")), reset(id)])),
    "too many broken streams": times(1001, (id) => Buffer.concat([headers(id, to("/wait")), credit(id, 0)])),
    "credit byte by byte": [
      setting(Setting.initialWindow, 0),
      headers(1, to("/20000")),
      ...times(Limits.pointsMax + 1, () => credit(1, 1))
    ],
    "headers that decode to megabytes": [headers(1, [...five, ...Buffer.alloc(16_000, 0x90)])]
  },
  internal: { "a handler that throws": [headers(1, to("/throw"))] }
}

const endsStream: typeof endsConnection = {
  protocol: {
    "a capital letter": [headers(1, [...five, 0, 1, 65, 0])],
    "an unknown pseudo field": [headers(1, to("/5", { ":a": "b" }))],
    "a status": [headers(1, to("/5", { ":status": "200" }))],
    "a late pseudo field": [headers(1, to("/5", { a: "b", ":authority": "c" }))],
    "two methods": [headers(1, [0x82, ...five])],
    "no method": [headers(1, five.slice(1))],
    "an empty path": [headers(1, to(""))],
    "a field of HTTP/1": [headers(1, to("/5", { connection: "close" }))],
    "another te": [headers(1, to("/5", { te: "gzip" }))],
    "a line break": [headers(1, to("/5", { a: "b\nc" }))],
    "a short body": [headers(1, to("/5", { "content-length": "3" }), false), data(1, 2, true)],
    "a long body": [headers(1, to("/5", { "content-length": "3" }), false), data(1, 4)],
    "trailers without an end": [open, headers(1, block({ a: "b" }), false)]
  },
  streamClosed: { "DATA after the end": [headers(1, to("/wait")), data(1, 1)] },
  flowControl: {
    "too much credit": [open, credit(1, int31Max)],
    "more than the window": [headers(1, to("/pause"), false), ...times(65, () => data(1, Limits.frameBytesMax))]
  }
}

const listed = (table: typeof endsConnection) =>
  Object.entries(table).flatMap(([code, cases]) =>
    Object.entries(cases).map(([name, frames]) => [name, ErrorCode[code as keyof typeof ErrorCode], frames] as const)
  )

describe("a server", () => {
  it.each(Object.entries(served))("serves a request with %s, also byte by byte", async (_, frames) => {
    const whole = Buffer.concat(frames)
    for (const chunks of [[whole], Array.from(whole, (byte) => Buffer.of(byte))]) {
      assert.strictEqual(await (await connected()).send(...chunks), answer(1))
    }
  })

  it.each(listed(endsConnection))("ends the connection after %s with error %i", async (_, code, frames) => {
    const peer = await connected()
    assert.match((await peer.send(...frames)).slice(-40), new RegExp(`goaway \\d+ error ${code}$`))
    await peer.pass(2 * Limits.lingerMillis)
    assert.isTrue(peer.socket.destroyed)
    assert.strictEqual(peer.account.bytes, 0)
  })

  it.each(listed(endsStream))("ends only the stream after %s with error %i", async (_, code, frames) => {
    assert.strictEqual(
      await (await connected()).send(...frames, headers(3, five)),
      `reset 1 error ${code}, ${answer(3)}`
    )
  })

  it("reads the same header block anew after the table has changed", async () => {
    const peer = await connected()
    const adding = (digit: number) => [0x83, 0x86, 0x44, 2, 47, 48 + digit]
    const newest = [0x83, 0x86, 0x80 + 62]
    const sent = await peer.send(headers(1, adding(1)), headers(3, newest), headers(5, adding(2)), headers(7, newest))
    assert.deepStrictEqual(sent.match(/data \d \d/g), ["data 1 1", "data 3 1", "data 5 2", "data 7 2"])
  })

  it("follows a window that shrinks below zero, and sends trailers after the data", async () => {
    const peer = await connected()
    assert.strictEqual(await peer.send(setting(Setting.initialWindow, 3), headers(1, five)), "ack, headers 1, data 1 3")
    assert.strictEqual(await peer.send(setting(Setting.initialWindow, 2), credit(1, 2)), "ack, data 1 1")
    assert.strictEqual(await peer.send(setting(Setting.initialWindow, 3)), "ack, data 1 1, headers 1 end")
  })

  it("lets a small answer pass a large one, and drops the rest of a stream that was reset", async () => {
    const peer = await connected()
    await peer.send(setting(Setting.initialWindow, 1e6), headers(1, to("/900000")), headers(3, five))
    assert.strictEqual(await peer.send(credit(0, 16_389)), "data 1 16384, data 3 5, headers 3 end")
    assert.strictEqual(await peer.send(reset(1), credit(0, 1e6)), "")
    assert.strictEqual(peer.account.bytes, 0)
  })

  it("resets a stream after an early answer, and gives back the credit of what it drops", async () => {
    const peer = await connected()
    assert.strictEqual(await peer.send(headers(1, to("/early"), false)), "headers 1 end")
    assert.strictEqual(await peer.pass(Limits.lingerMillis), "reset 1 error 0")
    const full = data(1, Limits.frameBytesMax)
    assert.strictEqual(await peer.send(...times(256, () => full)), "credit 0")
  })

  it("lets a client go on that expects status 100", async () => {
    const peer = await connected()
    assert.strictEqual(await peer.send(headers(1, to("/5", { expect: "100-continue" }), false)), "headers 1")
    assert.strictEqual(await peer.send(data(1, 1, true)), answer(1))
  })

  it("keeps memory for connections that hold little", () => {
    const total = { bytes: 0 }
    for (const account of [1, 2, 3].map(() => new Account(total))) while (account.hasRoom(1e5)) account.add(1e5)
    assert.deepStrictEqual([1e6, 1e7].map((bytes) => new Account(total).hasRoom(bytes)), [true, false])
  })

  it("refuses a stream beyond its limit, or beyond its memory", async () => {
    const many = times(Limits.streamsMax + 1, (id) => headers(id, to("/wait")))
    assert.strictEqual(await (await connected()).send(...many), `reset ${2 * Limits.streamsMax + 1} error 7`)
    const peer = await connected()
    peer.account.add(Limits.connectionBytesMax)
    assert.strictEqual(await peer.send(open), "reset 1 error 7")
  })

  it("takes any number of PINGs that come with work", async () => {
    const peer = await connected()
    const calls = times(2 * Limits.pointsMax, (id) => Buffer.concat([headers(id, to("/early")), ping]))
    assert.notInclude(await peer.send(...calls), "goaway")
  })

  it("serves requests that cross its first GOAWAY, and ends after the last one", async () => {
    const peer = await connected()
    peer.connection.stop()
    assert.strictEqual(await peer.send(), `goaway ${int31Max} error 0, ping farewell`)
    assert.strictEqual(await peer.send(open, frame(Type.ping, 1, 0, Buffer.from("farewell"))), "goaway 1 error 0")
    assert.strictEqual(await peer.send(headers(3, five), data(1, 0, true)), answer(1))
    assert.isTrue(peer.socket.writableEnded)
  })

  it("ends what makes no progress", async () => {
    const mute = silent()
    await mute.pass(Limits.handshakeMillis + 3 * Limits.lingerMillis)
    assert.isTrue(mute.socket.destroyed)
    const peer = await connected()
    await peer.send(open, headers(3, to("/900000")))
    assert.strictEqual(await peer.pass(Limits.stallMillis + 1000), "reset 1 error 8, reset 3 error 8")
    assert.strictEqual(await peer.pass(Limits.silenceMillis + 1000), "ping liveness, goaway 3 error 0")
  })

  it("stops reading from a client that does not read, and ends its connection", async () => {
    const peer = await connected()
    peer.isReading = false
    await peer.send(ping)
    await peer.send(...times(40_000, (id) => headers(id, to("/early"))))
    assert.isBelow(peer.connection.output.size, Limits.outputBytesMax + 100)
    await peer.pass(Limits.stallMillis + 3 * Limits.lingerMillis)
    assert.isTrue(peer.socket.destroyed)
  })

  it("survives damaged bytes, and frees all that it held", async () => {
    const samples = Object.values(served).map((frames) =>
      Buffer.concat([...frames, ping, setting(4, 1), headers(3, five)])
    )
    const below = seeded(1)
    for (let round = 0; round < 3000; round++) {
      const bytes = Buffer.from(samples[below(samples.length)]!)
      for (let left = 1 + below(3); left > 0; left--) bytes[below(bytes.length)] = below(below(2) ? 10 : 256)
      const peer = await connected()
      const cut = below(bytes.length)
      assert.notMatch(await peer.send(bytes.subarray(0, cut), bytes.subarray(cut)), /error 2\b/, `round ${round}`)
      peer.connection.destroy("done")
      assert.strictEqual(peer.account.bytes, 0)
    }
  })
})

describe("a client", () => {
  it("waits at the limit of streams, skips status 1xx, and reports what a GOAWAY leaves undone as refused", async () => {
    const peer = new RawPeer((socket, options) => new ClientConnection(socket, options))
    const ends: Array<string> = []
    for (const name of "abcd") {
      peer.connection.request({
        ...ignore,
        opened: (stream) => stream.begin(new HeaderBlock({ ":path": "/" }), true),
        closed: (code) => ends.push(`${name}${code}`)
      })
    }
    assert.match(await peer.send(setting(Setting.streamsMax, 2)), /ack, headers 1 end, headers 3 end$/)
    const ok = block({ ":status": "200" })
    assert.strictEqual(await peer.send(headers(1, block({ ":status": "103" }), false), headers(1, ok)), "headers 5 end")
    await peer.send(frame(Type.goAway, 0, 0, [...u32(3), ...u32(0)]), headers(3, ok))
    assert.sameMembers(ends, ["a0", "b0", "c7", "d7"])
    assert.isTrue(peer.socket.writableEnded)
  })
})
