/** Hand-made frames for a connection in memory, whose time passes only on request. */
import { Duplex } from "node:stream"
import { setImmediate } from "node:timers/promises"
import type { Connection, Options } from "../src/connection/Connection.ts"
import { Flag, Type } from "../src/frames/Frame.ts"
import { type Fields, HeaderBlock } from "../src/hpack/HeaderBlock.ts"
import * as Limits from "../src/Limits.ts"
import { Account } from "../src/exchange/Memory.ts"

export const u32 = (value: number): Array<number> => [24, 16, 8, 0].map((shift) => (value >>> shift) & 255)

export const frame = (type: number, flags: number, id: number, payload: Iterable<number> = []): Buffer => {
  const bytes = [...payload]
  return Buffer.from([...u32(bytes.length).slice(1), type, flags, ...u32(id), ...bytes])
}

export const block = (fields: Fields): Array<number> => [...new HeaderBlock(fields).bytes]
export const headers = (id: number, bytes: Array<number>, isLast = true) =>
  frame(Type.headers, Flag.endHeaders | Number(isLast), id, bytes)
export const data = (id: number, size: number, isLast = false) =>
  frame(Type.data, Number(isLast), id, Buffer.alloc(size))
export const setting = (id: number, value: number) => frame(Type.settings, 0, 0, [0, id, ...u32(value)])
export const credit = (id: number, bytes: number) => frame(Type.windowUpdate, 0, id, u32(bytes))
export const reset = (id: number, code = 8) => frame(Type.reset, 0, id, u32(code))

/** Numbers below `bound`, the same for the same seed. */
export const seeded = (seed: number) => (bound: number): number => {
  seed = (Math.imul(seed, 1_664_525) + 1_013_904_223) >>> 0
  return Math.floor(seed / 2 ** 32 * bound)
}

export class RawPeer<C extends Connection> {
  readonly account = new Account()
  readonly connection: C
  isReading = true
  private received: Array<Buffer> = []
  readonly socket = new Duplex({
    read() {},
    write: (chunk: Buffer, _, done) => {
      if (chunk.toString("latin1", 0, 4) !== "PRI ") this.received.push(chunk)
      if (this.isReading) process.nextTick(done)
    }
  })

  constructor(make: (socket: Duplex, options: Options) => C) {
    this.connection = make(this.socket, { account: this.account, onClosed() {} })
  }

  /** Returns the frames that the connection has sent since the last call, as text. */
  async send(...chunks: ReadonlyArray<Buffer>): Promise<string> {
    for (const chunk of chunks) this.socket.push(chunk)
    await setImmediate()
    const lines: Array<string> = []
    for (let rest = Buffer.concat(this.received.splice(0)); rest.length > 0;) {
      const end = 9 + rest.readUIntBE(0, 3)
      lines.push(textOf(rest[3]!, rest[4]!, rest.readUInt32BE(5), rest.subarray(9, end)))
      rest = rest.subarray(end)
    }
    return lines.join(", ")
  }

  async pass(millis: number): Promise<string> {
    for (let passed = 0; passed < millis; passed += Limits.checkMillis) {
      this.connection.tick()
      await setImmediate()
    }
    return this.send()
  }
}

const textOf = (type: number, flags: number, id: number, payload: Buffer): string => {
  const end = flags & 1 ? " end" : ""
  switch (type) {
    case Type.data:
      return `data ${id} ${payload.length}${end}`
    case Type.headers:
      return `headers ${id}${end}`
    case Type.reset:
      return `reset ${id} error ${payload.readUInt32BE(0)}`
    case Type.goAway:
      return `goaway ${payload.readUInt32BE(0)} error ${payload.readUInt32BE(4)}`
    case Type.windowUpdate:
      return `credit ${id}`
    case Type.ping:
      return `${flags & 1 ? "pong" : "ping"} ${payload}`
    default:
      return flags & 1 ? "ack" : "settings"
  }
}
