/**
 * What streams have read from the history lately. Streams that are behind mostly need the same changes, so one reads them, and the
 * others get the same objects. A change never differs from what was read, but it may have been compacted since.
 *
 * As in `RowCache`, there are two maps, and the older one is dropped when the newer one is full.
 */
import { Effect, Semaphore } from "effect"

export const sharedBytesMax: number = 24 * 1024 * 1024

/** Mutable; part of a `WatchHub`. */
export class SharedReads<A> {
  private recent = new Map<string, A>()
  private older = new Map<string, A>()
  private recentBytes = 0
  private olderBytes = 0
  private readonly lock = Semaphore.makeUnsafe(1)

  get bytes(): number {
    return this.recentBytes + this.olderBytes
  }

  get(name: string): A | undefined {
    return this.recent.get(name) ?? this.older.get(name)
  }

  find(matches: (value: A) => boolean): A | undefined {
    return this.recent.values().find(matches) ?? this.older.values().find(matches)
  }

  set(name: string, value: A, bytes: number): void {
    if (this.recentBytes + bytes > sharedBytesMax / 2) this.age()
    this.recent.set(name, value)
    this.recentBytes += bytes
  }

  /** Runs `read` unless `look` finds the result. One read runs at a time, so those that wait for it find its result. */
  orRead<B, E>(look: () => B | undefined, read: () => Effect.Effect<B, E>): Effect.Effect<B, E> {
    const unlessFound = (otherwise: () => Effect.Effect<B, E>) =>
      Effect.suspend(() => {
        const found = look()
        return found === undefined ? otherwise() : Effect.succeed(found)
      })
    return unlessFound(() => this.lock.withPermit(unlessFound(read)))
  }

  private age(): void {
    this.older = this.recent
    this.olderBytes = this.recentBytes
    this.recent = new Map()
    this.recentBytes = 0
  }
}
