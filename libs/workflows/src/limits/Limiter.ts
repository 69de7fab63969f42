/**
 * Limits steps and runs by a key, across all runners. A step that waits for a place has a ticket in the store, and its run can leave the memory.
 * The commit that gives it a place also wakes it.
 *
 * A rate is a row of reserved times, its _turns_. A turn cannot be given back, so only those of the next seconds are reserved. A few
 * holders wait for the turns after that, and all other steps stay in the queue. A run that ends, or other code, thus costs hardly a turn.
 */
import { Client, type ClientError, Transaction } from "@dkv/client"
import { Clock, Effect, FiberSet, Option, type Scope } from "effect"
import * as Limits from "@dkv/shards/base/Limits"
import { persistently, repeatPause } from "@dkv/shards/base/Retries"
import { Changes, stepsOf } from "@dkv/shards/storage/Changes"
import type { Lock } from "@dkv/shards/storage/Commits"
import type { Address } from "@dkv/shards/storage/Layout"
import * as Records from "@dkv/shards/storage/Records"
import { nameOf, type Ticket } from "../journal/Format.ts"
import * as RunRequests from "../requests/RunRequests.ts"
import { type Rule, topicOf } from "./LimitRules.ts"
import * as MistakeWarnings from "@dkv/shards/base/MistakeWarnings"
import { LimitOrders } from "./LimitOrders.ts"

/** A runner repeats its commit for a limit so often without a pause. */
const limitConflictsMax = 8

export interface Limiter {
  /** Takes the places of a ticket in their order, and stays in the first queue that has none. Then it asks for a turn of the rate. */
  readonly enter: (
    lock: Lock,
    ticket: Ticket,
    rules: ReadonlyArray<Rule>,
    address: Address,
    needsTurn: boolean
  ) => Effect.Effect<Turn>
  /** Gives up its places, and leaves its queue. */
  readonly release: (lock: Lock, ticket: Ticket) => Effect.Effect<void>
}

export interface Turn {
  /** If so, the holder may start `at` that time. If not, it enters again then, or when it is woken. */
  readonly isReserved: boolean
  readonly at: number | undefined
  /** The key of the last limit that it has come to. */
  readonly waitsFor: string
}

/** The state of one limited key, while a commit changes it. */
interface State {
  holders: Array<string>
  concurrent: number
  freeAt: number
  /** The holders that have no turn yet, and how many there may be. */
  turnless?: { ids: Array<string>; readonly max: number } | undefined
}

/** A change of the state and of the queue. What it returns is called after the commit. */
interface Wish {
  readonly lock: Lock
  readonly apply: (state: State, queue: Map<string, Address | undefined>, now: number) => () => void
}

export const make = Effect.fnUntraced(function*(
  access: RunRequests.Access,
  isHeld: (lock: Lock) => boolean
): Effect.fn.Return<Limiter, never, Scope.Scope> {
  const fork = yield* FiberSet.makeRuntime<never>()
  /** By key. The wishes of this runner share their commits. */
  const waiting = new Map<string, Array<Wish>>()

  const orders = new LimitOrders()

  const serve = Effect.fnUntraced(function*(key: string, wishes: Array<Wish>) {
    let conflicts = 0
    // A commit that fails brings the new state along. So the runner that has lost a round is usually first in the next one.
    let lost: Read | undefined
    const round = Effect.gen(function*() {
      const known = lost
      lost = undefined
      const read = known ?? (yield* readLimit(access, key, wishes.length))
      // Each wish may free a place, and the page must have a successor for each.
      const some = wishes.slice(0, Math.min(Limits.batchMax, read.queue.more ? read.queue.kvs.length : Infinity))
      lost = yield* commit(access, key, some.filter(({ lock }) => isHeld(lock)), read)
      if (lost === undefined) wishes.splice(0, some.length)
    })
    while (wishes.length > 0) {
      yield* persistently("limit a step")(round)
      conflicts = lost === undefined ? 0 : conflicts + 1
      if (conflicts <= limitConflictsMax) continue
      lost = undefined
      yield* repeatPause(Math.min(conflicts - limitConflictsMax, 3))
    }
    waiting.delete(key)
  })

  const change = <A>(
    lock: Lock,
    key: string,
    apply: (...all: [...Parameters<Wish["apply"]>, answerNow: (answer: A) => void]) => () => A
  ): Effect.Effect<A> =>
    Effect.callback<A>((resume) => {
      const wishes = waiting.get(key) ?? []
      waiting.set(key, wishes)
      const wish: Wish["apply"] = (...all) => {
        const answer = apply(...all, (early) => resume(Effect.succeed(early)))
        return () => resume(Effect.succeed(answer()))
      }
      if (wishes.push({ lock, apply: wish }) === 1) fork(serve(key, wishes))
    })

  /** Returns whether the ticket has a place. */
  const acquire = (
    lock: Lock,
    { id, key }: Ticket,
    { concurrent, perMinute }: Rule,
    address: Address
  ): Effect.Effect<boolean> =>
    change(lock, key, (state, queue, _, answerNow) => {
      state.concurrent = concurrent ?? (state.concurrent || Limits.concurrentMax)
      state.turnless = perMinute === undefined ? undefined : {
        ids: state.turnless?.ids ?? [],
        max: Math.min(Math.ceil(perMinute * Limits.turnsAheadMillis / 60_000), Limits.turnlessMax)
      }
      // Only its own run gives a place up, so a holder need not wait for the commit.
      if (state.holders.includes(id)) answerNow(true)
      else queue.set(id, address)
      return () => state.holders.includes(id)
    })

  const leave = (lock: Lock, { id, key }: Ticket): Effect.Effect<void> =>
    change(lock, key, (state, queue) => {
      state.holders = state.holders.filter((holder) => holder !== id)
      queue.set(id, undefined)
      return () => {}
    })

  /** Returns the next free time. If that is near, it is reserved, and the interval after it stays free. */
  const reserve = (lock: Lock, { id }: Ticket, { concurrent, key, perMinute }: Rule): Effect.Effect<Turn> =>
    change(lock, key, (state, _, now) => {
      const at = Math.max(now, state.freeAt)
      const isReserved = at <= now + Limits.turnsAheadMillis
      if (isReserved) {
        state.freeAt = at + 60_000 / perMinute!
        if (state.turnless !== undefined) state.turnless.ids = state.turnless.ids.filter((other) => other !== id)
        if (concurrent === undefined) state.holders = state.holders.filter((holder) => holder !== id)
      }
      return () => ({ at: at > now ? Math.ceil(at) : 0, isReserved, waitsFor: key })
    })

  return {
    enter: Effect.fnUntraced(function*(lock, ticket, rules, address, needsTurn) {
      const last = rules.at(-1)!
      const crossed = rules.length > 1 ? orders.add(rules) : undefined
      if (crossed !== undefined) {
        MistakeWarnings.report(yield* Effect.context<never>(), crossedLimits(nameOf(address), crossed))
      }
      for (const one of [...ticket.before ?? [], ticket]) {
        // A deploy may have changed the keys.
        const rule = one === ticket ? last : rules.slice(0, -1).find(({ key }) => key === one.key)
        const needsPlace = rule?.concurrent !== undefined || (needsTurn && one === ticket)
        if (needsPlace && !(yield* acquire(lock, one, rule!, address))) {
          return { isReserved: false, at: undefined, waitsFor: one.key }
        }
      }
      return needsTurn ? yield* reserve(lock, ticket, last) : { isReserved: true, at: 0, waitsFor: last.key }
    }),
    // Each wish is made at once, so an interrupt loses none.
    release: (lock, ticket) =>
      ticket.before === undefined
        ? leave(lock, ticket)
        : Effect.forEach([ticket, ...ticket.before], (one) => leave(lock, one), {
          concurrency: "unbounded",
          discard: true
        })
  }
})

const crossedLimits = (type: string, [first, second]: readonly [string, string]): MistakeWarnings.Breach => ({
  kind: "crossed-limits",
  type,
  text:
    `the workflow ${type} takes the limit "${first}" before "${second}", and another list has them the other way round. ` +
    "Two runs can then wait for each other for ever: sort such lists by key"
})

const readsOf = (key: string, wishes: number) => ({
  state: Transaction.get(key),
  queue: Transaction.page({ prefix: `${key}/`, limit: Math.min(wishes, Limits.batchMax) + Limits.readsMax })
})

type Read = Transaction.Results<ReturnType<typeof readsOf>>

const readLimit = (
  { store: { client, layout } }: RunRequests.Access,
  name: string,
  wishes: number
): Effect.Effect<Read, ClientError> =>
  Effect.map(client.transact({ then: readsOf(layout.limit(name), wishes) }), ({ results }) => results as Read)

/** At a conflict, it returns what is stored now. */
const commit = Effect.fnUntraced(function*(
  { nextId, store: { client, layout } }: RunRequests.Access,
  name: string,
  wishes: ReadonlyArray<Wish>,
  read: Read
): Effect.fn.Return<Read | undefined, ClientError> {
  const [key, now, changes] = [layout.limit(name), yield* Clock.currentTimeMillis, new Changes()]
  const stored = Option.getOrUndefined(read.state)
  const state: State = stored === undefined ? { holders: [], concurrent: 0, freeAt: 0 } : Records.decode(stored)
  const edits = new Map<string, Address | undefined>()
  const answers = wishes.map(({ apply }) => apply(state, edits, now))
  const first = read.queue.kvs.map((one) =>
    [Client.keyText(one.key).slice(key.length + 1), Records.decode<Address>(one)] as const
  )
  const { turnless = { ids: [], max: Infinity } } = state
  turnless.ids = turnless.ids.filter((id) => state.holders.includes(id))
  for (const [id, address] of [...new Map([...first, ...edits])].sort(([one], [other]) => one < other ? -1 : 1)) {
    // Earlier tickets may follow the page. The new holders admit those when they confirm their places.
    if (read.queue.more && id > first.at(-1)![0]) break
    if (address === undefined || state.holders.length >= state.concurrent || turnless.ids.length >= turnless.max) {
      continue
    }
    state.holders.push(id)
    turnless.ids.push(id)
    if (!edits.has(id)) RunRequests.wake(layout, changes, nextId(), address, topicOf(id))
    edits.set(id, undefined)
  }
  for (const [id, address] of edits) changes.writes.set(`${key}/${id}`, address && Records.encode(address))
  for (const { lock } of wishes) changes.created.set(lock.key, lock.revision)
  changes.expected.set(key, stored?.modRevision ?? 0)
  const transaction = changes.toTransaction([])
  // A key that only has a rate ends by itself.
  const own = state.holders.length > 0
    ? Transaction.put(key, Records.encode(state))
    : state.freeAt > now
    ? Transaction.put(key, Records.encode(state), {
      ttl: Math.min(Math.ceil(state.freeAt - now) + Limits.leaseMillis, Limits.expiryMillisMax)
    })
    : Transaction.remove(key)
  // A holder that was woken only confirms its place. A write would make the commits of other runners fail.
  const isSame = edits.size === 0 && stored !== undefined && Client.text(stored.value) === JSON.stringify(state)
  const outcome = yield* client.transact({
    if: transaction.if,
    then: stepsOf(isSame ? [] : [...Object.values(transaction.then!), own]),
    else: readsOf(key, wishes.length)
  })
  if (!outcome.succeeded) return outcome.results
  for (const answer of answers) answer()
  return undefined
})
