/** Deletes any number of keys. One call of a member deletes at most 100 000. */
import type { Operation } from "@dkv/protocol"
import { Effect } from "effect"
import type { Client } from "../Client.ts"
import { ClientError } from "../ClientError.ts"
import * as Limits from "../Limits.ts"
import type { DeleteRangeOptions } from "../keys/Range.ts"

/**
 * Deletes a range in one step if it has at most 100 000 keys, and else in several. Then others can see a part of it
 * deleted, and keys that are put meanwhile may stay. `deleted` counts all of them. If a later step fails, the call fails
 * with `Unknown`: repeat it.
 */
export const deleteAll = (
  client: Pick<Client["Service"], "deleteRange" | "page">,
  range: DeleteRangeOptions
): Effect.Effect<Operation.DeleteResult, ClientError> =>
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
      return Effect.mapError(inSteps, (error) =>
        deleted === 0 ? error : new ClientError({
          reason: "Unknown",
          message:
            `${deleted} keys are deleted, and others may be left: delete the range again. The next step failed: ${
              error.message.split(";")[0]
            }`
        }))
    }
  )
