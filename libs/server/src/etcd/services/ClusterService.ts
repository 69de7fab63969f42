/** The service `Cluster`. Witnesses are left out, because clients would send their reads there. */
import type { Admin } from "@dkv/protocol"
import { Cluster } from "@dkv/protocol/internal/etcd"
import { Effect } from "effect"
import { type Call, type Gateway, type Method, numberOf } from "../Gateway.ts"

export const methods = (gateway: Gateway): ReadonlyArray<Method> => [
  gateway.unary(Cluster.method.memberList, ({ linearizable }, { members }, call) =>
    members.list(!linearizable).pipe(
      // Patroni asks for the members before it logs in.
      Effect.catchIf(({ reason }) => reason === "Unauthenticated", () => members.endpoints()),
      Effect.map((list) => listOf(call, list))
    ))
]

/** The header of this service has no revision. */
const listOf = (call: Call, { members }: Admin.MemberListView) => ({
  revision: 0,
  members: members.filter(({ role }) => role !== "witness").map((member) => memberOf(call, member))
    .sort((one, other) => one.ID < other.ID ? -1 : 1)
})

const memberOf = ({ peer }: Call, { clientAddress, id, name, peerAddress, role }: Admin.MemberView) => {
  const urlsOf = (address: string) => address === "" ? [] : [`${peer.isSecure ? "https" : "http"}://${address}`]
  return {
    ID: numberOf(id),
    name,
    peerURLs: urlsOf(peerAddress),
    clientURLs: urlsOf(clientAddress),
    isLearner: role === "learner"
  }
}
