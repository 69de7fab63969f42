/** The member's side of one link (`LinkFrames.ts`). */
import { Deferred, Effect } from "effect"
import * as Limits from "../../base/Limits.ts"
import * as Frames from "../../network/Frames.ts"
import * as LinkFrames from "./LinkFrames.ts"
import { declined, type RelayedOperation } from "./RelayedOperation.ts"
import * as Problem from "./Problem.ts"

/** Its value is the result, or `declined`. */
export type Reply = Deferred.Deferred<unknown, Problem.Problem>

interface Unsent {
  readonly number: number
  readonly text: string
}

const decodeAnswers = Frames.decoder(LinkFrames.Answers)

export class Link {
  private readonly leaseMillis: number
  private readonly mayServe: () => boolean
  private readonly outbox = new Frames.Outbox<Unsent>()
  private readonly replies = new Map<number, Reply>()
  private readonly ended = Deferred.makeUnsafe<never, Frames.Broken>()
  private numbers = 0
  /** Requests are sent in the order of their numbers. */
  private lastSent = 0
  private awaitsFrame = false
  /** Counted in ticks, so that a pause of this process does not count. */
  private silentTicks = 0
  private idleTicks = 0
  private isDraining = false

  /** `mayServe` checks the rights of the runner. */
  constructor(leaseMillis: number, mayServe: () => boolean) {
    this.leaseMillis = leaseMillis
    this.mayServe = mayServe
  }

  /** A silent runner may be cut off from this member alone, and still get requests through the store. */
  get isOpen(): boolean {
    return !this.isDraining && this.silentTicks <= Limits.linkSilentTicksMax
  }

  /** Sends the request, and waits for `reply`. An interrupt removes a request that has not been sent. */
  ask(operation: RelayedOperation, after: number | undefined, reply: Reply): Effect.Effect<unknown, Problem.Problem> {
    return Effect.suspend(() => {
      const number = ++this.numbers
      const text = JSON.stringify({ number, operation, after } satisfies LinkFrames.Request)
      if (!this.checkRights() || !this.isOpen || Buffer.byteLength(text) > Limits.relayedBytesMax) {
        return Effect.succeed(declined)
      }
      this.idleTicks = 0
      this.replies.set(number, reply)
      this.outbox.push({ number, text })
      return Effect.ensuring(Deferred.await(reply), Effect.sync(() => this.forget(number)))
    })
  }

  /** Takes no further requests, and ends after the last reply. */
  drain(): void {
    this.isDraining = true
    if (this.replies.size === 0) this.end("it is no longer needed")
  }

  /** Fails with the reason of its end. */
  run(lines: Frames.Lines): Effect.Effect<never, Frames.Broken> {
    const read = Effect.map(Effect.flatMap(lines.read, decodeAnswers), (answers) => this.receive(answers))
    return Effect.raceAllFirst([
      this.outbox.run(lines, () => ({}), (request) => this.encode(request)),
      Effect.forever(read, { disableYield: true }),
      Effect.forever(Effect.delay(Effect.sync(() => this.tick()), Limits.tickMillis)),
      Deferred.await(this.ended)
    ]).pipe(
      Effect.tapError(({ message }) => Effect.sync(() => this.abandon(message))),
      Effect.ensuring(Effect.sync(() => this.abandon("this member is shutting down")))
    )
  }

  private encode({ number, text }: Unsent): string | undefined {
    if (!this.replies.has(number)) return undefined
    this.lastSent = number
    this.awaitsFrame = true
    return text
  }

  private receive({ isStopping, items }: LinkFrames.Answers): void {
    if (!this.checkRights()) return
    this.awaitsFrame = false
    this.silentTicks = 0
    for (const { isDeclined, number, problem, value } of items) {
      const reply = this.replies.get(number)
      if (reply === undefined) continue
      const outcome = problem ? Effect.fail(problem) : Effect.succeed(isDeclined === true ? declined : value)
      Deferred.doneUnsafe(reply, outcome)
    }
    if (isStopping === true) this.drain()
  }

  private forget(number: number): void {
    this.replies.delete(number)
    if (this.isDraining) this.drain()
  }

  /** A runner may block its event loop for as long as its lease lasts. */
  private tick(): void {
    if (this.replies.size === 0 && !this.awaitsFrame) {
      if (++this.idleTicks * Limits.tickMillis >= Limits.relayIdleMillis) this.drain()
    } else if (++this.silentTicks * Limits.tickMillis > Math.max(Limits.pingMillis, this.leaseMillis)) {
      this.end("the runner does not answer")
    } else {
      this.awaitsFrame = true
      this.outbox.flush()
    }
  }

  private checkRights(): boolean {
    if (this.mayServe()) return true
    this.end("the runner has lost its login or its rights")
    return false
  }

  private end(message: string): void {
    this.isDraining = true
    Deferred.doneUnsafe(this.ended, Effect.fail(new Frames.Broken({ message })))
  }

  private abandon(why: string): void {
    this.isDraining = true
    const unknown = Effect.fail(Problem.unknown(`the connection to its runner has ended: ${why || "it was closed"}`))
    for (const [number, reply] of [...this.replies]) {
      Deferred.doneUnsafe(reply, number <= this.lastSent ? unknown : Effect.succeed(declined))
    }
  }
}
