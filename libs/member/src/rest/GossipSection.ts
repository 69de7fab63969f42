/** Serves `/v1/gossip`. It admits the same callers as the control address of gossip. */
import { Status } from "@dkv/http2"
import { type GossipClient, type GossipError, hex, type Rule } from "@dkv/gossip/client"
import { Apis } from "@dkv/server"
import { RestJson, type RestRequest, RestSection } from "@dkv/server/internal"
import { Effect, Option } from "effect"
import * as Limits from "../Limits.ts"
import { group } from "./GossipApi.ts"
import { isLocal } from "./LocalCaller.ts"

export interface Admission {
  /** A caller on loopback counts as one from another machine. */
  readonly isOpen: boolean
  /** As the control address takes it. A member without the users assumes that it is on. */
  readonly isAuthorizationOn: Effect.Effect<boolean>
}

export const make = (client: GossipClient.GossipClient["Service"], admission: Admission): RestSection.Section => {
  const read = <A>(request: RestRequest, use: Effect.Effect<A, GossipError>): Effect.Effect<A, Status.Status> =>
    Effect.andThen(admit(request, admission), Effect.mapError(use, statusOf))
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

const admit = Effect.fnUntraced(function*(
  request: RestRequest,
  { isAuthorizationOn, isOpen }: Admission
): Effect.fn.Return<void, Status.Status> {
  if (yield* Effect.mapError(request.calls.users.checkLogin(), Apis.statusOf)) return
  if (yield* isAuthorizationOn) return yield* Effect.fail(noUsers)
  if (isOpen || !isLocal(request)) return yield* Effect.fail(onlyUsers)
})

const noUsers = Status.make(
  "Unavailable",
  "this member does not have the users, so it cannot check a login: use another one"
)

const onlyUsers = Status.make(
  "PermissionDenied",
  "gossip admits only users from other machines or through a proxy, and authorization is off: run dkvctl auth enable"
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
