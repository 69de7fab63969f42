/** Effect's `Clock` and `Random` for a body. They have the values of its turn (`turns/Surroundings.ts`). */
import { type Clock, Context, Duration, Effect, Logger, Random } from "effect"
import { randomBytes } from "node:crypto"
import * as AsyncContexts from "@dkv/shards/base/AsyncContexts"
import { fractionOf } from "../turns/Globals.ts"
import type { Surroundings } from "../turns/Surroundings.ts"

/** Outside of the turns, it shows the `real` time. */
export const clockOf = (
  surroundings: Surroundings,
  real: Clock.Clock,
  sleep: (millis: number) => Effect.Effect<void>
): Clock.Clock => {
  const millis = (): number =>
    (surroundings.isOpen ? surroundings.now(millis) : undefined) ?? real.currentTimeMillisUnsafe()
  const nanos = (): bigint => BigInt(Math.round(millis())) * 1_000_000n
  const nanosEffect = Effect.sync(nanos)
  return {
    currentTimeMillis: Effect.sync(millis),
    currentTimeNanos: nanosEffect,
    monotonicTimeNanos: nanosEffect,
    currentTimeMillisUnsafe: millis,
    currentTimeNanosUnsafe: nanos,
    monotonicTimeNanosUnsafe: nanos,
    sleep: (duration) => Effect.suspend(() => sleep(Duration.toMillis(duration)))
  }
}

export class TurnRandom implements Random.Random {
  /** That of the runner, which the steps get. */
  readonly real: Random.Random
  private readonly surroundings: Surroundings

  constructor(surroundings: Surroundings, real: Random.Random) {
    this.surroundings = surroundings
    this.real = real
  }

  nextDoubleUnsafe(): number {
    return this.surroundings.isOpen ? fractionOf(this.surroundings.next("random")) : this.real.nextDoubleUnsafe()
  }

  nextIntUnsafe(): number {
    return Math.floor((2 * this.nextDoubleUnsafe() - 1) * Number.MAX_SAFE_INTEGER)
  }
}

/** A step gets the real random numbers, unless the program has given it others. */
export const withRealRandom = (context: Context.Context<never>): Context.Context<never> => {
  const random = Context.get(context, Random.Random)
  return random instanceof TurnRandom ? Context.add(context, Random.Random, random.real) : context
}

/** A simulation has its own generator, and needs the same values in each run of its seed. */
export const newSeed = (random: Random.Random): string =>
  random === Context.get(Context.empty(), Random.Random)
    ? AsyncContexts.as(AsyncContexts.other, () => randomBytes(24).toString("base64url"))
    : `${random.nextIntUnsafe()}.${random.nextIntUnsafe()}.${random.nextIntUnsafe()}`

type Loggers = ReadonlySet<Logger.Logger<unknown, unknown>>

const wrapped = new WeakMap<Loggers, Loggers>()

/** A logger is no part of the body, so it may send its lines with `fetch`. */
export const loggersOf = (context: Context.Context<never>): Loggers => {
  const given = Context.get(context, Logger.CurrentLoggers)
  const apart = (logger: Logger.Logger<unknown, unknown>) =>
    Logger.make((line) => AsyncContexts.as(AsyncContexts.other, () => logger.log(line)))
  if (!wrapped.has(given)) wrapped.set(given, new Set(Array.from(given, apart)))
  return wrapped.get(given)!
}
