/** How new the result of a read over HTTP has to be. */
import type { Exchange, Status } from "@dkv/http2"
import { Limits as WireLimits, TimeText } from "@dkv/protocol"
import type { Operation } from "@dkv/protocol"
import { Result } from "effect"
import * as Limits from "../Limits.ts"
import { invalid } from "./Failures.ts"

/** From `given`, or else from the header `dkv-consistency`. */
export const of = (headers: Exchange.Headers, given?: string): Result.Result<Operation.Consistency, Status.Status> => {
  const text = given ?? headers.get("dkv-consistency") ?? "linearizable"
  if (text === "linearizable" || text === "stale") return Result.succeed(text)
  const time = text.length > Limits.timeCharactersMax ? undefined : TimeText.parse(text)
  return time?.hasUnit === true && time.millis >= 1 && time.millis <= WireLimits.timeoutMillisMax
    ? Result.succeed({ maxStalenessMillis: time.millis })
    : Result.fail(invalid("the consistency must be linearizable, stale, or a greatest age such as 2s"))
}
