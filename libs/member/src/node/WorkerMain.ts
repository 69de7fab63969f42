/** The file that the thread of `DkvNode.layerWorker` runs. */
import { Effect } from "effect"
import { parentPort, workerData } from "node:worker_threads"
import * as DkvNode from "./DkvNode.ts"
import type { Start } from "./worker/Messages.ts"
import * as ThreadSide from "./worker/ThreadSide.ts"

const start: Start<DkvNode.Options> = workerData

await Effect.runPromise(ThreadSide.run(parentPort!, start, DkvNode.layer(start.options)))
// This ends only the thread.
process.exit()
