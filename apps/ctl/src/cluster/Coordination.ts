/** The calls of `Cluster` that wait for others: watches, locks and elections. */
import { Client, Election, Lock } from "@dkv/client"
import type { ClientError, Lease, Watch } from "@dkv/client"
import { Effect, Option, Stream } from "effect"
import { fromClient } from "./ClientFailure.ts"
import { ClusterError } from "./Cluster.ts"
import type { Cluster, Hold } from "./Cluster.ts"
import type { Settings } from "../Settings.ts"
import * as CallDeadline from "./CallDeadline.ts"

type Calls = Pick<Cluster["Service"], "watch" | "take" | "tryTake" | "leaders">

type Failure = ClientError | Watch.Compacted | Lease.LeaseLost

const toClusterError = (error: Failure): ClusterError =>
  error._tag === "ClientError" ? fromClient(error) : new ClusterError({
    reason: "Failed",
    message: error._tag === "Compacted"
      ? `${error.message}, or from what is left: --after ${error.afterRevision}`
      : error.message,
    cause: error
  })

const holdOf = ({ lost, token }: Lock.Lock): Hold => ({ token, lost: Effect.mapError(lost, toClusterError) })

/** `ready` fails soon if the cluster does not answer. */
export const coordination = (
  settings: Settings,
  client: Client.Client["Service"],
  ready: Effect.Effect<unknown, ClusterError>
): Calls => {
  const explain = (error: Failure) => Effect.flip(CallDeadline.explain(settings, toClusterError(error)))
  const stream = <A>(stream: Stream.Stream<A, ClientError | Watch.Compacted>): Stream.Stream<A, ClusterError> =>
    Stream.unwrap(Effect.as(
      ready,
      Stream.catch(CallDeadline.streamUntilReachable(settings, stream), (error) => Stream.fromEffect(explain(error)))
    ))
  const taking = <A, R>(take: Effect.Effect<A, Failure, R>) =>
    Effect.andThen(ready, take.pipe(Effect.provideService(Client.Client, client), Effect.catch(explain)))
  return {
    watch: ({ end, key }, options) =>
      stream(client.watch({ ...options, ...end.length === 0 ? { key } : { from: key, to: end } })),
    take: (name, { graceMillis: grace, ttlMillis: ttl, value }) =>
      taking(Effect.map(
        value === undefined ? Lock.make(name, { ttl, grace }) : Election.campaign(name, value, { ttl, grace }),
        holdOf
      )),
    tryTake: (name, { graceMillis: grace, ttlMillis: ttl, value }) =>
      taking(Effect.map(
        value === undefined ? Lock.tryMake(name, { ttl, grace }) : Election.tryCampaign(name, value, { ttl, grace }),
        Option.map(holdOf)
      )),
    leaders: (name) => stream(Stream.provideService(Election.observe(name), Client.Client, client))
  }
}
