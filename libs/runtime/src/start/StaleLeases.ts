/**
 * Ends the leases of killed runners on this machine, so that a restart does not wait for them. A runner listens for as long as it is
 * listed or has a lock. So a port on loopback that refuses connections shows that its runner has ended.
 */
import { Client, type ClientError } from "@dkv/client"
import { Address, LeaseId } from "@dkv/protocol"
import { Effect, Stream } from "effect"
import * as Limits from "@dkv/shards/base/Limits"
import * as Tcp from "@dkv/shards/network/Tcp"
import type { Store } from "@dkv/shards/storage/Store"

export const end = Effect.fnUntraced(function*({ client, layout }: Store): Effect.fn.Return<void, ClientError> {
  const addresses = new Map<number, string>()
  for (const { key, lease } of yield* Stream.runCollect(client.stream({ prefix: layout.runners }))) {
    addresses.set(lease, Client.text(key).slice(layout.runners.length))
  }
  for (const { lease, value } of yield* Stream.runCollect(client.stream({ prefix: layout.locks }))) {
    addresses.set(lease, Client.text(value))
  }
  for (const [lease, address] of addresses) {
    if (!LeaseId.isValid(lease) || !Address.isLoopback(address) || !(yield* Tcp.refuses(Address.parse(address)!))) {
      continue
    }
    yield* Effect.catchIf(client.revokeLease(lease), ({ detail }) => detail === "LeaseNotFound", () => Effect.void)
  }
})

/** An export has the keys of the running runners. The import replaces their leases with a time to live. Nobody can end that early. */
export const removeImported = ({ client, layout }: Store): Effect.Effect<void, ClientError> =>
  Stream.make(layout.locks, layout.runners, layout.waiting, layout.exposed, layout.declarations, layout.machines).pipe(
    Stream.flatMap((prefix) => client.stream({ prefix, keysOnly: true })),
    Stream.filter(({ lease }) => lease !== 0 && !LeaseId.isValid(lease)),
    Stream.mapEffect(({ key, modRevision }) => client.compareAndDelete(key, modRevision), {
      concurrency: Limits.readsMax
    }),
    Stream.runDrain
  )
