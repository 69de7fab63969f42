/** Writes a damaged state anew, without the parts that cannot be read and that no reader needs. */
import { type LogIndex, Offline, StateMachine } from "@dkv/raft"
import { Effect, Layer, Option } from "effect"
import * as Damage from "./Damage.ts"
import type { Parts } from "../Parts.ts"

/**
 * Returns whether the state was replaced. It stays as it is if a part is damaged that readers need, or if it ends before
 * entry `previousIndex`, after which the log begins. The state must not be open.
 */
export const run = <E, R>(
  parts: Pick<Parts<E, R>, "state">,
  previousIndex: LogIndex
): Effect.Effect<boolean, E | StateMachine.StateMachineError, R> =>
  Effect.scoped(Effect.provide(rewrite(previousIndex), Layer.fresh(parts.state))).pipe(
    Effect.catchIf(
      (error) => Damage.of(error) !== undefined,
      (error) =>
        Effect.as(Effect.logWarning(`the damaged state cannot be written anew: ${Damage.of(error)!.message}`), false)
    )
  )

const rewrite = Effect.fnUntraced(function*(previousIndex: LogIndex) {
  const { install, salvage } = yield* StateMachine.StateMachine
  const found = yield* Offline.inspectState
  if (salvage === undefined || Option.isNone(found) || found.value.applied.index < previousIndex) return false
  const { read } = yield* salvage
  const { commit, write } = yield* install
  for (let cursor = Option.some<Uint8Array>(new Uint8Array(0)); Option.isSome(cursor);) {
    const { data, next } = yield* read(cursor.value)
    yield* write(data)
    cursor = next
  }
  yield* commit
  return true
})
