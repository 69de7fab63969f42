/**
 * What both sides of an HTTP/2 connection do: settings (RFC 9113 §6.5), flow control (§6.9), errors (§5.4), and the
 * budget against frames that carry no work (§10.5). It is synchronous, and its time advances only by `tick`.
 */
import type { Duplex } from "node:stream"
import { CallMap } from "./CallMap.ts"
import {
  empty,
  ErrorCode,
  Flag,
  initialWindowBytes,
  int31Max,
  preface,
  Setting,
  Type,
  Violation
} from "../frames/Frame.ts"
import { FrameReader, type Frames } from "./FrameReader.ts"
import type { HeaderBlock } from "../hpack/HeaderBlock.ts"
import type { Decoded } from "../hpack/HeaderDecoder.ts"
import type { Http2Stream } from "./Http2Stream.ts"
import * as Limits from "../Limits.ts"
import type { Account } from "../exchange/Memory.ts"
import { Output } from "../frames/Output.ts"

export interface Options {
  readonly account: Account
  /** Called once, when the socket has closed. `defect` is what a listener has thrown. */
  readonly onClosed: (reason: string, defect: unknown) => void
}

/** Mutable. It owns the socket. */
export abstract class Connection implements Frames {
  readonly output: Output
  readonly account: Account
  /** Milliseconds since the connection began. */
  now = 0
  /** The window of a new stream. */
  initialWindow = initialWindowBytes
  /** Why the connection has ended. */
  endReason: string | undefined
  protected readonly streams = new CallMap<number, Http2Stream>()
  protected readonly reader: FrameReader
  /** The highest stream that the client has opened. */
  protected lastId = 0
  protected streamsMax = Infinity
  private readonly socket: Duplex
  /** Streams with data and credit of their own, in the order in which they send. */
  private readonly ready = new Set<Http2Stream>()
  private isPumping = false
  private sendWindow = initialWindowBytes
  private owedBytes = 0
  private points = Limits.pointsMax
  private writtenAt = 0
  private endedAt = 0
  private defect: unknown

  constructor(socket: Duplex, isServer: boolean, { account, onClosed }: Options) {
    this.socket = socket
    this.account = account
    this.reader = new FrameReader(this, isServer)
    this.output = new Output(socket, () => {
      this.writtenAt = this.now
      if (socket.isPaused()) socket.resume()
      this.pump()
    })
    if (!isServer) socket.write(preface)
    this.output.settings([
      isServer ? [Setting.streamsMax, Limits.streamsMax] : [Setting.enablePush, 0],
      [Setting.initialWindow, Limits.streamWindowBytes],
      [Setting.headerListSize, Limits.headerBytesMax]
    ])
    this.output.number(Type.windowUpdate, 0, Limits.connectionWindowBytes - initialWindowBytes)
    socket.on("data", (chunk: Buffer) => {
      this.read(chunk)
      // If both sides stopped reading, each would wait for the other.
      if (isServer && this.output.size > Limits.outputBytesMax) socket.pause()
    })
    socket.on("error", (error) => this.end(reasonOf(error)))
    socket.once("end", () => this.end("the other side closed the connection"))
    socket.once("close", () => {
      this.end("the connection was closed")
      onClosed(this.endReason!, this.defect)
    })
  }

  /** The bytes of the headers that begin a request or a response. */
  encodeHead(head: HeaderBlock): Uint8Array {
    return head.bytes
  }

  abstract onHeaders(id: number, decoded: Decoded, isLast: boolean): void
  abstract onGoAway(lastId: number, code: number, message: string): void
  /** The stream has sent its last frame. */
  abstract onSent(stream: Http2Stream): void
  /** The stream has received its last frame. */
  abstract onReceived(stream: Http2Stream): void

  onData(id: number, bytes: Buffer, windowBytes: number, isLast: boolean): void {
    // Credit returns on arrival. Otherwise many half-received messages could wait for each other.
    this.owedBytes += windowBytes
    if (this.owedBytes >= Limits.connectionWindowBytes / 4) {
      this.output.number(Type.windowUpdate, 0, this.owedBytes)
      this.owedBytes = 0
    }
    const stream = this.find(id)
    if (bytes.length === 0 && (!isLast || stream === undefined)) this.charge(1)
    stream?.receive(bytes, windowBytes, isLast)
  }

  onReset(id: number, code: number): void {
    this.charge(1)
    this.find(id)?.close(code)
  }

  onSettings(entries: Buffer): void {
    this.charge(1 + (this.streams.size >> 4))
    let window = this.initialWindow
    for (let at = 0; at < entries.length; at += 6) {
      const id = entries.readUInt16BE(at)
      const value = entries.readUInt32BE(at + 2)
      if (id === Setting.tableSize) this.output.owesTableSize = true
      else if (id === Setting.streamsMax) this.streamsMax = value
      else if (id === Setting.initialWindow) window = checkWindow(value)
      else if (
        id === Setting.enablePush
          ? value > 1
          : id === Setting.frameSize && (value < 2 ** 14 || value >= 2 ** 24)
      ) {
        throw new Violation(ErrorCode.protocol, `setting ${id} cannot be ${value}`)
      }
    }
    this.output.frame(Type.settings, Flag.ack, 0, empty)
    for (const stream of this.streams.values()) {
      stream.sendWindow = checkWindow(stream.sendWindow + window - this.initialWindow)
      if (stream.hasQueued) this.ready.add(stream)
    }
    this.initialWindow = window
    this.pump()
  }

  onPing(payload: Buffer, isAck: boolean): void {
    this.charge(1)
    if (!isAck) this.output.frame(Type.ping, Flag.ack, 0, payload)
  }

  onWindowUpdate(id: number, increment: number): void {
    const stream = id === 0 ? undefined : this.find(id)
    if (increment < 1024 || (id !== 0 && stream === undefined)) this.charge(1)
    if (id === 0) {
      if (increment === 0) throw new Violation(ErrorCode.protocol, "a window update is 0")
      this.sendWindow = checkWindow(this.sendWindow + increment)
      return this.pump()
    }
    if (stream === undefined) return
    stream.sendWindow += increment
    if (increment === 0) stream.refuse(ErrorCode.protocol)
    else if (stream.sendWindow > int31Max) stream.refuse(ErrorCode.flowControl)
    else if (stream.hasQueued) this.schedule(stream)
  }

  onIgnored(): void {
    this.charge(1)
  }

  /** The largest frame of data that may be sent now. */
  get room(): number {
    return this.output.size >= Limits.outputBytesTarget ? 0 : Math.min(this.sendWindow, Limits.frameBytesMax)
  }

  sendData(id: number, bytes: Uint8Array, flags: number): void {
    this.sendWindow -= bytes.length
    // A window that is opened byte by byte earns nothing.
    if (!this.isPumping || bytes.length >= 1024) this.earn(Limits.pointsPerData)
    this.output.frame(Type.data, flags, id, bytes)
  }

  /** Adds a stream with queued data to those that send. */
  schedule(stream: Http2Stream): void {
    this.ready.add(stream)
    this.pump()
  }

  forget(stream: Http2Stream): void {
    this.streams.delete(stream.id)
    if (this.ready.size > 0) this.ready.delete(stream)
  }

  /** Call it only while a frame is read. Throws `Violation`. */
  charge(points: number): void {
    this.points -= points
    if (this.points < 0) throw new Violation(ErrorCode.enhanceYourCalm, "too many frames carry no work")
  }

  /** Call it every `Limits.checkMillis`. */
  tick(): void {
    const now = this.now += Limits.checkMillis
    this.earn(Limits.pointsPerSecond * Limits.checkMillis / 1000)
    if (!this.output.isBusy) this.writtenAt = now
    if (this.endReason !== undefined) {
      if (now - this.endedAt > Limits.lingerMillis) this.socket.destroy()
    } else if (this.reader.count === 0 && now > Limits.handshakeMillis) {
      this.end(`the other side has sent no settings for ${Limits.handshakeMillis / 1000} s`)
    } else if (now - this.writtenAt > Limits.stallMillis) {
      this.end(`the other side has read nothing for ${Limits.stallMillis / 1000} s`)
    }
  }

  /** Ends all streams, sends what is in the output, and closes the socket. */
  end(reason: string): void {
    if (this.endReason !== undefined) return
    this.endReason = reason
    this.endedAt = this.now
    for (const stream of this.streams.values()) stream.close(ErrorCode.connectionLost)
    this.output.end()
    // A socket that closes with unread bytes is reset, and the other side loses what it has not read.
    this.socket.resume()
  }

  destroy(reason: string): void {
    this.end(reason)
    this.socket.destroy()
  }

  /** The highest stream that this side may have worked on, for GOAWAY. */
  protected abstract get lastAcceptedId(): number

  protected earn(points: number): void {
    this.points = Math.min(Limits.pointsMax, this.points + points)
  }

  /** Undefined for a closed stream, whose frames still arrive for a round trip and are dropped. */
  protected find(id: number): Http2Stream | undefined {
    if (id > this.lastId || id % 2 === 0) throw new Violation(ErrorCode.protocol, `stream ${id} was never opened`)
    return this.streams.get(id)
  }

  protected onTrailers(stream: Http2Stream, { bytes, headers, isValid, pseudo }: Decoded, isLast: boolean): void {
    if (!stream.isReceiving) return stream.refuse(ErrorCode.streamClosed)
    if (!isLast || !isValid || pseudo !== 0 || bytes > Limits.headerBytesMax) return stream.refuse(ErrorCode.protocol)
    stream.trailers = headers
    stream.receive(empty, 0, true)
  }

  private read(chunk: Buffer): void {
    if (this.endReason !== undefined) return
    try {
      this.reader.push(chunk)
    } catch (error) {
      const violation = error instanceof Violation ? error : new Violation(ErrorCode.internal, "an internal error")
      if (violation !== error) this.defect = error
      this.output.goAway(this.lastAcceptedId, violation.code, violation.message)
      this.end(violation.message)
    }
  }

  /** Sends one frame of each stream, round-robin, so that a large message does not hold up small ones. */
  private pump(): void {
    if (this.isPumping || this.ready.size === 0) return
    this.isPumping = true
    for (const stream of this.ready) {
      if (this.room <= 0) break
      this.ready.delete(stream)
      if (stream.sendWindow <= 0 || !stream.hasQueued) continue
      stream.sendQueued()
      if (stream.hasQueued) this.ready.add(stream)
    }
    this.isPumping = false
  }
}

const checkWindow = (bytes: number): number => {
  if (bytes > int31Max) throw new Violation(ErrorCode.flowControl, "a window is larger than 2^31 - 1")
  return bytes
}

/** The `message` of an error of OpenSSL has addresses and the names of its source files. Its `reason` has only the fault. */
const reasonOf = ({ code, message, reason }: NodeJS.ErrnoException & { readonly reason?: string }): string =>
  reason === undefined ? message || String(code) : `TLS failed: ${reason}`
