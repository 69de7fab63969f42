/** Asks the given endpoints for their status, and then all other members that their cluster lists. */
import { Monotonic } from "@dkv/protocol"
import type { Admin } from "@dkv/protocol"
import { Deferred, Effect } from "effect"
import type { Cluster, ClusterError } from "../cluster/Cluster.ts"
import * as Limits from "../Limits.ts"
import type { Settings } from "../Settings.ts"

export interface Failed {
  readonly error: string
}

/** The status of the member at an endpoint, or why there is none. */
export interface Reply {
  readonly endpoint: string
  readonly status: Admin.StatusView | Failed
}

export interface ClusterStatus {
  /** In the order of the endpoints. */
  readonly given: ReadonlyArray<Reply>
  /** Undefined if no endpoint has answered. */
  readonly list: Admin.MemberListView | Failed | undefined
  /** By the id of the member. Members of another cluster than that of the first endpoint are left out. */
  readonly answers: ReadonlyMap<string, Admin.StatusView | Failed>
}

/** No call waits for a member that it does not need, and all end within the one timeout. */
export const read: (settings: Settings, cluster: Cluster["Service"]) => Effect.Effect<ClusterStatus> = Effect
  .fnUntraced(
    function*(
      { endpoints, isPatient, timeoutMillis },
      cluster
    ) {
      const deadline = (yield* Monotonic.now) + timeoutMillis
      const given = new Map<string, Reply["status"]>()
      const listed = new Map<string, Reply["status"]>()
      const lists = new Map<Admin.StatusView, Admin.MemberListView | Failed>()
      const asked = new Set(endpoints)
      const arrivals = new Map<string, Deferred.Deferred<undefined>>()
      const arrivalOf = (id: string): Deferred.Deferred<undefined> =>
        arrivals.get(id) ?? arrivals.set(id, Deferred.makeUnsafe()).get(id)!

      const leftMillis = Effect.map(Monotonic.now, (now) => Math.max(1, Math.ceil(deadline - now)))
      const listedMillisMax = isPatient === true ? Infinity : Limits.listedMemberMillis
      const askGiven = Effect.fnUntraced(function*(endpoint: string) {
        const status = yield* orFailed(cluster.status(endpoint))
        given.set(endpoint, status)
        if ("error" in status) return
        yield* Deferred.succeed(arrivalOf(status.id), undefined)
        yield* askItsMembers(endpoint, status)
      })
      const askListed = Effect.fnUntraced(function*({ clientAddress, id }: Admin.MemberView): Effect.fn.Return<void> {
        if (clientAddress === "" || asked.has(clientAddress) || Deferred.isDoneUnsafe(arrivalOf(id))) return
        asked.add(clientAddress)
        // The member may answer at a given endpoint, while its advertised address cannot be reached from here.
        const status = yield* Effect.raceFirst(
          orFailed(cluster.status(clientAddress, Math.min(listedMillisMax, yield* leftMillis))),
          Deferred.await(arrivalOf(id))
        )
        if (status === undefined) return
        listed.set(clientAddress, status)
        // The list of a member that is cut off may be old.
        if (!("error" in status) && status.id === id && status.role === "Leader") {
          yield* askItsMembers(clientAddress, status)
        }
      })
      const askItsMembers = Effect.fnUntraced(function*(
        endpoint: string,
        status: Admin.StatusView
      ): Effect.fn.Return<void> {
        const list = yield* orFailed(cluster.staleMembers({ endpoint, timeoutMillis: yield* leftMillis }))
        lists.set(status, list)
        if (!("error" in list)) {
          yield* Effect.forEach(list.members, askListed, { concurrency: Limits.statusConcurrency, discard: true })
        }
      })

      yield* Effect.forEach(endpoints, askGiven, { concurrency: Limits.statusConcurrency, discard: true })
      const replies = endpoints.map((endpoint): Reply => ({ endpoint, status: given.get(endpoint)! }))
      return { given: replies, ...match(replies, new Map([...listed, ...given]), lists) }
    }
  )

const orFailed = <A>(call: Effect.Effect<A, ClusterError>): Effect.Effect<A | Failed> =>
  Effect.catch(call, ({ message }) => Effect.succeed({ error: message }))

/** Chooses the newest list, and finds the answer of each member in it. */
const match = (
  given: ReadonlyArray<Reply>,
  byAddress: ReadonlyMap<string, Reply["status"]>,
  lists: ReadonlyMap<Admin.StatusView, Admin.MemberListView | Failed>
): Omit<ClusterStatus, "given"> => {
  const statuses = given.flatMap(({ status }) => "error" in status ? [] : [status])
  const home = statuses.find(({ cluster }) => cluster !== undefined)?.cluster
  const isAtHome = ({ cluster = home }: Admin.StatusView): boolean => cluster === home
  const candidates = [...lists].filter(([status]) => isAtHome(status))
    .sort(([left], [right]) => right.commitIndex - left.commitIndex)
    .map(([, list]) => list)
  const list = candidates.find((each) => !("error" in each) && each.members.length > 0) ?? candidates[0]
  const answers = new Map<string, Reply["status"]>(statuses.filter(isAtHome).map((status) => [status.id, status]))
  for (const member of list === undefined || "error" in list ? [] : list.members) {
    if (!answers.has(member.id)) answers.set(member.id, answerOf(member, byAddress))
    // A member that has lost its data waits under a new id.
    const there = byAddress.get(member.clientAddress)
    if (there !== undefined && !("error" in there) && there.waiting !== undefined) answers.set(there.id, there)
  }
  return { list, answers }
}

const answerOf = (
  { clientAddress, id }: Admin.MemberView,
  byAddress: ReadonlyMap<string, Reply["status"]>
): Reply["status"] => {
  const own = [...byAddress.values()].find((status) => !("error" in status) && status.id === id)
  const there = own ?? byAddress.get(clientAddress) ?? { error: "the cluster has no client address for it" }
  return "error" in there || there.id === id
    ? there
    : { error: `another member answers at ${clientAddress}: ${there.name} with the id ${there.id}` }
}
