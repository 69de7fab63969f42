/** The endpoints for leases, and for the locks and elections that are built on them. */
import { Schema } from "effect"
import { HttpApiEndpoint, HttpApiGroup } from "effect/http-api"
import * as Limits from "../Limits.ts"
import { after, Deleted, examples, Grant } from "./KeyApi.ts"
import {
  about,
  bytes,
  error,
  LeaseId,
  LeaseIdOrZero,
  LeaseText,
  optional,
  queryBytes,
  Time,
  wideLease
} from "./Schemas.ts"

const params = { id: LeaseIdOrZero }
const Lease = Schema.Struct({
  id: Schema.Int,
  wideId: optional(LeaseText, "The id, if it is negative or above 2^52 - 1. Then id is no valid id"),
  ttlMillis: Schema.Int
}).annotate({ identifier: "Lease" })

const Details = Schema.Struct({
  ...Lease.fields,
  leftMillis: Schema.Int,
  keys: Schema.Array(Schema.Struct(bytes("key"))),
  more: Schema.Boolean
}).annotate({ identifier: "LeaseDetails" })

export const leases = HttpApiGroup.make("leases").add(
  HttpApiEndpoint.post("grant", "/leases", {
    payload: Grant.annotate({ examples: [examples.grant, { ttl: "30s", id: 42 }] }),
    success: Lease,
    error
  })
    .annotateMerge(about("Begin a lease")),
  HttpApiEndpoint.get("list", "/leases", {
    query: {
      after: optional(LeaseIdOrZero, "The last id of the page before"),
      all: optional(Schema.Boolean, "Return allIds, which also has the ids that are negative or above 2^52 - 1"),
      details: optional(
        Schema.Boolean,
        `Return leases, with times and first keys. A page then has ${Limits.restEntries}`
      )
    },
    success: Schema.Struct({
      ids: Schema.Array(Schema.Int),
      allIds: Schema.optionalKey(Schema.Array(LeaseText)),
      leases: Schema.optionalKey(Schema.Array(Details)),
      more: Schema.Boolean
    }),
    error
  }).annotateMerge(about("List leases")),
  HttpApiEndpoint.get("get", "/leases/:id", {
    params,
    query: after,
    success: Details,
    error
  }).annotateMerge(about("Show the time and the keys of a lease")),
  HttpApiEndpoint.post("renew", "/leases/:id/renew", { params, success: Lease, error })
    .annotateMerge(about("Give a lease its full time again")),
  HttpApiEndpoint.delete("revoke", "/leases/:id", { params, success: Deleted, error })
    .annotateMerge(about("End a lease, and delete its keys"))
)

const name = { name: Schema.String }

export const Holder = Schema.Struct({
  ...bytes("key"),
  ...bytes("value"),
  lease: Schema.Int,
  wideLease,
  token: Schema.Int.annotate({ description: "Grows from holder to holder: the createRevision of the key" })
}).annotate({ identifier: "Holder" })

export const locks = HttpApiGroup.make("locks").add(
  HttpApiEndpoint.post("take", "/locks/:name", {
    params: name,
    payload: Schema.Struct({
      lease: LeaseId,
      ...bytes("value"),
      wait: optional(Time, `Default ${Limits.restLockWaitMillis / 1000}s`),
      tryOnce: optional(Schema.Boolean, "Take the lock only if it is free now, and never join its queue")
    }).annotate({ examples: [{ lease: 1, value: "worker-1" }, { lease: 1, wait: "5s" }, { lease: 1, tryOnce: true }] }),
    success: Holder,
    error
  }).annotateMerge(about(
    "Take a lock, or win an election",
    "Each rival needs its own lease. Without tryOnce, after an error other than 409 the lease may keep its place in the queue: repeat the request, or release the lock."
  )),
  HttpApiEndpoint.get("list", "/locks", {
    query: { ...queryBytes("name", "Only this lock"), after: optional(LeaseIdOrZero, "The next of the page before") },
    success: Schema.Struct({
      locks: Schema.Array(Schema.Struct({
        ...bytes("name"),
        queue: Schema.Array(Holder).annotate({
          description: `The holder comes first. Values end after ${Limits.listedValueBytes} bytes`
        }),
        more: Schema.Boolean
      })),
      next: optional(LeaseText, "There are further leases, which may have locks")
    }),
    error
  }).annotateMerge(about(
    "List locks and elections with their queues",
    `A page has the locks of up to ${Limits.lockListLeasesMax} leases, so a lock can be on several pages.`
  )),
  HttpApiEndpoint.get("holder", "/locks/:name", { params: name, success: Holder, error })
    .annotateMerge(about("Show the holder of a lock, or the leader of an election")),
  HttpApiEndpoint.delete("release", "/locks/:name", {
    params: name,
    query: { lease: LeaseId },
    success: Deleted,
    error
  })
    .annotateMerge(about("Release a lock, or leave its queue"))
)
