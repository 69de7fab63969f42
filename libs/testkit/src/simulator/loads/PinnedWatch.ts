/**
 * A client that knows one member only, and watches a key there for good. The member may be down, fenced, or wait without data:
 * none of that may end a watch that has begun.
 */
import { Cause, Effect, Exit, Stream } from "effect"
import { againMillis } from "./ClientLoad.ts"
import { SimClient } from "../cluster/SimClient.ts"
import type { Served } from "./Served.ts"

export const begin = ({ say, sockets, watch: { rules }, world }: Served, address: string): void => {
  const name = `watcher of ${address}`
  const client = new SimClient(world, sockets, {
    name,
    clockRate: 1,
    exactlyOnce: false,
    endpoints: () => [address],
    onClosed: () => {},
    onStuck: () => {},
    onLog: (message) => say(`${name} ${message}`)
  })
  client.boot()
  const watch = (): void => {
    let hasBegun = false
    const look = (holds: boolean, error?: unknown) =>
      rules.check("a watch ends only after a compaction", holds, () => `${name}: ${String(error)}`)
    // An event shows that the watch has come through all faults so far.
    const note = () =>
      Effect.sync(() => {
        if (hasBegun) look(true)
        hasBegun = true
      })
    client.call("rare", (service) => Stream.runForEach(service.watch({ key: "k0" }), note), (exit) => {
      const error = exit !== undefined && Exit.isFailure(exit) ? Cause.squash(exit.cause) : undefined
      const isCompacted = (error as { readonly _tag?: string } | undefined)?._tag === "Compacted"
      if (hasBegun) look(isCompacted, error)
      world.after(againMillis, watch)
    })
  }
  world.after(againMillis, watch)
}
