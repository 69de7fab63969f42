/**
 * Finds an event that has gone to the loser of a race, where JavaScript hides that. Nothing shows whether the loser has dropped its
 * event, or has stored it in a variable. To give it to a later wait could use it twice, so the run pauses.
 *
 * - An event is _spilled_ if its turn asks for nothing, and gives a value to an async function that no code awaits any more.
 * - It has _set a flag_ if the callback of a lost wait has run, and has returned nothing.
 */
import * as CallSites from "@dkv/shards/base/CallSites"
import type { Body } from "@dkv/workflows/body/Body"
import * as Format from "@dkv/workflows/journal/Format"
import { textOf } from "@dkv/workflows/turns/Surroundings"
import type { ConsumerCount } from "./ConsumerCount.ts"
import { Losers } from "./Losers.ts"

/** The promise of a wait. */
interface Wait {
  readonly consumers: ConsumerCount
  readonly isUnread: boolean
  readonly flag: CallSites.Place | undefined
  hasEffect: boolean
}

/** A promise of the program that has been in a race. Mutable. */
interface Member {
  readonly place: CallSites.Place
  /** The races and the `await`s that want its result. */
  users: number
  isSettled: boolean
}

/** Those of one execution of a body. Mutable. */
export class LostEvents {
  readonly losers: Losers = new Losers()
  private readonly body: Body
  /** The loser that has got a value in this turn. */
  private spilled: Member | undefined
  private readonly spills: Array<{ readonly member: Member; readonly event: string; readonly repeats: boolean }> = []
  /** The waits that single events have ended, by the names of those and by their own keys. */
  private readonly waits = new Map<string, Map<string, Wait>>()
  private last: Wait | undefined

  constructor(body: Body) {
    this.body = body
  }

  /** Watches the plain promises of a race. A `Promise.all` lets them go only if it fails. */
  onRace(given: ReadonlyArray<unknown>, result: Promise<unknown>, hasWinner: boolean, place: CallSites.Place): void {
    const plain = given.filter(isPlain)
    const watch = (): Array<Member> => plain.map((promise) => members.get(promise) ?? this.watch(promise, place))
    if (plain.length === 0) return
    const watched = hasWinner ? watch() : undefined
    for (const member of watched ?? []) member.users++
    const leave = (): void => {
      for (const member of watched ?? []) member.users--
      this.losers.add((watched ?? watch()).filter(({ isSettled }) => !isSettled))
    }
    listen(result, hasWinner ? leave : undefined, leave)
  }

  onWaitEnded(operation: Wait): void {
    const { last } = this.body.state
    if (last?.entry.kind === "sleep") operation.consumers.origin = { name: last.entry.name, dueAt: last.entry.dueAt! }
    if (last === undefined || !Format.hasEvent(last.entry)) return
    const name = last.request.topic!
    this.waits.set(name, (this.waits.get(name) ?? new Map()).set(last.key, this.last = operation))
  }

  /** The function asks for more. */
  onEffect(): void {
    const { last } = this.body.state
    if (this.last !== undefined && this.waits.get(last!.request.topic!)?.get(last!.key) === this.last) {
      this.last.hasEffect = true
    }
  }

  hasUsed(event: string): boolean {
    return this.waits.get(event)?.values().some(({ isUnread }) => !isUnread) === true
  }

  /** A wait for a single event begins. */
  beforeWait(event: string): void {
    const flag = this.flagOf(event)
    if (flag !== undefined) this.pause(flagged(event, flag, "waits for it again"))
  }

  onRest(): string | undefined {
    const { body: { asks, state: { steps, turn } }, spilled, spills } = this
    const { entry, step } = turn
    this.spilled = undefined
    if (
      spilled !== undefined && asks === 0 && (entry.taken !== undefined || Format.hasEvent(entry)) &&
      turn.kind !== "loose"
    ) {
      spills.push({ member: spilled, event: step!.request.topic!, repeats: entry.taken !== undefined })
    }
    const spill = spills.find(({ event, member, repeats }) =>
      repeats && member.users === 0 && steps.listening(event).some(({ isAwaited }) => isAwaited)
    )
    return spill && spilledText(spill.event, spill.member, "waits for another")
  }

  /** The body continues. Returns the keys of the waits whose events the next round gets. */
  beforeNextRound(): ReadonlyArray<string> {
    const spill = this.spills.find(({ member }) => member.users === 0)
    if (spill !== undefined) this.pause(spilledText(spill.event, spill.member, "continues"))
    return [...this.waits].flatMap(([event, waits]) => {
      const flag = this.flagOf(event)
      if (flag !== undefined) this.pause(flagged(event, flag, "continues, and the next round would get it too"))
      return [...waits].flatMap(([key, { isUnread }]) => isUnread ? key : [])
    })
  }

  /** The callback that has run for an event which no code has taken. */
  private flagOf(event: string): CallSites.Place | undefined {
    const waits = [...this.waits.get(event)?.values() ?? []]
    return waits.every(({ isUnread }) => isUnread) ? waits.find(({ flag }) => flag !== undefined)?.flag : undefined
  }

  private pause(reason: string): void {
    if (this.body.state.turn.kind === "new") this.body.surroundings.breach ??= reason
  }

  private watch(promise: Promise<unknown>, place: CallSites.Place): Member {
    const member: Member = { place, users: 0, isSettled: false }
    const settle = (value: unknown): void => {
      member.isSettled = true
      if (this.losers.onEnd(member) && member.users === 0 && value !== undefined) this.spilled = member
    }
    void then.call(promise, settle, () => settle(undefined))
    members.set(Object.setPrototypeOf(promise, watched), member)
    return member
  }
}

const { then } = Promise.prototype
const members = new WeakMap<object, Member>()
let isQuiet = false

/** What this code reads of a member does not count as a use. */
export const quietly = <A>(code: () => A): A => {
  const before = isQuiet
  isQuiet = true
  try {
    return code()
  } finally {
    isQuiet = before
  }
}

/** It does not count as a use. */
export const listen = (promise: Promise<unknown>, onValue: (() => void) | undefined, onError: () => void): void =>
  quietly(() => void then.call(promise, onValue, onError))

/** The races and the `await`s that still want a member of a race. */
export const usersOf = (promise: Promise<unknown>): number => members.get(promise)?.users ?? 0

export const isPlain = (member: unknown): member is Promise<unknown> =>
  member instanceof Promise && [Promise.prototype, watched].includes(Object.getPrototypeOf(member))

/** An `await` and a `then` read the `constructor` of a promise. A callback for errors alone has no use for the value. */
const watched: Promise<unknown> = Object.create(Promise.prototype, {
  constructor: {
    get(this: object): Function {
      const member = members.get(this)
      if (member !== undefined && !isQuiet) member.users++
      return Promise
    }
  },
  catch: {
    value(this: Promise<unknown>, onError: () => void): Promise<unknown> {
      return quietly(() => then.call(this, undefined, onError))
    }
  }
})

const spilledText = (event: string, { place }: Member, next: string): string =>
  textOf(
    CallSites.lineOf(place),
    `has given an event "${event}" to an async function that has lost this race, and ${next}. The event is kept: ` +
      "give run.wait itself to the race, or await that function again"
  )

const flagged = (event: string, place: CallSites.Place, next: string): string =>
  textOf(
    CallSites.lineOf(place),
    `has run this callback for the event "${event}" after its wait had lost a race, and ${next}. ` +
      "If the callback has used the event, await its promise once it has run. If not, let it return a value"
  )
