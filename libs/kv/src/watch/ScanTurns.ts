/**
 * Decides whose page of the history is read next. The stream that is farthest behind comes first. So it reaches the others, and
 * they go on as one, as in etcd's `syncWatchers`. In order of arrival they would stay apart, and each would read the same pages.
 */
import { Deferred, Effect } from "effect"
import type { Stored } from "./Changes.ts"

/** All changes of the revisions in `[first, next)`. In a section of a large revision, both are that revision. */
export interface Page extends Stored {
  readonly first: number
}

/** One of so many turns goes to the stream that has waited longest, so that none starves. */
const fairTurns = 8

interface Ticket {
  readonly first: number
  /** The page that another stream has read, or undefined for its own turn. */
  readonly turn: Deferred.Deferred<Page | undefined>
}

export const covers = (page: Page, revision: number): boolean => page.first <= revision && revision < page.next

/** Mutable; part of a `WatchHub`. */
export class ScanTurns {
  private readonly waiting = new Set<Ticket>()
  private reading: Ticket | undefined
  private turns = 0

  /** A page with the revision `first`: from `read`, or from another stream. */
  page<E>(first: number, read: Effect.Effect<Page, E>): Effect.Effect<Page, E> {
    const ticket: Ticket = { first, turn: Deferred.makeUnsafe() }
    return Effect.acquireUseRelease(
      Effect.sync(() => {
        this.waiting.add(ticket)
        this.choose()
      }),
      () =>
        Effect.flatMap(
          Deferred.await(ticket.turn),
          (page) =>
            page === undefined
              ? Effect.map(Effect.andThen(Effect.yieldNow, read), (page) => this.handOut(page))
              : Effect.succeed(page)
        ),
      () =>
        Effect.sync(() => {
          this.waiting.delete(ticket)
          if (this.reading === ticket) this.reading = undefined
          this.choose()
        })
    )
  }

  private handOut(page: Page): Page {
    for (const { first, turn } of [...this.waiting]) {
      if (covers(page, first)) Deferred.doneUnsafe(turn, Effect.succeed(page))
    }
    return page
  }

  private choose(): void {
    if (this.reading !== undefined || this.waiting.size === 0) return
    const isFair = ++this.turns % fairTurns === 0
    const next = this.reading = this.waiting.values().reduce((best, one) =>
      !isFair && one.first < best.first ? one : best
    )
    Deferred.doneUnsafe(next.turn, Effect.undefined)
  }
}
