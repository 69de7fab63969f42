/**
 * The requests for progress of one client. One is on its way at a time, and the calls that are made meanwhile share the
 * next one. Mutable, part of `WatchTable`.
 */
import { WatchCodec } from "@dkv/protocol"
import { Deferred, Effect } from "effect"

/** The revision of an answer. Undefined if the member is too old for requests. */
type Answer = Deferred.Deferred<number | undefined>

export class ProgressRequests {
  /** The number of calls that wait. */
  callers = 0

  private readonly send: (frame: Uint8Array) => void
  private readonly connect: () => void
  /** The version of the protocol. Undefined without a connection. */
  private version: number | undefined
  private sent: Answer | undefined
  private unsent: Answer | undefined

  /** `connect` asks for a connection, if there is none. */
  constructor(send: (frame: Uint8Array) => void, connect: () => void) {
    this.send = send
    this.connect = connect
  }

  /** Waits for the answer to a request that is sent after this call. Undefined if the member is too old for requests. */
  readonly ask: Effect.Effect<number | undefined> = Effect.acquireUseRelease(
    Effect.sync(() => {
      const answer = this.unsent ??= Deferred.makeUnsafe()
      this.callers++
      this.flush()
      this.connect()
      return answer
    }),
    Deferred.await,
    () => Effect.sync(() => void this.callers--)
  )

  /** A request that got no answer on the last connection is sent again. */
  connected(version: number): void {
    this.version = version
    if (this.sent === undefined) this.flush()
    else this.request()
  }

  disconnected(): void {
    this.version = undefined
  }

  answered(revision: number | undefined): void {
    const { sent } = this
    this.sent = undefined
    this.flush()
    if (sent !== undefined) Deferred.doneUnsafe(sent, Effect.succeed(revision))
  }

  private flush(): void {
    if (this.version === undefined || this.sent !== undefined || this.unsent === undefined) return
    this.sent = this.unsent
    this.unsent = undefined
    this.request()
  }

  private request(): void {
    if (this.version! >= WatchCodec.progressRequestsSince) this.send(WatchCodec.encodeProgressRequest())
    else this.answered(undefined)
  }
}
