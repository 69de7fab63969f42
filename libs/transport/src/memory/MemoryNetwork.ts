/**
 * A network inside this process, for tests, simulations and programs that run a whole cluster. An address is any
 * string. Each pair of addresses has one link per direction, and a link can be blocked, delayed or made to lose data.
 *
 * The network uses only Effect's queues, clock and randomness. So a program on it is as deterministic as its scheduler.
 */
import { Context, Duration, Effect, Layer, Random } from "effect"

/** The state of one direction between two addresses. */
export interface Conditions {
  /**
   * Nothing arrives. A connection keeps the data and delivers it later, as TCP does. Frames of `TransportMemory` are
   * lost.
   */
  readonly blocked: boolean
  readonly delayMillis: number
  /** A random part of this time is added to the delay. The order of messages does not change. */
  readonly jitterMillis: number
  /** Share of frames of `TransportMemory` that are lost, 0 to 1. On a connection, the share of writes that break it. */
  readonly dropRate: number
}

/**
 * Changes to one direction. Fields that are left out keep their value. `delay` and `jitter` take any `Duration.Input`,
 * the fields of `Conditions` take milliseconds.
 */
export interface Changes extends Partial<Conditions> {
  readonly delay?: Duration.Input
  readonly jitter?: Duration.Input
}

export const perfect: Conditions = { blocked: false, delayMillis: 0, jitterMillis: 0, dropRate: 0 }

/** The side of a `MemoryPipe` that its link uses. */
export interface Traffic {
  /** Checks again whether data can arrive, because the link has changed. */
  readonly wake: () => void
  /** Drops the data in transit and closes both ends. */
  readonly break: () => void
}

/** One direction between two addresses. Mutable, owned by the network. */
export class Link {
  readonly pipes = new Set<Traffic>()
  readonly #random: { readonly nextDoubleUnsafe: () => number }
  #conditions = perfect
  #waiters = new Set<() => void>()

  constructor(random: { readonly nextDoubleUnsafe: () => number }) {
    this.#random = random
  }

  get blocked(): boolean {
    return this.#conditions.blocked
  }

  drawDelayMillis(): number {
    const { delayMillis, jitterMillis } = this.#conditions
    return jitterMillis === 0 ? delayMillis : delayMillis + jitterMillis * this.#random.nextDoubleUnsafe()
  }

  drawDrop(): boolean {
    return this.#conditions.dropRate > 0 && this.#random.nextDoubleUnsafe() < this.#conditions.dropRate
  }

  change({ delay, jitter, ...conditions }: Changes): void {
    this.#conditions = {
      ...this.#conditions,
      ...conditions,
      ...delay !== undefined && { delayMillis: Duration.toMillis(delay) },
      ...jitter !== undefined && { jitterMillis: Duration.toMillis(jitter) }
    }
    for (const pipe of this.pipes) pipe.wake()
    if (!this.blocked) { for (const waiter of [...this.#waiters]) waiter() }
  }

  /** Breaks all connections that use this direction. */
  reset(): void {
    for (const pipe of [...this.pipes]) pipe.break()
  }

  /** Waits as long as one message takes to arrive: until the link is not blocked, then for its delay. */
  readonly cross: Effect.Effect<void> = Effect.suspend(() =>
    this.blocked
      ? Effect.andThen(
        Effect.callback<void>((resume) => {
          const waiter = () => {
            this.#waiters.delete(waiter)
            resume(Effect.void)
          }
          this.#waiters.add(waiter)
          return Effect.sync(() => this.#waiters.delete(waiter))
        }),
        this.cross
      )
      : Effect.sleep(this.drawDelayMillis())
  )
}

export class MemoryNetwork extends Context.Service<MemoryNetwork, {
  /** The direction `from` → `to`. */
  readonly link: (from: string, to: string) => Link
  /** Changes one direction. Fields that are left out keep their value. */
  readonly change: (from: string, to: string, conditions: Changes) => Effect.Effect<void>
  /** Blocks both directions between each address of `some` and each of `others`. */
  readonly partition: (some: ReadonlyArray<string>, others: ReadonlyArray<string>) => Effect.Effect<void>
  /** Removes all blocks, delays and losses. */
  readonly heal: Effect.Effect<void>
  /** Breaks all connections between two addresses. Both sides detect it at once. */
  readonly reset: (some: string, other: string) => Effect.Effect<void>
  /** The listener at each address. Owned by the layers that listen. */
  readonly listeners: Map<string, unknown>
}>()("@dkv/transport/MemoryNetwork") {
  static readonly layer: Layer.Layer<MemoryNetwork> = Layer.effect(
    MemoryNetwork,
    Effect.map(Random.Random, (random) => {
      const links = new Map<string, Map<string, Link>>()
      const link = (from: string, to: string): Link => {
        let targets = links.get(from)
        if (targets === undefined) links.set(from, targets = new Map())
        let found = targets.get(to)
        if (found === undefined) targets.set(to, found = new Link(random))
        return found
      }
      return MemoryNetwork.of({
        link,
        change: (from, to, conditions) => Effect.sync(() => link(from, to).change(conditions)),
        partition: (some, others) =>
          Effect.sync(() => {
            for (const one of some) {
              for (const other of others) {
                link(one, other).change({ blocked: true })
                link(other, one).change({ blocked: true })
              }
            }
          }),
        heal: Effect.sync(() => {
          for (const targets of links.values()) for (const found of targets.values()) found.change(perfect)
        }),
        reset: (some, other) =>
          Effect.sync(() => {
            link(some, other).reset()
            link(other, some).reset()
          }),
        listeners: new Map()
      })
    })
  )
}
