/**
 * Faults of single transactions, which a cut of the network hits too seldom: the request is lost, or its answer is late or lost. Watches
 * and other calls go on meanwhile. No request arrives after later ones, because the session of the client would refuse it.
 */
import { type Client, ClientError } from "@dkv/client"
import { Effect } from "effect"
import { below } from "./Load.ts"

type Service = Client.Client["Service"]

/** One in so many transactions has each fault. */
const oneIn = 40
const delayMillisMax = 1000

export const around = (client: Service): Service => ({
  ...client,
  transact: (transaction, options) =>
    Effect.flatMap(Effect.all([below(oneIn), below(delayMillisMax)]), ([fault, millis]) => {
      const commit = client.transact(transaction, options)
      switch (fault) {
        case 0:
          return Effect.tap(commit, () => Effect.sleep(millis))
        case 1:
          return Effect.andThen(commit, unknown)
        case 2:
          return unknown
        default:
          return commit
      }
    })
})

const unknown = Effect.suspend(() => new ClientError({ reason: "Unknown", message: "the answer is lost" }))
