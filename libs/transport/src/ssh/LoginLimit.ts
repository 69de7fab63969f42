/**
 * Limits the SSH logins that fail, since each of them costs much computing time. Members are counted apart from strangers, so
 * that a stranger on another address does not keep them out.
 */
import { groupOf } from "./HostPatterns.ts"
import { failedLoginsMax, memberAddressesMax } from "../Limits.ts"

/** A token bucket. Times are those of a monotonic clock, in milliseconds. */
class Allowance {
  readonly rate: { readonly burst: number; readonly perSecond: number }
  private left: number
  private before: number

  constructor(rate: Allowance["rate"], nowMillis: number) {
    this.rate = rate
    this.left = rate.burst
    this.before = nowMillis
  }

  leftAt(nowMillis: number): number {
    const gained = (nowMillis - this.before) / 1000 * this.rate.perSecond
    this.left = Math.min(this.rate.burst, this.left + gained)
    this.before = nowMillis
    return this.left
  }

  add(count: number): void {
    this.left += count
  }
}

/** A login that has begun. */
export interface Login {
  readonly address: string
  readonly counted: ReadonlyArray<Allowance>
}

export class LoginLimit {
  /** By group of addresses, the latest login last. */
  private readonly members = new Map<string, Allowance>()
  /** Only those that have failed lately. The limit for all strangers bounds their number. */
  private readonly strangers = new Map<string, Allowance>()
  private readonly allStrangers: Allowance

  constructor(nowMillis: number) {
    this.allStrangers = new Allowance(failedLoginsMax.strangers, nowMillis)
  }

  /** Counts a login as failed until it succeeds. Returns undefined if the limit is reached. */
  begin(address: string, nowMillis: number): Login | undefined {
    const group = groupOf(address)
    for (const [other, allowance] of this.strangers) {
      if (allowance.leftAt(nowMillis) === allowance.rate.burst) this.strangers.delete(other)
    }
    const member = this.members.get(group)
    const stranger = this.strangers.get(group) ?? new Allowance(failedLoginsMax.stranger, nowMillis)
    const counted = member === undefined ? [stranger, this.allStrangers] : [member]
    if (counted.some((allowance) => allowance.leftAt(nowMillis) < 1)) return undefined
    for (const allowance of counted) allowance.add(-1)
    if (member === undefined) this.strangers.set(group, stranger)
    return { address, counted }
  }

  succeed({ address, counted }: Login, nowMillis: number): void {
    for (const allowance of counted) allowance.add(1)
    this.addMember(address, nowMillis)
  }

  /** A member is at this address. */
  addMember(address: string, nowMillis: number): void {
    const group = groupOf(address)
    const allowance = this.members.get(group) ?? new Allowance(failedLoginsMax.member, nowMillis)
    this.members.delete(group)
    this.members.set(group, allowance)
    const [oldest] = this.members.keys()
    if (this.members.size > memberAddressesMax && oldest !== undefined) this.members.delete(oldest)
  }
}
