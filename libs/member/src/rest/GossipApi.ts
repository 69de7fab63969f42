/** The endpoints that read the signed tree of gossip. Ids of keys and grants are hexadecimal. */
import { RestSchemas } from "@dkv/server/internal"
import { Schema } from "effect"
import { HttpApiEndpoint, HttpApiGroup } from "effect/http-api"
import * as Limits from "../Limits.ts"

const { about, bytes, error, optional, pageLimit, Text } = RestSchemas
const { Array: List, Boolean, Finite, Int, optionalKey, String, Struct } = Schema

const Grant = Struct({
  id: String,
  issuer: String,
  holder: String,
  pattern: String,
  mayPassOn: Boolean,
  timeMillis: Int,
  expiryMillis: optionalKey(Int)
}).annotate({ identifier: "GossipGrant" })

export const group = HttpApiGroup.make("gossip").add(
  HttpApiEndpoint.get("status", "/gossip", {
    success: Struct({
      name: String,
      root: String,
      keyCount: Int,
      ruleCount: Int,
      valuesDigest: String,
      rulesDigest: String,
      members: List(Struct({
        name: String,
        address: String,
        state: Schema.Literals(["alive", "suspect", "dead", "left"]),
        distanceMillis: optional(Finite, "The estimated time of a round trip")
      }))
    }),
    error
  }).annotateMerge(about("Show this gossip member, and the others that it knows")),
  HttpApiEndpoint.get("keys", "/gossip/keys", {
    query: {
      pattern: optional(Text, "Such as /app/**. Default: all keys"),
      limit: pageLimit(Limits.gossipKeysListed, Limits.gossipKeysListedMax)
    },
    success: Struct({ keys: List(String), more: Boolean }),
    error
  }).annotateMerge(about("List the first keys of the signed tree that match a pattern")),
  HttpApiEndpoint.get("value", "/gossip/value", {
    query: { key: Text },
    success: Struct({
      key: String,
      ...bytes("value"),
      timeMillis: Int,
      signer: String,
      grants: List(Grant).annotate({ description: "They lead from the root to the signer" })
    }),
    error
  }).annotateMerge(about(
    "Read a signed value with its chain of grants",
    "The member has verified it. A client that does not trust the member uses the control address."
  ))
)
