/**
 * The runs in the memory of a runner. Each type of workflow has places of its own, apart from those of actors. So a pile of runs never
 * keeps out the actors or the children that it needs. A run that waits, or is blocked, has no place.
 */
import { LoadQueue } from "./LoadQueue.ts"
import { Unseen } from "../requests/StartBatches.ts"
import { type Duration, Effect, type Fiber, Scope, Semaphore } from "effect"
import type { InboxEntry } from "@dkv/shards/delivery/inbox/Mailboxes"
import * as Limits from "@dkv/shards/base/Limits"
import type { HeldLock } from "@dkv/shards/placement/ShardLocks"
import { type Address, shardOf, workflowTypes } from "@dkv/shards/storage/Layout"
import type { Definition } from "../body/Body.ts"
import { Cache } from "./Cache.ts"
import { ReserveLock } from "@dkv/shards/storage/space/ReserveLock"
import { OwnedRun } from "./OwnedRun.ts"
import type { Place } from "./Place.ts"
import type { RunServices } from "./RunServices.ts"

/** A shard that this runner owns, with its runs that are in memory. */
interface Shard {
  readonly lock: HeldLock
  readonly unseen: Unseen
  readonly runs: Map<OwnedRun, Fiber.Fiber<void>>
  isOpen: boolean
  /** The steps of earlier owners have their keys, and the holds are known. */
  isRecovered: boolean
  /** A run has had to wait for that. */
  hasHeldBack?: true
  /** Since it has closed, a run has left with a step that may have begun, and has no entry. */
  isInDoubt: boolean
}

export interface Setting extends Omit<RunServices, "cache" | "counts" | "definitions" | "reserveLock" | "uploads"> {
  readonly cacheBytes: number
  /** The places of each type. */
  readonly places: () => number
  /** How long a runner that stops waits for the steps that work. */
  readonly timeout: Duration.Input
  /** Called when a place has become free. */
  readonly onCapacity: () => void
}

export class ResidentRuns {
  readonly counts: RunServices["counts"] = { completed: 0, failed: 0, died: 0, paused: 0 }
  /** The runs in memory, and those of them that are blocked. */
  size = 0
  blocked = 0
  /** The runs that wait without a place. */
  private parked = 0
  /** The runs that stay behind their shards, until their locks are released. */
  private readonly staying = new Map<OwnedRun, Fiber.Fiber<void>>()
  private readonly definitions = new Map<string, Definition>()
  private readonly shards = new Map<string, Shard>()
  /** By type: the places in use, the runs with large values, and the blocked runs that wait for one. */
  private readonly types = new Map<string,
    { used: number; readonly loads: LoadQueue; readonly returning: Set<() => void> }>()
  /** The mailboxes that have a run. One may close and open again before its run has ended. */
  private readonly busy = new Map<string, OwnedRun>()
  private readonly shared: RunServices & Setting
  /** The journals of the runs that work, and the runs that load one. */
  private bytes = 0
  private loads = 0

  constructor(setting: Setting) {
    this.shared = {
      ...setting,
      cache: new Cache(setting.cacheBytes),
      reserveLock: new ReserveLock(),
      uploads: Semaphore.makeUnsafe(1),
      definitions: this.definitions,
      counts: this.counts
    }
    setting.holds.listen(() => this.onHolds())
  }

  /** Returns false if a workflow with this name is there already. */
  register(definition: Definition): boolean {
    const type = workflowTypes + definition.workflow._tag
    if (this.definitions.has(type)) return false
    this.definitions.set(type, definition)
    for (const [run] of this.ofType(type)) run.onDeploy()
    return true
  }

  /** Gives a type other code, or none. Its runs replay when their working steps have ended. */
  replace(name: string, definition: Definition | undefined): void {
    this.definitions.delete(workflowTypes + name)
    this.shared.cache.drop(({ dependencies }) => dependencies.definition.workflow._tag === name)
    if (definition !== undefined) this.register(definition)
  }

  unregister({ workflow }: Definition): Effect.Effect<void> {
    return Effect.suspend(() => {
      this.definitions.delete(workflowTypes + workflow._tag)
      return this.drop(workflowTypes + workflow._tag)
    })
  }

  /** Takes the runs of a type out of the memory. Their messages wait again. */
  drop(type: string): Effect.Effect<void> {
    return Effect.suspend(() => {
      this.shared.cache.drop(({ dependencies }) => workflowTypes + dependencies.definition.workflow._tag === type)
      return this.stop(this.ofType(type))
    })
  }

  /** Gives a waiting message to its run. Returns false if its type has no place, or is held. */
  admit({ mailbox, record: { envelope: { address } } }: InboxEntry): boolean {
    const { fork, holds, mailboxes, onCapacity, places } = this.shared
    if (holds.isHeld(address.entityType)) return false
    const shard = this.shards.get(mailbox.shard.name)
    if (!this.types.has(address.entityType)) {
      this.types.set(address.entityType, { used: 0, loads: new LoadQueue(), returning: new Set() })
    }
    const type = this.types.get(address.entityType)!
    // Each type can always have one run, because the others may wait for it.
    const isCrowded = (): boolean =>
      type.used >= places() || (type.used > 0 && this.bytes >= this.shared.mailboxes.budget.workingBytesMax)
    if (isCrowded() || this.loads >= Limits.journalLoadsMax) return false
    if (shard?.isRecovered === false) shard.hasHeldBack = true
    if (shard?.isOpen !== true || !shard.isRecovered || this.busy.has(mailbox.prefix)) return true
    let hasPlace = false
    const setPlace = (has: boolean): void => {
      type.used += Number(has) - Number(hasPlace)
      hasPlace = has
      if (!has && !isCrowded()) (type.returning.values().next().value ?? onCapacity)()
    }
    const takePlace = Effect.callback<void>((resume) => {
      const take = (): void => {
        type.returning.delete(take)
        setPlace(true)
        resume(Effect.void)
      }
      if (hasPlace || !isCrowded()) return take()
      type.returning.add(take)
      return Effect.sync(() => void type.returning.delete(take))
    })
    const leaveFor: Place["leaveFor"] = (wait, isBlocked = true) =>
      Effect.suspend(() => {
        this.blocked += Number(isBlocked)
        if (++this.parked <= Limits.parkedMax && mailboxes.heldBytes <= mailboxes.budget.parkedBytesMax) setPlace(false)
        return Effect.ensuring(
          Effect.andThen(wait(this.blocked), takePlace),
          Effect.sync(() => {
            this.blocked -= Number(isBlocked)
            this.parked--
          })
        )
      })
    const whileLoading: Place["whileLoading"] = (load) =>
      Effect.suspend(() => {
        this.loads++
        return Effect.ensuring(load, Effect.sync(() => this.loads-- >= Limits.journalLoadsMax && onCapacity()))
      })
    let weight = 0
    const weigh = (bytes: number): boolean => {
      this.bytes += bytes - weight
      weight = bytes
      return type.used <= 1 || this.bytes < 2 * this.shared.mailboxes.budget.workingBytesMax
    }
    const reserve: Place["reserve"] = (bytes) =>
      Effect.suspend(() => {
        weigh(0)
        return type.loads.enter(place, () => this.bytes + bytes <= mailboxes.budget.workingBytesMax, () => weigh(bytes))
      })
    const free = (): void => {
      weigh(0)
      type.loads.leave(place)
    }
    const place: Place = { free, isCrowded, leaveFor, reserve, weigh, whileLoading }
    const run = new OwnedRun(this.shared, shard, mailbox, address, place)
    setPlace(true)
    this.size++
    this.busy.set(mailbox.prefix, run)
    mailboxes.attach(mailbox, () => run.onMessages())
    const fiber = fork(run.serve())
    shard.runs.set(run, fiber)
    fiber.addObserver(() => {
      this.size--
      if (this.busy.get(mailbox.prefix) === run) this.busy.delete(mailbox.prefix)
      if (shard.runs.delete(run) && !shard.isOpen) shard.isInDoubt ||= isInDoubt(shard, run)
      run.release()
      mailboxes.detach(mailbox)
      setPlace(false)
      onCapacity()
    })
    return true
  }

  /** The lock of its shard, if a new run could begin here at once. */
  lockForNew(address: Address): HeldLock | undefined {
    const { holds, places, store: { layout } } = this.shared
    const shard = this.shards.get(shardOf(address))
    const hasPlace = this.definitions.has(address.entityType) && !holds.isHeld(address.entityType) &&
      (this.types.get(address.entityType)?.used ?? 0) < places()
    return hasPlace && shard?.isOpen === true && shard.isRecovered && !this.busy.has(layout.mailbox(address))
      ? shard.lock
      : undefined
  }

  open(lock: HeldLock): Effect.Effect<void> {
    const { fork, holds, onCapacity, youngRuns } = this.shared
    const unseen = new Unseen(lock.revision)
    const shard: Shard = { lock, unseen, runs: new Map(), isOpen: true, isRecovered: false, isInDoubt: false }
    this.shards.set(lock.shard, shard)
    fork(Effect.map(Effect.andThen(youngRuns.takeOver(), holds.catchUp(lock.revision)), () => {
      shard.isRecovered = true
      if (shard.hasHeldBack) onCapacity()
    }))
    return Scope.addFinalizer(
      lock.scope,
      Effect.sync(() => {
        shard.isOpen = false
        this.shared.cache.drop(({ dependencies }) => dependencies.lock.scope === lock.scope)
        if (this.shards.get(lock.shard) === shard) this.shards.delete(lock.shard)
        for (const fiber of [...shard.runs.values()]) fiber.interruptUnsafe()
      })
    )
  }

  /** Brings the runs of a shard to rest, or gives them locks of their own. Returns whether each step that has begun has its entry. */
  close(name: string, hasBacklog: () => boolean): Effect.Effect<boolean> {
    return Effect.gen({ self: this }, function*() {
      const shard = this.shards.get(name)
      if (shard === undefined) return false
      const { owners } = this.shared.sender
      const hasUnseen = shard.lock.followsCrash && hasBacklog()
      const isBusy = (): boolean => shard.runs.keys().some(({ isBusy }) => isBusy)
      shard.isOpen = false
      for (const run of [...shard.runs.keys()]) run.close()
      const keepBusy = Effect.gen({ self: this }, function*() {
        yield* Effect.timeoutOption(untilRest(isBusy), Limits.handoverMillis)
        // The last runner keeps its shards, because the steps of any run may call their actors.
        yield* untilRest(() => owners.views.runners.now().size === 0 && this.isBusy)
        for (const [run, fiber] of [...shard.runs]) if (run.isBusy) this.keep(shard, run, fiber)
      })
      yield* Effect.timeoutOption(Effect.andThen(keepBusy, untilRest(isBusy)), this.shared.timeout)
      for (const fiber of [...shard.runs.values()]) fiber.interruptUnsafe()
      // The next owner would take lines for those of a crash.
      yield* Effect.timeoutOption(this.shared.youngRuns.leave(shard.lock), Limits.handoverMillis)
      return !hasUnseen && !shard.isInDoubt && !shard.runs.keys().some((run) => isInDoubt(shard, run))
    })
  }

  /** Brings all runs to rest, because the runner stops. */
  closeAll(): Effect.Effect<void> {
    for (const shard of this.shards.values()) shard.isOpen = false
    return this.stop(this.all())
  }

  /** Held runs leave the memory when their working steps have ended. Their messages wait again. */
  private onHolds(): void {
    const { cache, holds, onCapacity } = this.shared
    cache.drop(({ dependencies }) => holds.isHeld(workflowTypes + dependencies.definition.workflow._tag))
    for (const [run] of this.all()) if (holds.isHeld(run.address.entityType)) run.hold()
    onCapacity()
  }

  private keep(shard: Shard, run: OwnedRun, fiber: Fiber.Fiber<void>): void {
    const { fork, store, timeout } = this.shared
    const onLock = (): void => {
      shard.runs.delete(run)
      // The shard may come back.
      this.busy.delete(store.layout.mailbox(run.address))
    }
    this.staying.set(run, fiber)
    fork(run.stay(fiber, timeout, onLock)).addObserver(() => this.staying.delete(run))
  }

  private stop(all: ReadonlyArray<readonly [OwnedRun, Fiber.Fiber<void>]>): Effect.Effect<void> {
    for (const [run] of all) run.close()
    return Effect.map(
      Effect.timeoutOption(
        untilRest(() => all.some(([run]) => run.isBusy || this.staying.has(run))),
        this.shared.timeout
      ),
      () => {
        for (const [run, fiber] of all) {
          this.staying.delete(run)
          fiber.interruptUnsafe()
        }
      }
    )
  }

  private get isBusy(): boolean {
    return this.staying.size > 0 || this.busy.values().some(({ isBusy }) => isBusy)
  }

  private all(): Array<readonly [OwnedRun, Fiber.Fiber<void>]> {
    return [...this.staying, ...this.shards.values().flatMap(({ runs }) => runs)]
  }

  private ofType(type: string): Array<readonly [OwnedRun, Fiber.Fiber<void>]> {
    return this.all().filter(([{ address }]) => address.entityType === type)
  }
}

const isInDoubt = ({ lock }: Shard, run: OwnedRun): boolean => run.isBusy || (run.isInDoubt ?? lock.followsCrash)

const untilRest = (isBusy: () => boolean): Effect.Effect<void> =>
  Effect.suspend(() => isBusy() ? Effect.delay(untilRest(isBusy), Limits.restMillis) : Effect.void)
