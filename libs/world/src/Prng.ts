/** Random numbers from a seed. The generator is sfc32: small, fast, and the same on every machine. */
import type { Random } from "effect"

export class Prng {
  private a: number
  private b = 0x9e3779b9
  private c = 0x243f6a88
  private d = 1

  constructor(seed: number) {
    this.a = seed | 0
    for (let round = 0; round < 12; round++) this.next()
  }

  /** Returns a number in [0, 1). */
  next(): number {
    const t = (((this.a + this.b) | 0) + this.d) | 0
    this.d = (this.d + 1) | 0
    this.a = this.b ^ (this.b >>> 9)
    this.b = (this.c + (this.c << 3)) | 0
    this.c = (this.c << 21) | (this.c >>> 11)
    this.c = (this.c + t) | 0
    return (t >>> 0) / 4294967296
  }

  /** Returns an integer in [0, count). */
  below(count: number): number {
    return Math.floor(this.next() * count)
  }

  /** Returns a number in [from, to). */
  between(from: number, to: number): number {
    return from + this.next() * (to - from)
  }

  chance(probability: number): boolean {
    return this.next() < probability
  }

  pick<A>(items: ReadonlyArray<A>): A {
    return items[this.below(items.length)]!
  }

  /** Returns a waiting time from an exponential distribution with this mean. */
  exponential(mean: number): number {
    return -mean * Math.log(1 - this.next())
  }

  shuffled<A>(items: ReadonlyArray<A>): Array<A> {
    const shuffled = [...items]
    for (let last = shuffled.length - 1; last > 0; last--) {
      const other = this.below(last + 1)
      const item = shuffled[last]!
      shuffled[last] = shuffled[other]!
      shuffled[other] = item
    }
    return shuffled
  }

  /**
   * Returns an independent generator. It does not change with what others draw later, as long as forks are made in the
   * same order.
   */
  fork(): Prng {
    return new Prng(this.below(0x1_0000_0000))
  }

  /** The generator as Effect's service `Random`. */
  get service(): Random.Random {
    return {
      nextDoubleUnsafe: () => this.next(),
      nextIntUnsafe: () => Math.floor((this.next() - 0.5) * 2 * Number.MAX_SAFE_INTEGER)
    }
  }
}
