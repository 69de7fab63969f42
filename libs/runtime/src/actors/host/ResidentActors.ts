/**
 * Which actors are in memory. A call always gets its actor, because another handler may wait for it. Sent messages get theirs while
 * there is a place. Idle actors leave when space is needed, the least recently used first.
 */
import type { Mailbox } from "@dkv/shards/delivery/inbox/Mailboxes"
import * as Limits from "@dkv/shards/base/Limits"
import type { Address } from "@dkv/shards/storage/Layout"
import { Activation, type Shard, type Shared } from "./Activation.ts"

/** After a longer stall of the event loop, fewer actors work on their inboxes at once, but at least so many. */
const stallMillisMax = 500
const placesMin = 16

export class ResidentActors {
  readonly all: Set<Activation> = new Set()
  /** With the time at which each became idle, and the size of its state. */
  private readonly idle = new Map<Activation, { readonly since: number; readonly bytes: number }>()
  private idleBytes = 0
  /** Actors that have a mailbox. */
  private readers = 0
  private recentReadersMax = 0
  /** The places that may be used now. */
  private places: number
  private readonly shared: Shared
  private readonly placesMax: number

  constructor(shared: Shared, placesMax: number) {
    this.shared = shared
    this.places = this.placesMax = placesMax
  }

  /** Whether another actor may work on its inbox. One whose first message is held takes no place, up to a limit. */
  get hasPlace(): boolean {
    return this.readers - this.parked < this.places
  }

  /** Code in promises cannot be paced (`HandlerScheduler.ts`). So after a stall of the event loop, fewer actors work at once for a while. */
  adapt(stallMillis: number): void {
    const isCause = stallMillis > stallMillisMax && this.recentReadersMax > placesMin
    const places = isCause ? this.recentReadersMax * stallMillisMax / stallMillis / 2 : 1.2 * this.places
    this.places = Math.min(Math.max(places, placesMin), this.placesMax)
    this.recentReadersMax = this.readers - this.parked
  }

  use(shard: Shard, address: Address): Activation {
    const key = this.shared.sender.store.layout.state(address)
    let activation = shard.activations.get(key)
    if (activation === undefined) {
      activation = new Activation(this.shared, shard, address, key)
      shard.activations.set(key, activation)
      this.all.add(activation)
    } else this.endRest(activation)
    this.shared.wake(activation)
    return activation
  }

  attach(activation: Activation, mailbox: Mailbox): void {
    if (activation.jobs.mailbox === undefined) this.readers++
    activation.jobs.mailbox = mailbox
    activation.handled = 0
    this.recentReadersMax = Math.max(this.recentReadersMax, this.readers - this.parked)
    this.shared.mailboxes.attach(mailbox, () => this.shared.wake(activation))
  }

  detach({ jobs }: Activation): void {
    const { mailbox } = jobs
    if (mailbox === undefined) return
    this.readers--
    jobs.mailbox = undefined
    jobs.dropHead()
    this.shared.mailboxes.detach(mailbox)
  }

  /** Lets an actor go on. One with a long inbox gives its place to the next one from time to time. */
  step(activation: Activation, now: number): void {
    const { jobs, shard } = activation
    if (
      activation.handled >= Limits.shiftMax && !this.hasPlace && jobs.mailbox !== undefined &&
      jobs.hold === undefined &&
      jobs.head?.stall === undefined
    ) {
      if (!activation.isBusy) this.detach(activation)
      else if (activation.running === undefined) return
    }
    activation.step(now)
    if (jobs.mailbox?.reader === undefined) this.detach(activation)
    if (!activation.isIdle || !this.all.has(activation) || this.idle.has(activation)) return
    if (shard.state === "lost") return this.remove(activation)
    const bytes = activation.instance?.bytes ?? 0
    this.idle.set(activation, { since: now, bytes })
    this.idleBytes += bytes
  }

  evictIdle(): void {
    if (!this.isCrowded) return
    for (const activation of this.idle.keys()) {
      this.remove(activation)
      if (!this.isCrowded) return
    }
  }

  removeIdle(now: number, usualMillis: number): void {
    for (const [activation, { since }] of this.idle) {
      const millis = activation.shard.state === "lost" ? 0 : activation.instance?.behaviour.idleMillis ?? usualMillis
      if (now - since >= millis) this.remove(activation)
    }
  }

  private get parked(): number {
    const { heldBytes, parked } = this.shared.mailboxes
    return heldBytes > this.shared.mailboxes.budget.parkedBytesMax ? 0 : Math.min(parked, Limits.parkedMax)
  }

  private get isCrowded(): boolean {
    return this.all.size - this.parked > this.placesMax || this.idleBytes > this.shared.mailboxes.budget.idleBytesMax
  }

  private endRest(activation: Activation): void {
    this.idleBytes -= this.idle.get(activation)?.bytes ?? 0
    this.idle.delete(activation)
  }

  private remove(activation: Activation): void {
    this.endRest(activation)
    this.all.delete(activation)
    activation.shard.activations.delete(activation.stateKey)
  }
}
