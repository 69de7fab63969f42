/** Free ports, for code that uses promises. */
import * as FreePorts from "@dkv/testing/FreePorts"
import { Effect } from "effect"

export const free = (count: number): Promise<ReadonlyArray<number>> => Effect.runPromise(FreePorts.take(count))
