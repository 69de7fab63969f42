import { assert, describe, it } from "@effect/vitest"
import { once } from "node:events"
import { PassThrough } from "node:stream"
import { MessageChannel } from "node:worker_threads"
import * as Channels from "../../src/node/worker/Channels.ts"
import type { ToProgram } from "../../src/node/worker/Messages.ts"

const bytes = Uint8Array.from({ length: 300 }, (_, at) => at)

const messages: ReadonlyArray<ToProgram> = [
  { _tag: "Packet", id: 1, content: bytes.subarray(10) },
  { _tag: "Log", logLevel: "Warn", date: new Date(5), content: { text: "a" } },
  { _tag: "Packet", id: 70_000, content: new Uint8Array(0) },
  { _tag: "Packet", id: 1, content: 4096 },
  { _tag: "Packet", id: 1, content: "end" }
]

const receiveAll = ({ listen }: Channels.Channel<never, ToProgram>): Promise<ReadonlyArray<ToProgram>> =>
  new Promise((resolve) => {
    const received: Array<ToProgram> = []
    listen((message) => received.push(message) === messages.length && resolve(received))
  })

describe("a channel between a program and its member", () => {
  it("keeps the order of bytes and other messages in a pipe, however it cuts them", async () => {
    const written = new PassThrough()
    const read = new PassThrough()
    written.on("data", (chunk: Uint8Array) => chunk.forEach((byte) => read.write(Uint8Array.of(byte))))
    const received = receiveAll(Channels.ofPipe(read))
    messages.forEach(Channels.ofPipe(written).send)
    assert.deepStrictEqual(await received, messages)
  })

  it("drops messages when its pipe has failed", async () => {
    const pipe = new PassThrough()
    const { send } = Channels.ofPipe(pipe)
    await once(pipe.destroy(new Error("EPIPE")), "error")
    messages.forEach(send)
    assert.strictEqual(pipe.writableLength, 0)
  })

  it("leaves the bytes to their sender when it passes them to a thread", async () => {
    const { port1, port2 } = new MessageChannel()
    messages.forEach(Channels.ofPort(port1).send)
    assert.deepStrictEqual(await receiveAll(Channels.ofPort(port2)), messages)
    assert.strictEqual(bytes.length, 300)
    port1.close()
  })
})
