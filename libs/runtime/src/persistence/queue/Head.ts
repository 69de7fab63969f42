/**
 * Finds the next elements of a queue for one process. It keeps only the position at which the queue begins, and a watch lowers
 * that. Each read begins there, so it passes neither the rest of the queue nor the deleted keys before it.
 *
 * Processes that all tried the first element would mostly lose. So each estimates its rivals from the claims that it loses, and
 * chooses at random among that many times more elements. A process without rivals takes them in order.
 */
import { Client, type ClientError, type Lease, type Watch } from "@dkv/client"
import { Signal } from "@dkv/protocol"
import { Clock, Effect, Random, Stream } from "effect"
import * as Limits from "@dkv/shards/base/Limits"
import * as RuntimeClock from "@dkv/shards/base/time/RuntimeClock"
import * as Claims from "./Claims.ts"
import * as Keys from "./Keys.ts"

/** The factors of the estimate for a lost claim and for a won one. They balance when one claim in five is lost. */
const [afterLoss, afterWin] = [2, 0.85]

/** Mutable. One fiber watches, and one other waits and claims. */
export class Head {
  private readonly queue: Keys.Queue
  /** No element waits before it. */
  private position = Keys.last
  private readonly lowered = new Signal()
  /** With this process. */
  private rivals = 1

  constructor(queue: Keys.Queue) {
    this.queue = queue
  }

  readonly watch: Effect.Effect<void, ClientError | Watch.Compacted> = Effect.suspend(() => {
    const { client, keys } = this.queue
    // The first event is the progress of the watch. Elements from before it may be anywhere.
    let isFirst = true
    return Stream.runForEach(
      client.watch({ prefix: keys.allWaiting, only: "puts", withProgress: true }),
      ({ changes }) =>
        Effect.sync(() => {
          if (isFirst) this.lower(Keys.first)
          isFirst = false
          for (const place of changes.flatMap(({ key }) => this.placeOf(key) ?? [])) this.lower(Keys.positionOf(place))
        })
    )
  })

  /** Waits until an element may be due. */
  readonly due: Effect.Effect<void> = Effect.gen({ self: this }, function*() {
    let hasWaited = false
    while (true) {
      const at = Keys.timeOf(this.position)
      if (at <= (yield* Clock.currentTimeMillis)) break
      yield* Effect.raceFirst(this.lowered.wait, RuntimeClock.sleepUntil(at))
      hasWaited = true
    }
    // One element wakes all idle processes. After different pauses, most of them only read that it is gone.
    if (hasWaited && this.rivals > 1) {
      yield* Effect.sleep(Math.floor((yield* Random.next) * (this.rivals - 1) * Limits.queueRivalMillis))
    }
  })

  /** Claims up to `count` elements. */
  claim(
    lease: number,
    count: number,
    repeat: Claims.Repeat
  ): Effect.Effect<ReadonlyArray<Claims.Claim>, ClientError | Lease.LeaseLost> {
    return Effect.suspend(() => {
      const from = this.position
      this.position = Keys.last
      return Effect.onError(this.claimFrom(from, lease, count, repeat), () => Effect.sync(() => this.lower(from)))
    })
  }

  private claimFrom(from: string, lease: number, count: number, repeat: Claims.Repeat): ReturnType<Head["claim"]> {
    return Effect.gen({ self: this }, function*() {
      const { client, keys } = this.queue
      const window = Math.min(Math.round(count * this.rivals), Limits.queueWindowMax)
      const { kvs, more } = yield* client.page({
        from: keys.allWaiting + from,
        to: keys.allWaiting + Keys.last,
        limit: window + 1,
        keysOnly: true
      })
      const found: Array<Claims.Claim> = []
      for (const { key, modRevision } of kvs) {
        const place = this.placeOf(key)
        if (place !== undefined) found.push({ lease, place, revision: modRevision })
        else yield* Effect.andThen(client.delete(key), warnOfForeign(key))
      }
      const now = yield* Clock.currentTimeMillis
      const due = found.slice(0, window).filter(({ place }) => place.dueAt <= now)
      const chosen = new Set(due.length > count ? (yield* Random.shuffle(due)).slice(0, count) : due)
      const next = found.find((claim) => !chosen.has(claim))
      this.lower(next !== undefined ? Keys.positionOf(next.place) : more ? from : Keys.last)
      if (chosen.size === 0) return []
      const won = yield* Claims.make(this.queue, lease, due.filter((claim) => chosen.has(claim)), repeat)
      const share = won.length / chosen.size
      const estimate = this.rivals * afterWin ** share * afterLoss ** (1 - share)
      this.rivals = Math.min(Math.max(estimate, 1), Limits.queueRivalsMax)
      return won
    })
  }

  private lower(position: string): void {
    if (position >= this.position) return
    this.position = position
    this.lowered.raise()
  }

  private placeOf(key: Uint8Array): Keys.Place | undefined {
    return Keys.placeOf(Client.keyText(key).slice(this.queue.keys.allWaiting.length))
  }
}

const warnOfForeign = (key: Uint8Array): Effect.Effect<void> =>
  Effect.logWarning(`the key ${Client.keyText(key)} is no element of a queue, and is deleted`)
