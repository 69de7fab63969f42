/**
 * Finds the operations of an async function, which JavaScript does not show. That function ends at the result of an operation. That
 * one was asked for at the result of another, and so on: this is its _trail_.
 */
import { Predicate } from "effect"
import { isPlain, listen, usersOf } from "./LostEvents.ts"

/** The result of an operation, or of a `Promise.all`. Mutable. */
export class Trail {
  /** The number of results that the body had got with this one. */
  order: number
  private readonly before: ReadonlyArray<Trail>
  /** The async function that a failed `Promise.all` has left behind. */
  private leftBy: Promise<unknown> | undefined

  constructor(before: ReadonlyArray<Trail>, order: number = Infinity) {
    this.before = before
    this.order = order
  }

  get isLeft(): boolean {
    return this.leftBy !== undefined && usersOf(this.leftBy) === 0
  }

  /** The function has ended here. The results up to `since` have come before its `Promise.all`. */
  leave(left: Promise<unknown>, since: number): void {
    const open: Array<Trail> = [this]
    for (const trail of open) {
      if (trail.order <= since || trail.leftBy !== undefined) continue
      trail.leftBy = left
      for (const earlier of trail.before) open.push(earlier)
    }
  }
}

/** Those of one execution of a body. Mutable. */
export class Trails {
  /** That of the code that is running. */
  private current = new Trail([], 0)
  private pending = 0

  /** Whether a failed `Promise.all` has left a function behind that has not ended. */
  get hasPending(): boolean {
    return this.pending > 0
  }

  onAsk(): Trail {
    return new Trail([this.current])
  }

  onResult(trail: Trail): void {
    trail.order = this.current.order + 1
    this.current = trail
  }

  onAll(members: ReadonlyArray<unknown>, result: Promise<unknown>): void {
    const since = this.current.order
    const functions = new Set(members.filter(isPlain))
    const ends = new Map<Promise<unknown>, Trail>()
    let hasFailed = false
    for (const member of functions) {
      const end = (): void => {
        ends.set(member, this.current)
        if (!hasFailed) return
        this.pending--
        this.current.leave(member, since)
      }
      listen(member, end, end)
    }
    listen(result, () => {
      const operations = members.flatMap((one) =>
        Predicate.hasProperty(one, "trail") && one.trail instanceof Trail ? one.trail : []
      )
      this.current = new Trail([this.current, ...ends.values(), ...operations], this.current.order)
    }, () => {
      hasFailed = true
      this.pending += functions.size - ends.size
      for (const [member, trail] of ends) trail.leave(member, since)
    })
  }
}
