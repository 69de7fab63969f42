/** Leases, locks and leaderships as objects. Each has a scope, which `release` closes. */
import { Effect, Exit, Option, Scope } from "effect"
import * as Is from "../arguments/Arguments.ts"
import { Client } from "../Client.ts"
import type { Bytes } from "../Client.ts"
import { ClientError } from "../ClientError.ts"
import * as Election from "../recipes/Election.ts"
import * as Leases from "../recipes/Lease.ts"
import * as Locks from "../recipes/Lock.ts"
import type * as Transaction from "../keys/Transaction.ts"
import * as Run from "./Run.ts"

export interface LeaseOptions extends Pick<Leases.Options, "ttl" | "grace">, Run.Abortable {
  /** Renewal stops when this signal is aborted, and the lease is lost within `ttl`. */
  readonly renewUntil?: AbortSignal | undefined
}

export interface LockOptions extends LeaseOptions {
  /** A lease from `keepLease` of the same client. Without it, the lock has one of its own. */
  readonly lease?: Lease | undefined
}

interface Held extends AsyncDisposable {
  /** Is aborted with a `LeaseLost` when this is lost or released. Pass it to the work, which must stop then. */
  readonly signal: AbortSignal
  /** Ends it. If the cluster does not answer, it ends after the time of its lease. */
  readonly release: () => Promise<void>
}

/** A lease that renews itself. Its keys are deleted when it ends. */
export interface Lease extends Held {
  readonly id: number
}

export interface Lock extends Held {
  /** The key that stands for this holder. */
  readonly key: string
  /** The fencing token, which grows from holder to holder. */
  readonly token: number
  /** The id of its lease. */
  readonly lease: number
  /** A condition for transactions: they change nothing if the lock is lost. */
  readonly isHeld: Transaction.Condition
}

export interface Leader extends Lock {
  /** Changes the value that the others see. Fails with `LeaseLost` if another candidate leads. */
  readonly proclaim: (value: Bytes, options?: Run.Abortable) => Promise<void>
}

export interface HeldCalls {
  /** Begins a lease, and renews it until it is released. */
  readonly keepLease: (options?: LeaseOptions) => Promise<Lease>
  /** Waits for a lock, first come, first served. `signal: AbortSignal.timeout(5000)` limits the wait. */
  readonly lock: (name: string, options?: LockOptions) => Promise<Lock>
  /** Takes a lock if it is free. Undefined if another program has it. */
  readonly tryLock: (name: string, options?: LockOptions) => Promise<Lock | undefined>
  /** Holds a lock until `use` has ended. Fails with `LeaseLost` if the lock was lost before that. */
  readonly withLock: <A>(name: string, use: (lock: Lock) => A | PromiseLike<A>, options?: LockOptions) => Promise<A>
  /** Waits until this candidate leads. The others see `value`. */
  readonly campaign: (name: string, value: Bytes, options?: LockOptions) => Promise<Leader>
  /** The same without a wait. Undefined if another candidate leads. */
  readonly tryCampaign: (name: string, value: Bytes, options?: LockOptions) => Promise<Leader | undefined>
}

type Acquire<A> = Effect.Effect<Option.Option<A>, unknown, Client | Scope.Scope>

/** All that is held ends with `scope`. `closed` fails before that. */
export const make = (
  client: Client["Service"],
  scope: Scope.Scope,
  closed: Effect.Effect<never, ClientError>
): HeldCalls => {
  const leases = new WeakMap<Lease, readonly [Leases.Lease, Scope.Scope]>()

  /** Acquires in a scope of its own. A lock ends with the lease that it was given. */
  const hold = <A extends Pick<Leases.Lease, "lost">, B>(
    options: LockOptions | undefined,
    acquire: (options: Locks.Options) => Acquire<A>,
    wrap: (acquired: A, held: Held, scope: Scope.Scope) => B
  ): Promise<B | undefined> =>
    Run.promise(Effect.gen(function*() {
      const fault = Is.optional(Run.isSignal)(options?.renewUntil)
      if (fault !== undefined) {
        return yield* new ClientError({ reason: "Invalid", message: `options.renewUntil${fault}` })
      }
      const { grace, lease: given, renewUntil, ttl } = options ?? {}
      const [lease, outer = scope] = (given && leases.get(given)) ?? []
      if (given !== undefined && lease === undefined) return yield* foreignLease
      const own = yield* Scope.fork(outer)
      const close = Scope.close(own, Exit.void)
      const acquired = yield* Effect.raceFirst(
        closed,
        acquire({ ttl, grace, lease, renewUntil: renewUntil && Effect.ignore(Run.aborted(renewUntil)) })
      ).pipe(
        (effect) => Run.abortable(effect, options),
        Effect.provideService(Client, client),
        Scope.provide(own),
        Effect.onExit((exit) => Exit.isSuccess(exit) && Option.isSome(exit.value) ? Effect.void : close)
      )
      if (Option.isNone(acquired)) return undefined
      const controller = new AbortController()
      const abort = (reason: Leases.LeaseLost) => Effect.sync(() => controller.abort(reason))
      yield* Effect.forkIn(Effect.catch(acquired.value.lost, abort), own)
      // The work learns of the end before the next holder can begin.
      yield* Scope.addFinalizer(own, abort(new Leases.LeaseLost({ message: "it was released" })))
      let released: Promise<void> | undefined
      const release = (): Promise<void> => released ??= Run.promise(close)
      return wrap(acquired.value, { signal: controller.signal, release, [Symbol.asyncDispose]: release }, own)
    }))

  const lock: HeldCalls["lock"] = (name, options) =>
    hold(options, (options) => Effect.asSome(Locks.make(name, options)), lockOf) as Promise<Lock>

  return {
    keepLease: (options) =>
      hold(options, (options) => Effect.asSome(Leases.make(options)), (lease, held, scope) => {
        const handle = { ...held, id: lease.id }
        leases.set(handle, [lease, scope])
        return handle
      }) as Promise<Lease>,
    lock,
    tryLock: (name, options) => hold(options, (options) => Locks.tryMake(name, options), lockOf),
    withLock: (name, use, options) =>
      lock(name, options).then((held) =>
        Promise.resolve(held).then(use).then(
          (result) => held.signal.aborted ? Promise.reject(held.signal.reason) : result,
          (error: unknown) => Promise.reject(held.signal.aborted ? lostWith(held.signal.reason, error) : error)
        ).finally(held.release)
      ),
    campaign: (name, value, options) =>
      hold(options, (options) => Effect.asSome(Election.campaign(name, value, options)), leaderOf) as Promise<Leader>,
    tryCampaign: (name, value, options) =>
      hold(options, (options) => Election.tryCampaign(name, value, options), leaderOf)
  }
}

const foreignLease = new ClientError({
  reason: "Invalid",
  message: "options.lease must be the object that keepLease of this client has returned, not its id"
})

/** The loss comes first, because it may have made the work fail. */
const lostWith = (lost: Leases.LeaseLost, cause: unknown): Leases.LeaseLost =>
  cause === lost ? lost : Object.assign(new Leases.LeaseLost({ message: lost.message }), { cause })

const lockOf = ({ isHeld, key, lease, token }: Locks.Lock, held: Held): Lock => ({ ...held, key, token, lease, isHeld })

const leaderOf = (leader: Election.Leader, held: Held): Leader => ({
  ...lockOf(leader, held),
  proclaim: (value, options) => Run.call(leader.proclaim(value), options)
})
