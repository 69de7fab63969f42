/** Two workers of `node:cluster` listen on the port in the argument. Prints the outcome of each. */
import cluster from "node:cluster"
import { once } from "node:events"

if (cluster.isPrimary) {
  const workers = [cluster.fork(), cluster.fork()]
  const outcomes = await Promise.all(workers.map((worker) => once(worker, "message")))
  process.stdout.write(outcomes.map(([text]) => text).sort().join("\n"))
  for (const worker of workers) worker.process.kill()
} else {
  const { Effect, Scope } = await import("effect")
  const Tcp = await import("@dkv/shards/network/Tcp")
  const address = { host: "127.0.0.1", port: Number(process.argv[2]) }
  const outcome = Effect.flatMap(Tcp.make(undefined, true), ({ listen }) => listen(address, "", () => Effect.void))
    .pipe(
      Effect.match({ onSuccess: () => "listens", onFailure: ({ message }) => message }),
      Scope.provide(Scope.makeUnsafe())
    )
  process.send!(await Effect.runPromise(outcome))
}
