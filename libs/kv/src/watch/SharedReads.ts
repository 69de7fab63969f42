/**
 * What streams have read from the history lately. Streams that are behind mostly need the same changes, so one reads them, and the
 * others get the same objects. A change never differs from what was read, but it may have been compacted since.
 *
 * As in `RowCache`, there are two maps, and the older one is dropped when the newer one is full.
 */
import { Effect, Latch, Semaphore } from "effect"

export const sharedBytesMax: number = 24 * 1024 * 1024

/** Each read waits for a turn of the event loop. With few at once, the watches of a busy member would fall behind. */
const readersMax = 64

/** Mutable; part of a `WatchHub`. */
export class SharedReads<A> {
  private recent = new Map<string, A>()
  private older = new Map<string, A>()
  private recentBytes = 0
  private olderBytes = 0
  private readonly readers = Semaphore.makeUnsafe(readersMax)
  /** By name: opens when its read has ended. */
  private readonly reading = new Map<string, Latch.Latch>()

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

  /** Runs `read`, which sets the name, unless that is here or another stream reads it. */
  orRead<B, E>(name: string, read: () => Effect.Effect<B, E>): Effect.Effect<A | B, E> {
    return Effect.uninterruptibleMask((restore): Effect.Effect<A | B, E> => {
      const found = this.get(name)
      if (found !== undefined) return Effect.succeed(found)
      const other = this.reading.get(name)
      if (other !== undefined) return restore(Effect.andThen(other.await, this.orRead(name, read)))
      const ended = Latch.makeUnsafe()
      this.reading.set(name, ended)
      const end = Effect.andThen(Effect.sync(() => this.reading.delete(name)), ended.open)
      return Effect.ensuring(restore(this.readers.withPermit(Effect.suspend(read))), end)
    })
  }

  private age(): void {
    this.older = this.recent
    this.olderBytes = this.recentBytes
    this.recent = new Map()
    this.recentBytes = 0
  }
}
