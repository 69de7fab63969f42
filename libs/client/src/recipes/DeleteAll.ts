/** Deletes any number of keys. Below level 3, one call of a cluster deletes at most 100 000. */
import type { Operation } from "@dkv/protocol"
import { Effect, Predicate } from "effect"
import type { Client } from "../Client.ts"
import { causedBy, ClientError } from "../ClientError.ts"
import * as Limits from "../Limits.ts"
import type { DeleteRangeOptions } from "../keys/Range.ts"

type Calls = Pick<Client["Service"], "deleteRange" | "page">
type Deleted = Effect.Effect<Operation.DeleteResult, ClientError>

/**
 * Deletes a range in one step, or in several if the cluster refuses so many keys. Then others can see a part of it
 * deleted, and keys that are put meanwhile may stay. `deleted` counts all of them. If a later step fails, the call fails
 * with `Unknown`: repeat it.
 *
 * A million keys take longer than the usual deadline. So without a `timeout` of its own, the call checks that the cluster
 * answers, and then waits for up to 5 minutes.
 */
export const deleteAll = (client: Calls, range: DeleteRangeOptions): Deleted =>
  // A range that is no object fails in the checks of the calls.
  !Predicate.isObject(range as unknown) || (range.timeout ?? range.timeoutMillis) !== undefined
    ? remove(client, range)
    : Effect.andThen(answering(client, range), remove(client, { ...range, timeout: Limits.deleteAllMillis }))

/** The delete reports all other faults. It needs no right to read. */
const answering = (client: Calls, range: DeleteRangeOptions): Effect.Effect<unknown, ClientError> =>
  Effect.catchIf(client.page({ ...range, limit: 1 }), ({ reason }) => reason === "Invalid", () => Effect.void)

const remove = (client: Calls, range: DeleteRangeOptions): Deleted =>
  Effect.catchIf(
    client.deleteRange(range),
    ({ detail }) => detail === "RangeTooLarge",
    () => {
      let deleted = 0
      const inSteps = Effect.gen(function*() {
        while (true) {
          const { kvs, more } = yield* client.page({ ...range, keysOnly: true, limit: Limits.deletedKeysMax })
          const first = kvs[0]
          const last = kvs.at(-1)
          const isRest = !more || first === undefined || last === undefined
          const { prefix: _, ...others } = range
          const done = yield* client.deleteRange(isRest ? range : { ...others, from: first.key, to: last.key })
          deleted += done.deleted
          if (isRest) return { ...done, deleted }
        }
      })
      // All other reasons promise that nothing has changed.
      return Effect.mapError(inSteps, (error) => deleted === 0 ? error : deletedInPart(deleted, error))
    }
  )

const deletedInPart = (deleted: number, error: ClientError): ClientError => {
  const why = error.reason === "Invalid" ? error.message : "the cluster has not confirmed it"
  const message =
    `${deleted} keys are deleted, and others may be left: delete the range again. The next step failed: ${why}`
  return causedBy(error, new ClientError({ reason: "Unknown", message }))
}
