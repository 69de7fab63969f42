/**
 * Counts the consumers of a promise: the code that wants its result. An `await` wants it for good. A race wants its members until
 * it is over. The callback of a `then` wants it until other code takes over the promise that `then` has returned, and from then on
 * as long as that code:
 *
 *     In `race([wait.then(parse), sleep])`, `sleep` wins. So the race lets the promise of `then` go, and that lets `wait` go.
 */

const none: ReadonlyArray<ConsumerCount> = []
const unknown = Symbol()

type Origin = "event" | { readonly name: string; readonly dueAt: number }

/** The consumers of one promise. */
export class ConsumerCount {
  /** Whether code has wanted the result at its arrival, or since. */
  isTaken = false
  /** A `Promise.all` that code has wanted has failed, and this promise was part of it. */
  isLeftByAll = false
  /** The value or the error, once a race may have got it. */
  outcome: unknown = unknown
  /** Its result comes from the wait for an event, or from a sleep that has ended. */
  private own: Origin | undefined
  /** The promises that this one gets its result from. They are wanted while it is. */
  private sources: ReadonlyArray<ConsumerCount>
  onChange: ((isWanted: boolean) => void) | undefined
  private users = 0
  private hasHadUser = false
  /** The code that has made it counts as a user, until the first real one takes that place. */
  private hasMaker = false
  private hasResult = false

  constructor(sources: ReadonlyArray<ConsumerCount> = none, hasMaker = false, onChange?: (isWanted: boolean) => void) {
    this.sources = sources
    this.onChange = onChange
    if (!hasMaker) return
    this.add()
    this.hasMaker = true
    this.hasHadUser = false
  }

  get origin(): Origin | undefined {
    return this.own ?? (this.sources.length === 1 ? this.sources[0]!.origin : undefined)
  }

  set origin(origin: Origin) {
    this.own = origin
  }

  /** Whether it has had users, and all of them have gone on without it. */
  get isAbandoned(): boolean {
    return this.hasHadUser && this.users === 0
  }

  /** Whether its result has come, or those of all its sources. */
  get isSettled(): boolean {
    return this.hasResult || (this.sources.length > 0 && this.sources.every(({ isSettled }) => isSettled))
  }

  add(): void {
    this.hasHadUser = true
    this.isTaken ||= this.hasResult
    if (this.hasMaker) this.hasMaker = false
    else if (this.users++ === 0) this.change(true)
  }

  /** The result has come from the `winners`. The other sources are no longer needed. */
  settle(outcome: unknown, winners: ReadonlyArray<ConsumerCount> = none): void {
    this.hasResult = true
    this.outcome = outcome
    this.isTaken = this.users > 0
    if (this.users > 0) {
      for (const winner of winners) winner.add()
      for (const source of this.sources) source.remove()
    }
    this.sources = winners
  }

  /** It is a `Promise.all`, and has failed. */
  leaveSources(): void {
    if (this.users === 0) return
    for (const source of this.sources) {
      source.isLeftByAll = true
      source.leaveSources()
    }
  }

  private remove(): void {
    if (--this.users === 0) this.change(false)
  }

  private change(isWanted: boolean): void {
    for (const source of this.sources) {
      if (isWanted) source.add()
      else source.remove()
    }
    this.onChange?.(isWanted)
  }
}
