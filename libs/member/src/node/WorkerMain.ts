/** The file that the thread of `DkvNode.layerWorker` runs. */
import { RestSection } from "@dkv/server/internal"
import { Effect, Layer } from "effect"
import { parentPort, workerData } from "node:worker_threads"
import * as DkvNode from "./DkvNode.ts"
import type { Start } from "./worker/Messages.ts"
import * as ThreadSide from "./worker/ThreadSide.ts"

const start: Start<DkvNode.Options> = workerData

const modules: ReadonlyArray<{ readonly source: RestSection.Source }> = await Promise.all(
  start.sections.map((url) => import(url))
)
const member = Layer.provide(DkvNode.layer(start.options), RestSection.layer(...modules.map(({ source }) => source)))

await Effect.runPromise(ThreadSide.run(parentPort!, start, member))
// This ends only the thread.
process.exit()
