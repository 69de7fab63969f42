/** Answers callers in a separate turn of the scheduler, so that their next steps do not run inside the event loop. */
import type { Effect } from "effect"
import type { Wakeup } from "./Wakeup.ts"

/** Answers callers in a separate turn, all that are ready at once. */
export class Completer {
  private ready: Array<() => void> = []
  private isClosed = false
  private readonly wakeup: Wakeup

  constructor(wakeup: Wakeup) {
    this.wakeup = wakeup
  }

  add(answer: () => void): void {
    if (this.isClosed) return answer()
    this.ready.push(answer)
    this.wakeup.ringUnsafe()
  }

  /** The actor. */
  get run(): Effect.Effect<void> {
    return this.wakeup.repeat(() => {
      this.flush()
      return true
    })
  }

  /** Answers the callers that are ready. Later ones get their answer at once, because the actor no longer runs. */
  close(): void {
    this.isClosed = true
    this.flush()
  }

  private flush(): void {
    const ready = this.ready
    this.ready = []
    for (const answer of ready) answer()
  }
}
