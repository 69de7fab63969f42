/**
 * The protocol for calls of actors: lines of JSON, on the port of the runner.
 *
 * 1. The caller sends `hello`.
 * 2. The runner sends a `Welcome` with a random challenge.
 * 3. The caller creates the key of the connection, whose name has the challenge, and sends its `Proof`.
 * 4. Both send one frame for each turn of their event loop. The runner answers an empty frame with one of its own.
 */
import { Signal } from "@dkv/protocol"
import { Data, Effect, Schema } from "effect"
import type { Scope } from "effect"
import { Socket } from "effect/socket"
import type { Answer, Message, Trace } from "../storage/encoding/Message.ts"
import * as Limits from "../base/Limits.ts"

/** Effect's RPC on the same port begins with a brace. */
export const hello = "dkv calls 1"

/** `now` is the monotonic clock of the runner. Deadlines use it, so that they also pass while the runner is paused. */
export const Welcome = Schema.Struct({ challenge: Schema.String, leaseMillis: Schema.Finite, now: Schema.Finite })

export const Proof = Schema.Struct({ lease: Schema.Int, token: Schema.String })

export type Body = readonly [
  type: string,
  id: string,
  group: string,
  shard: number,
  message: Message,
  trace: Trace | null,
  callId: string
]

export interface Calls {
  /** The number of answers that the caller has received. */
  readonly seen: number
  /** 0.3.0 reads them by position, so the third one stays. */
  readonly items: ReadonlyArray<readonly [number: number, deadline: number, unused: null, body: Body]>
}

/** Also the value of a slot of receipts. */
export type Results = ReadonlyArray<readonly [number: number, answer: Answer]>

export interface Answers {
  readonly now: number
  /** Why the runner cannot commit. */
  readonly trouble?: string | undefined
  readonly items: Results
}

/** A connection has ended. */
export class Broken extends Data.TaggedError("Broken")<{ readonly message: string }> {}

export interface Lines {
  readonly read: Effect.Effect<string, Broken>
  readonly write: (line: string) => Effect.Effect<void, Broken>
}

export const open = Effect.fnUntraced(function*(socket: Socket.Socket): Effect.fn.Return<Lines, Broken, Scope.Scope> {
  const pull = orBroken(yield* orBroken(Socket.readerString(socket)))
  const writer = yield* socket.writer
  let lines: Array<string> = []
  let rest = ""
  const read: Lines["read"] = Effect.suspend(() =>
    lines.length > 0 ? Effect.succeed(lines.shift()!) : Effect.flatMap(pull, (chunks) => {
      lines = chunks.join("").split("\n")
      lines[0] = rest + lines[0]!
      rest = lines.pop()!
      return rest.length > 2 * Limits.callBytesMax ? Effect.fail(new Broken({ message: "a line is too long" })) : read
    })
  )
  return { read, write: (line) => orBroken(writer.write(`${line}\n`)) }
})

export const expect = <A>({ read }: Lines, schema: Schema.Codec<A>): Effect.Effect<A, Broken> =>
  Effect.flatMap(read, decoder(schema))

export const decoder = <A>(schema: Schema.Codec<A>): (line: string) => Effect.Effect<A, Broken> => {
  const decode = Schema.decodeEffect(Schema.fromJsonString(schema))
  return (line) => orBroken(decode(line))
}

export const orBroken = <A, R>(effect: Effect.Effect<A, Error, R>): Effect.Effect<A, Broken, R> =>
  Effect.mapError(effect, (error) => {
    const cause = Socket.isSocketError(error) && error.reason.cause instanceof Error ? error.reason.cause : error
    return new Broken({ message: cause.message })
  })

/** What one side has to send. Its one fiber is the only one that waits for the socket. Mutable. */
export class Outbox<A> {
  readonly items: Array<A> = []
  private readonly filled = new Signal()
  private isDue = false

  push(item: A): void {
    this.items.push(item)
    this.flush()
  }

  /** Sends a frame, even if it is empty. */
  flush(): void {
    if (this.isDue) return
    this.isDue = true
    this.filled.raise()
  }

  /** `head` gives the other fields of a frame. An item that `encode` makes no JSON of is dropped. */
  run({ write }: Lines, head: () => object, encode: (item: A) => string | undefined): Effect.Effect<never, Broken> {
    const frame = Effect.suspend(() => {
      const texts: Array<string> = []
      let taken = 0
      for (let length = 0; taken < this.items.length && length < Limits.frameLengthMax; taken++) {
        const text = encode(this.items[taken]!)
        if (text !== undefined) length += texts[texts.push(text) - 1]!.length
      }
      this.items.splice(0, taken)
      this.isDue = false
      if (this.items.length > 0) this.flush()
      return write(`${JSON.stringify({ ...head(), items: [] }).slice(0, -2)}${texts.join(",")}]}`)
    })
    return Effect.forever(Effect.andThen(this.filled.wait, Effect.andThen(Effect.yieldNow, frame)), {
      disableYield: true
    })
  }
}
