/** The endpoints for keys, transactions and watches. */
import { Operation } from "@dkv/protocol"
import { Schema } from "effect"
import { HttpApiEndpoint, HttpApiGroup, HttpApiSchema } from "effect/http-api"
import * as Limits from "../Limits.ts"
import {
  about,
  bytes,
  Count,
  error,
  Failure,
  keys,
  LeaseId,
  LeaseIdOrZero,
  LeaseOfKey,
  optional,
  pageLimit,
  queryBytes,
  Time,
  wideLease
} from "./Schemas.ts"

export const KeyValue = Schema.Struct({
  ...bytes("key"),
  ...bytes("value"),
  createRevision: Schema.Int,
  modRevision: Schema.Int,
  version: Schema.Int,
  lease: Schema.Int,
  wideLease
}).annotate({ identifier: "KeyValue" })

const revision = Schema.Int.annotate({ description: "The revision of the store" })
const params = { key: Schema.String.annotate({ description: "The rest of the path. It may contain slashes" }) }
const ifRevision = optional(
  Count,
  "Only if this is the modRevision of the key, else 409. 0: only if the key is missing"
)
const withPrevious = optional(Schema.Boolean, "Also return the keys as they were before")

const range = {
  ...queryBytes("prefix", "The keys that begin with this"),
  ...queryBytes("from", "The first key"),
  ...queryBytes("to", "The key at which the range ends, without it")
}

export const after = queryBytes("after", "The last key of the page before")

const consistency = optional(Schema.String, "linearizable (default), stale, or a greatest age such as 2s")

const reading = { revision: optional(Count, "Read the store as it was at this revision"), consistency }

export const Listing = Schema.Struct({
  limit: pageLimit(Limits.restPageKeys, Limits.restPageKeysMax),
  reverse: Schema.optionalKey(Schema.Boolean),
  sortBy: Schema.optionalKey(Schema.Literals(Operation.sortKeys)),
  keysOnly: optional(Schema.Boolean, "Leave the values empty"),
  count: optional(Schema.Boolean, "Also count all keys of the range"),
  countOnly: optional(Schema.Boolean, "Only count them"),
  minModRevision: Schema.optionalKey(Count),
  maxModRevision: Schema.optionalKey(Count),
  minCreateRevision: Schema.optionalKey(Count),
  maxCreateRevision: Schema.optionalKey(Count)
})

const page = { kvs: Schema.Array(KeyValue), more: Schema.Boolean, count: Schema.optionalKey(Schema.Int) }

const ignored = optional(Count, "Ignored, so that a key can be written back as it was read. It is no condition")

const keepLease = optional(Schema.Boolean, "In place of lease or ttl: the key keeps its own. It must exist")

export const Increment = Schema.Struct({
  ...bytes("key"),
  by: optional(Schema.Int, "Default 1"),
  lease: optional(LeaseIdOrZero, "The lease of a new key"),
  ttl: optional(Time, "The time to live of a new key"),
  keepLease: optional(Schema.Boolean, "Default true. If false, lease and ttl are also for a key that exists")
})

export const Content = Schema.Struct({
  ...bytes("key"),
  ...bytes("value"),
  lease: optional(LeaseOfKey, "The key is deleted when this lease ends. 0: no lease"),
  wideLease,
  ttl: optional(Time, "The key is deleted after this time. Not together with a lease"),
  keepValue: optional(Schema.Boolean, "In place of a value: the key keeps its value. It must exist"),
  keepLease,
  createRevision: ignored,
  modRevision: ignored,
  version: ignored,
  revision: ignored
})

/** For the description, and for messages about a wrong request. */
export const examples = {
  content: { value: "hello" },
  condition: { key: "a", version: 0 },
  grant: { ttl: "30s" },
  steps: {
    put: { put: { key: "a", value: "1" } },
    increment: { increment: { key: "a", by: 1 } },
    delete: { delete: { key: "a" } },
    get: { get: { prefix: "a/", limit: 10 } },
    grant: { grant: { id: 42, ttl: "30s" } },
    revoke: { revoke: { id: 42 } },
    txn: { txn: { then: [{ get: { key: "a" } }] } }
  }
} as const

export const Condition = Schema.Struct({
  ...keys,
  relation: optional(Schema.Literals(Operation.relations), "Default ="),
  ...bytes("value"),
  version: Schema.optionalKey(Count),
  createRevision: Schema.optionalKey(Count),
  modRevision: Schema.optionalKey(Count),
  lease: Schema.optionalKey(LeaseOfKey)
}).annotate({
  identifier: "Condition",
  description: "Compares the value or one number. A missing key has 0 for each number",
  examples: [examples.condition, { key: "a", relation: "!=", value: "1" }]
})

const leaseTime = {
  ttl: optional(Time, "The lease ends if it is not renewed for this time. Give this or ttlMillis"),
  ttlMillis: optional(Count, "The same in milliseconds, as in answers")
}

export const Grant = Schema.Struct({
  ...leaseTime,
  id: optional(LeaseIdOrZero, "Default, or 0: a random one")
})

const all = optional(Schema.Boolean, "Needed to delete every key")

const SimpleStep = Schema.Struct({
  put: Schema.optionalKey(Schema.Struct({ ...Content.fields, withPrevious })),
  increment: Schema.optionalKey(Increment),
  delete: Schema.optionalKey(Schema.Struct({ ...keys, all, withPrevious })),
  get: Schema.optionalKey(Schema.Struct({ ...keys, ...Listing.fields, revision: reading.revision })),
  grant: Schema.optionalKey(Schema.Struct({ ...leaseTime, id: LeaseId })),
  revoke: Schema.optionalKey(Schema.Struct({ id: LeaseId }))
})

export type Step = typeof SimpleStep.Type & { readonly txn?: Transaction }

export interface Transaction {
  readonly if?: ReadonlyArray<typeof Condition.Type>
  readonly then?: ReadonlyArray<Step>
  readonly else?: ReadonlyArray<Step>
}

const Step = Schema.Struct({
  ...SimpleStep.fields,
  txn: Schema.optionalKey(Schema.suspend((): Schema.Codec<Transaction> => Transaction))
}).annotate({
  identifier: "Step",
  description: "Has exactly one of its fields",
  examples: Object.values(examples.steps)
})

const Transaction: Schema.Codec<Transaction> = Schema.Struct({
  if: Schema.optionalKey(Schema.Array(Condition)),
  then: Schema.optionalKey(Schema.Array(Step)),
  else: Schema.optionalKey(Schema.Array(Step))
}).annotate({
  identifier: "Transaction",
  examples: [{
    if: [{ key: "a", version: 0 }],
    then: [{ put: { key: "a", value: "1" } }],
    else: [{ get: { key: "a" } }]
  }]
})

const previous = Schema.optionalKey(Schema.Array(KeyValue))

const SimpleResult = Schema.Struct({
  put: Schema.optionalKey(Schema.Struct({ previous })),
  increment: Schema.optionalKey(Schema.Struct({ sum: Schema.Int })),
  delete: optional(Schema.Struct({ deleted: Schema.Int, previous }), "Of a delete or a revoke"),
  get: Schema.optionalKey(Schema.Struct(page)),
  grant: Schema.optionalKey(Schema.Struct({ ttlMillis: Schema.Int }))
})

export interface Outcome {
  readonly revision: number
  readonly succeeded: boolean
  readonly results: ReadonlyArray<typeof SimpleResult.Type & { readonly txn?: Outcome }>
}

const Outcome: Schema.Codec<Outcome> = Schema.Struct({
  revision,
  succeeded: Schema.Boolean,
  results: Schema.Array(
    Schema.Struct({
      ...SimpleResult.fields,
      txn: Schema.optionalKey(Schema.suspend((): Schema.Codec<Outcome> => Outcome))
    })
  )
}).annotate({ identifier: "Outcome" })

export const Deleted = Schema.Struct({ revision, deleted: Schema.Int }).annotate({ identifier: "Deleted" })

const Entry = Schema.Struct({ ...bytes("folder"), kv: optional(KeyValue, "With an empty value") }).annotate({
  identifier: "Entry",
  description: "A folder, which ends with a slash, or a key"
})

const Change = Schema.Struct({
  type: Schema.Literals(["put", "delete"]),
  ...KeyValue.fields,
  previous: Schema.optionalKey(KeyValue)
})

const event = <const Name extends string, Data extends Schema.Top>(name: Name, data: Data) =>
  Schema.Struct({ id: Schema.optional(Schema.String), event: Schema.Literal(name), data: Schema.fromJsonString(data) })

export const WatchEvent = Schema.Union([
  event("changes", Schema.Struct({ revision, changes: Schema.Array(Change), more: Schema.Boolean })),
  event("progress", Schema.Struct({ revision })),
  event("ended", Failure)
])

export const group = HttpApiGroup.make("keys").add(
  HttpApiEndpoint.get("get", "/kv/:key", {
    params,
    query: reading,
    success: Schema.Struct({ ...KeyValue.fields, revision }),
    error
  }).annotateMerge(about("Read a key")),
  HttpApiEndpoint.put("put", "/kv/:key", {
    params,
    query: {
      ifRevision,
      lease: optional(LeaseIdOrZero, "Only with raw: the key is deleted when this lease ends"),
      ttl: optional(Time, "Only with raw: the key is deleted after this time"),
      keepLease: optional(Schema.Boolean, "Only with raw: the key keeps its lease or its time to live")
    },
    payload: Content.annotate({
      examples: [examples.content, { valueBase64: "aGk=" }, { value: "up", ttl: "30s" }, { value: "up", lease: 42 }]
    }),
    success: Schema.Struct({ revision }),
    error
  }).annotateMerge(about("Create or overwrite a key")),
  HttpApiEndpoint.delete("delete", "/kv/:key", { params, query: { ifRevision }, success: Deleted, error })
    .annotateMerge(about("Delete a key")),
  HttpApiEndpoint.get("list", "/kv", {
    query: {
      ...range,
      ...after,
      ...Listing.fields,
      ...reading
    },
    success: Schema.Struct({ revision, ...page }),
    error
  }).annotateMerge(
    about("List or count keys", "While `more` is true, ask again with `after` and the `revision` of the first page.")
  ),
  HttpApiEndpoint.get("folder", "/folder", {
    query: {
      ...queryBytes("prefix", "A folder with its slash, or the start of the names in it. Default: the top"),
      ...queryBytes("after", "The key or the folder of the last entry of the page before"),
      limit: pageLimit(Limits.restEntries, Limits.restEntriesMax),
      consistency
    },
    success: Schema.Struct({ revision, entries: Schema.Array(Entry), more: Schema.Boolean }),
    error
  }).annotateMerge(
    about(
      "List the keys and folders below a prefix",
      "Keys form a tree by `/`. A large folder costs as much as a small one."
    )
  ),
  HttpApiEndpoint.delete("deleteRange", "/kv", {
    query: { ...range, all },
    success: Deleted,
    error
  }).annotateMerge(about("Delete a range of keys")),
  HttpApiEndpoint.post("increment", "/increment", {
    payload: Increment.annotate({ examples: [{ key: "visits" }, { key: "calls/ann", by: 5, ttl: "1m" }] }),
    success: Schema.Struct({ revision, sum: Schema.Int }),
    error
  }).annotateMerge(about("Add to a counter", "The value is a decimal integer. A missing key counts as 0.")),
  HttpApiEndpoint.post("getMany", "/get-many", {
    query: { consistency },
    payload: Schema.Struct({ keys: Schema.Array(Schema.Struct(bytes("key"))), revision: reading.revision })
      .annotate({ examples: [{ keys: [{ key: "a" }, { key: "b" }] }] }),
    success: Schema.Struct({
      revision,
      kvs: Schema.Array(Schema.NullOr(KeyValue)).annotate({ description: "In the order of keys. null: no such key" }),
      more: Schema.Boolean
    }),
    error
  }).annotateMerge(
    about(
      "Read several keys at one revision",
      "If `more` is true, `kvs` has only the first keys. Ask again with the others, and with the `revision` of the answer."
    )
  ),
  HttpApiEndpoint.post("transact", "/txn", { query: { consistency }, payload: Transaction, success: Outcome, error })
    .annotateMerge(
      about("Read and write several keys in one revision", "`consistency` counts only if no step writes.")
    ),
  HttpApiEndpoint.get("deletes", "/deletes", {
    query: { ...queryBytes("key", "One key"), revision: optional(Count, "Leave out later deletes") },
    success: Schema.Struct({ revisions: Schema.Array(Schema.Int) }),
    error
  }).annotateMerge(
    about(
      "List the revisions at which a key was deleted",
      `The last ${Limits.restEntries} in the history, the newest first. One revision earlier, the key has its last value. ` +
        "This reads the whole history."
    )
  ),
  HttpApiEndpoint.get("watch", "/watch", {
    query: {
      ...queryBytes("key", "One key"),
      ...range,
      afterRevision: optional(Count, "Default: the present one. The header Last-Event-ID takes its place"),
      withPrevious,
      only: Schema.optionalKey(Schema.Literals(["puts", "deletes"]))
    },
    success: HttpApiSchema.StreamSse({ events: WatchEvent }),
    error
  }).annotateMerge(
    about("Watch keys", "Server-sent events without an end, which this page cannot show: use `curl -N`.")
  )
)
