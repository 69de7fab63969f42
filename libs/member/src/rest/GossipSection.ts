/** Serves `/v1/gossip`. It admits the same callers as the control address of gossip. */
import { Status } from "@dkv/http2"
import { type GossipClient, type GossipError, hex, type Rule } from "@dkv/gossip/client"
import { Apis } from "@dkv/server"
import { RestJson, type RestRequest, RestSection } from "@dkv/server/internal"
import { Effect, Option } from "effect"
import * as Limits from "../Limits.ts"
import { group } from "./GossipApi.ts"

/** With `isOpen`, a caller on loopback counts as one from another machine. */
export const make = (client: GossipClient.GossipClient["Service"], isOpen: boolean): RestSection.Section => {
  const read = <A>(
    { caller, calls }: RestRequest,
    use: Effect.Effect<A, GossipError>
  ): Effect.Effect<A, Status.Status> =>
    calls.users.checkLogin().pipe(
      Effect.mapError(Apis.statusOf),
      Effect.filterOrFail((isChecked) => isChecked || (!isOpen && loopback.test(caller.remote)), () => onlyUsers),
      Effect.andThen(Effect.mapError(use, statusOf))
    )
  return RestSection.make(group)({
    status: (request) =>
      Effect.map(read(request, client.status), ({ digests, keyCount, members, name, root, ruleCount }) => ({
        name,
        root: hex(root),
        keyCount,
        ruleCount,
        valuesDigest: hex(digests.values),
        rulesDigest: hex(digests.rules),
        members: members.map(({ address, distanceMillis, name, state }) => ({
          name,
          address,
          state,
          ...distanceMillis !== undefined && { distanceMillis }
        }))
      })),
    keys: (request) => {
      const { limit = Limits.gossipKeysListed, pattern } = request.query
      return Effect.map(
        read(request, client.list({ filters: pattern ? [pattern] : [], keysMax: limit + 1 })),
        (all) => ({ keys: all.slice(0, limit).map(({ key }) => key), more: all.length > limit })
      )
    },
    value: Effect.fnUntraced(function*(request) {
      const found = yield* read(request, client.get(request.query.key))
      if (Option.isNone(found)) return yield* Effect.fail(noValue)
      const { grants, key, signer, time, value } = found.value
      return {
        key,
        ...RestJson.field("value", value),
        timeMillis: time,
        signer: hex(signer),
        grants: grants.map(grantOf)
      }
    })
  })
}

const loopback = /^\[?(?:(?:::ffff:)?127(?:\.\d+){3}|::1)\]?:\d+$/

const onlyUsers = Status.make(
  "PermissionDenied",
  "gossip admits only users from other machines, and authorization is off: run dkvctl auth enable"
)

const noValue = Status.make("NotFound", "there is no such key, or no valid chain of grants leads to its writer")

const statusOf = ({ message, reason }: GossipError): Status.Status =>
  Status.make(reason === "Invalid" ? "InvalidArgument" : reason === "Untrusted" ? "Internal" : "Unavailable", message)

const grantOf = ({ expiry, holder, id, issuer, mayPassOn, pattern, time }: Rule.Grant) => ({
  id: hex(id),
  issuer: hex(issuer.id),
  holder: hex(holder.id),
  pattern,
  mayPassOn,
  timeMillis: time,
  ...expiry !== Infinity && { expiryMillis: expiry }
})
