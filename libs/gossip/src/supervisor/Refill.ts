/**
 * Fills a tree again after its data was set aside. Until then the member lacks values and revocations. It would report
 * keys as unset and accept the writes of revoked holders, so it must not serve clients.
 */
import type { Disk } from "@dkv/storage"
import { Effect, Random, Result } from "effect"
import * as GossipDirectory from "../GossipDirectory.ts"
import * as Limits from "../Limits.ts"
import { Members } from "../members/Members.ts"
import { Tally } from "../sync/Initiator.ts"
import { Sessions } from "../sync/Sessions.ts"

/**
 * Ends after a whole session with more than half of the other live members, because one of them may be new and empty.
 * Those that are being filled again too do not count. It also ends when an operator removes the file `refill`.
 */
export const run = Effect.fnUntraced(function*(
  directory: string
): Effect.fn.Return<void, Disk.DiskError, Disk.Disk | Members | Sessions> {
  const members = yield* Members
  const sessions = yield* Sessions
  const done = new Set<string>()
  const incomplete = new Set<string>()
  while (yield* GossipDirectory.needsRefill(directory)) {
    const peers = members.peers()
    const sources = peers.filter(({ name }) => !incomplete.has(name))
    if (2 * sources.filter(({ name }) => done.has(name)).length > sources.length) {
      return yield* GossipDirectory.endRefill(directory)
    }
    const [peer] = yield* Random.shuffle(peers.filter(({ name }) => !done.has(name)))
    if (peer !== undefined) {
      const tally = new Tally()
      const result = yield* Effect.result(sessions.once(peer.address, tally))
      if (tally.isPeerIncomplete === true) incomplete.add(peer.name)
      else incomplete.delete(peer.name)
      if (Result.isSuccess(result)) done.add(peer.name)
      else yield* Effect.logDebug(result.failure.message)
    }
    if (peer === undefined || !done.has(peer.name)) yield* Effect.sleep(Limits.restMillis)
  }
})

/** What the member does meanwhile, for the log and for clients. */
export const notice = (directory: string): string =>
  "This member refuses gossip clients until the other members have sent the data again. Writes that only this member " +
  `had are lost. If no other member has the data, remove ${GossipDirectory.refillPath(directory)} to serve without it`
