/** The file that the thread of `DkvNode.layerWorker` runs, and the process of `DkvNode.layerProcess`. */
import { parentPort } from "node:worker_threads"

if (parentPort === null) {
  process.title = "dkv-member"
  // A terminal and systemd send these to all processes. The program still needs the member while it stops in order.
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(signal, () => {})
}

// This takes long, so it comes after the handlers of signals. In a thread, the exit ends only that thread.
void import("./WorkerMember.ts")
  .then(({ runProcess, runThread }) => parentPort === null ? runProcess() : runThread(parentPort))
  .then(() => process.exit())
