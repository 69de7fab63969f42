/**
 * Applies rules to keys, each as one atomic step. All callers of a process that wait for one key share one read and one
 * comparison. If no rule changes the state, nothing is written.
 */
import { type Client, ClientError } from "@dkv/client"
import { Clock, Deferred, Effect, Exit, Option } from "effect"
import type { Schema } from "effect"
import * as Limits from "@dkv/shards/base/Limits"
import * as Entries from "../Entries.ts"
import type { Rule, State } from "./Rules.ts"

export type Failure = ClientError | Entries.InvalidValue

export type Apply<S extends State> = <A>(key: string, rule: Rule<S, A>) => Effect.Effect<A, Failure>

interface Call<S extends State> {
  readonly rule: Rule<S, unknown>
  readonly result: Deferred.Deferred<unknown, Failure>
}

type Outcome = Exit.Exit<unknown, Failure>

export const make = <S extends State>(client: Client.Client["Service"], schema: Schema.Codec<S>): Apply<S> => {
  const decode = Entries.decoder(schema)
  /** A key is listed while a fiber serves its calls. */
  const waiting = new Map<string, Set<Call<S>>>()

  /** Returns the outcome of each call. */
  const commit = Effect.fnUntraced(function*(key: string, batch: ReadonlyArray<Call<S>>) {
    let stored: Pick<Client.KeyValue, "value" | "modRevision"> | undefined = Option.getOrUndefined(
      yield* client.get(key)
    )
    for (let attempt = 0; attempt < Limits.rateLimitAttemptsMax; attempt++) {
      const before = stored && (yield* decode(key, stored.value))
      const now = yield* Clock.currentTimeMillis
      const { outcomes, state } = applyAll(batch, before, now)
      if (state === undefined || state === before) return outcomes
      const removal = Entries.removalAfter(state.expiresAt - now)
      const swap: Client.Compared = yield* client.compareAndSwap(
        key,
        stored?.modRevision ?? 0,
        JSON.stringify(state),
        removal
      )
      if (swap.succeeded) return outcomes
      // The reply has the value if it is short, as a state is. So a process that has lost is ahead of the winner, which must read.
      stored = Option.getOrUndefined(
        Option.flatMap(swap.current, ({ modRevision, value }) => Option.map(value, (value) => ({ modRevision, value })))
      )
    }
    return yield* new ClientError({
      reason: "Busy",
      message: `other processes changed the key during each of ${Limits.rateLimitAttemptsMax} attempts: try again later`
    })
  })

  const serve = Effect.fnUntraced(function*(key: string, calls: Set<Call<S>>) {
    while (calls.size > 0) {
      const batch = [...calls]
      calls.clear()
      const exit = yield* Effect.exit(commit(key, batch))
      batch.forEach(({ result }, at) => Deferred.doneUnsafe(result, Exit.isSuccess(exit) ? exit.value[at]! : exit))
    }
    waiting.delete(key)
  })

  return <A>(key: string, rule: Rule<S, A>) =>
    Effect.uninterruptibleMask((restore) => {
      const call: Call<S> = { rule, result: Deferred.makeUnsafe() }
      const isServed = waiting.has(key)
      const calls = (waiting.get(key) ?? new Set()).add(call)
      waiting.set(key, calls)
      const result = Effect.onInterrupt(
        restore(Deferred.await(call.result)),
        () => Effect.sync(() => calls.delete(call))
      )
      // The fiber must outlast this caller. It ends by itself, because each call of the client has a deadline.
      return Effect.andThen(
        isServed ? Effect.void : Effect.forkDetach(serve(key, calls)),
        result as Effect.Effect<A, Failure>
      )
    })
}

const applyAll = <S extends State>(
  batch: ReadonlyArray<Call<S>>,
  before: S | undefined,
  now: number
): { readonly outcomes: ReadonlyArray<Outcome>; readonly state: S | undefined } => {
  let state = before
  const outcomes = batch.map(({ rule }): Outcome => {
    const [result, next] = rule(state !== undefined && state.expiresAt > now ? state : undefined, now)
    // JSON has no such numbers, so one wrong call would spoil the key for all.
    if (Object.values(next ?? {}).some((field) => typeof field === "number" && !Number.isFinite(field))) {
      return Exit.fail(new Entries.InvalidValue({ message: "tokens, limit and window must be finite numbers" }))
    }
    state = next ?? state
    return Exit.succeed(result)
  })
  return { outcomes, state }
}
