/** Free ports, for code that uses promises. */
import * as FreePorts from "@dkv/testkit/free-ports"
import { Effect } from "effect"

export const free = (count: number): Promise<ReadonlyArray<number>> => Effect.runPromise(FreePorts.take(count))
