/**
 * One connection of a caller to a runner. A call takes effect once, because of three rules:
 *
 * 1. The runner stores the result of a call in its commit, as a _receipt_.
 * 2. That commit has the condition that the key of the connection exists.
 * 3. When the connection ends, the caller deletes that key, and then reads the receipts.
 *
 * A call without a receipt has then had no effect, and never will. So it is sent again as a new one.
 */
import { Cause, Deferred, Effect, Scope, Stream } from "effect"
import type { Socket } from "effect/socket"
import type { Answer } from "@dkv/shards/storage/encoding/Message"
import * as Limits from "@dkv/shards/base/Limits"
import * as Frames from "@dkv/shards/network/Frames"
import { untilAnswered } from "@dkv/shards/base/Retries"
import * as Records from "@dkv/shards/storage/Records"
import type { Store } from "@dkv/shards/storage/Store"
import type { Credential } from "./Credential.ts"

export interface Outgoing {
  /** A `Frames.Body` as JSON. */
  readonly body: string
  readonly deadline: number
  /** Its caller does not wait any more. */
  readonly isDone: boolean
}

/** The outcome of a call cannot be found out. */
export interface Lost {
  readonly lost: string
}

export interface Surroundings<Call> {
  readonly store: Store
  readonly now: () => number
  readonly address: string
  readonly socket: Effect.Effect<Socket.Socket>
  readonly credential: Effect.Effect<Credential, Error, Scope.Scope>
  /** Gets each call back once. `wasCut`: the runner had it when the connection ended. */
  readonly settle: (call: Call, answer: Answer | Lost, wasCut: boolean) => void
  /** It takes no further calls. */
  readonly onEnd: () => void
}

export class Channel<Call extends Outgoing> {
  private readonly around: Surroundings<Call>
  private readonly outbox = new Frames.Outbox<Call>()
  private readonly sent = new Map<number, Call>()
  private readonly ended = Deferred.makeUnsafe<never, Frames.Broken>()
  private opened: { readonly credential: Credential; readonly key: string } | undefined
  private numbers = 0
  private seen = 0
  /** The clock of the runner, less that of this process. */
  private offset = 0
  /** Counted in ticks, so that a pause of this process does not count. */
  private silentTicks = 0
  private idleTicks = 0
  private runnerTrouble: string | undefined
  private isOpen = false

  constructor(around: Surroundings<Call>) {
    this.around = around
  }

  /** Why a call has no answer yet. Undefined before the connection is open. */
  get trouble(): string | undefined {
    const runner = `the runner ${this.around.address}`
    if (!this.isOpen) return undefined
    if (this.silentTicks > 2) return `${runner} does not answer`
    return this.runnerTrouble === undefined
      ? `it was sent to ${runner}, where its handler or an earlier message has not ended: see dkvctl actors slow`
      : `${runner} cannot commit: ${this.runnerTrouble}`
  }

  get isAnswering(): boolean {
    return this.isOpen && this.silentTicks <= 2
  }

  send(call: Call): void {
    this.idleTicks = 0
    this.outbox.push(call)
  }

  end(message: string): void {
    Deferred.doneUnsafe(this.ended, Effect.fail(new Frames.Broken({ message })))
  }

  run(): Effect.Effect<void> {
    return Effect.scoped(Effect.gen({ self: this }, function*() {
      const { address, onEnd, settle } = this.around
      const talking = Effect.scoped(this.talk(yield* Effect.scope))
      const message = yield* Effect.catchCause(
        Effect.raceFirst(talking, Deferred.await(this.ended)),
        (cause) => Effect.succeed(Cause.prettyErrors(cause)[0]!.message)
      )
      this.isOpen = false
      onEnd()
      const wait = `there is no connection to the runner ${address}: ${message}`
      for (const call of this.outbox.items.splice(0)) settle(call, { wait }, false)
      if (this.opened !== undefined) yield* this.seal(this.opened.credential, this.opened.key, wait)
    }))
  }

  /** The credential is kept in `outer`, because the receipts are read after the socket has closed. */
  private talk(outer: Scope.Scope): Effect.Effect<never, Frames.Broken, Scope.Scope> {
    return Effect.gen({ self: this }, function*() {
      const { now, socket, store: { client, layout } } = this.around
      const { lines, welcome } = yield* Effect.timeoutOrElse(Effect.flatMap(socket, greet), {
        duration: 2 * Limits.handshakeMillis,
        orElse: () => new Frames.Broken({ message: "it does not answer" })
      })
      this.offset = welcome.now - now()
      const credential = yield* Frames.orBroken(Scope.provide(this.around.credential, outer))
      const { lease, token } = credential
      const { key } = this.opened = { credential, key: layout.connection(lease, welcome.challenge) }
      yield* Frames.orBroken(client.put(key, "", { lease }))
      yield* lines.write(JSON.stringify({ lease, token } satisfies typeof Frames.Proof.Type))
      this.isOpen = true
      return yield* Effect.raceAllFirst([
        this.outbox.run(lines, () => ({ seen: this.seen }), (call) => this.encode(call, credential)),
        Effect.forever(Effect.map(lines.read, (line) => this.receive(JSON.parse(line), credential)), {
          disableYield: true
        }),
        Effect.forever(Effect.delay(Effect.sync(() => this.tick(welcome.leaseMillis)), Limits.tickMillis)),
        credential.lost
      ])
    })
  }

  private encode(call: Call, credential: Credential): string | undefined {
    if (call.isDone) return undefined
    this.sent.set(++this.numbers, call)
    credential.unanswered++
    const deadline = Math.min(Math.floor(call.deadline + this.offset), Number.MAX_SAFE_INTEGER)
    return `[${this.numbers},${deadline},null,${call.body}]`
  }

  private receive({ items, now, trouble }: Frames.Answers, credential: Credential): void {
    this.offset = now - this.around.now()
    this.runnerTrouble = trouble
    this.silentTicks = 0
    this.seen += items.length
    for (const [number, answer] of items) {
      const hasCause = credential.trouble !== undefined && "wait" in answer
      this.finish(number, hasCause ? { wait: `${answer.wait}: ${credential.trouble}` } : answer, false)
    }
  }

  private finish(number: number, answer: Answer | Lost, wasCut: boolean): void {
    const call = this.sent.get(number)
    if (call === undefined) return
    this.sent.delete(number)
    this.opened!.credential.unanswered--
    this.around.settle(call, answer, wasCut)
  }

  /** A runner may block its event loop for as long as its lease lasts. */
  private tick(leaseMillis: number): void {
    if (this.sent.size + this.outbox.items.length === 0) {
      if (++this.idleTicks * Limits.tickMillis >= Limits.connectionIdleMillis) this.end("it was idle")
    } else if (++this.silentTicks * Limits.tickMillis > Math.max(Limits.pingMillis, leaseMillis)) {
      this.end("it does not answer")
    } else this.outbox.flush()
  }

  private seal({ lease }: Credential, key: string, wait: string): Effect.Effect<void> {
    const { client } = this.around.store
    const slots = { prefix: `${key}/` }
    const finishAll = (answer: Answer | Lost): void =>
      [...this.sent.keys()].forEach((number) => this.finish(number, answer, true))
    return Effect.gen({ self: this }, function*() {
      yield* client.delete(key)
      if (this.sent.size > 0) {
        yield* Stream.runForEach(
          client.stream(slots),
          (slot) =>
            Effect.sync(() =>
              Records.decode<Frames.Results>(slot).forEach(([number, answer]) => this.finish(number, answer, false))
            )
        )
        const wereKept = (yield* client.renewLease(lease)) > 0
        finishAll(wereKept ? { wait } : { lost: `${wait}, and the lease of its receipt has ended` })
      }
      yield* client.deleteRange(slots)
    }).pipe(
      untilAnswered,
      // The keys end with their lease.
      Effect.catch(({ message }) =>
        Effect.sync(() => finishAll({ lost: `${wait}, and its receipt cannot be read: ${message}` }))
      )
    )
  }
}

const greet = Effect.fnUntraced(function*(socket: Socket.Socket) {
  const lines = yield* Frames.open(socket)
  yield* lines.write(Frames.hello)
  return { lines, welcome: yield* Frames.expect(lines, Frames.Welcome) }
})
