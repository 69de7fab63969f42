/** What the commands about keys print: keys, changes, counts and transactions. */
import type { Watch } from "@dkv/client"
import type { Admin, Operation } from "@dkv/protocol"
import { Option } from "effect"
import type { Answer } from "../Answer.ts"
import * as Text from "../terminal/Text.ts"

const keyValueHead = ["key", "value", "create revision", "mod revision", "version"]

const keyValueRow = (kv: Operation.KeyValue, notation: Text.Notation): ReadonlyArray<string> => [
  Text.inList(kv.key, notation),
  Text.inList(kv.value, notation),
  String(kv.createRevision),
  String(kv.modRevision),
  String(kv.version)
]

const keyValueJson = (kv: Operation.KeyValue, notation: Text.Notation, keysOnly = false) => ({
  ...Text.jsonField("key", kv.key, notation),
  ...keysOnly ? {} : Text.jsonField("value", kv.value, notation),
  createRevision: kv.createRevision,
  modRevision: kv.modRevision,
  version: kv.version,
  ...kv.lease === 0 ? {} : { lease: kv.lease },
  ...kv.wideLease === undefined ? {} : { wideLease: String(kv.wideLease) }
})

/** One key. Its value is always printed as exact bytes. */
export const keyValue = (kv: Operation.KeyValue, notation: Text.Notation): Answer => ({
  simple: kv.value,
  json: keyValueJson(kv, notation),
  head: keyValueHead,
  rows: [keyValueRow(kv, notation)]
})

/** Many keys, one per line as `key TAB value`, both escaped to one line or in Base64, or only as `key`. */
export const keyValues = (
  kvs: ReadonlyArray<Operation.KeyValue>,
  revision: number,
  notation: Text.Notation,
  keysOnly = false
): Answer => ({
  simple: kvs.map((kv) =>
    keysOnly
      ? `${Text.inList(kv.key, notation)}\n`
      : `${Text.inList(kv.key, notation)}\t${Text.inList(kv.value, notation)}\n`
  ).join(""),
  json: { revision, kvs: kvs.map((kv) => keyValueJson(kv, notation, keysOnly)) },
  head: keyValueHead,
  rows: kvs.map((kv) => keyValueRow(kv, notation))
})

/** The changes of one revision, one per line. */
export const changes = (event: Watch.Changes, notation: Text.Notation): Answer => {
  const lines = event.changes.map((change) => [
    change._tag === "Put" ? "PUT" : "DELETE",
    Text.inList(change.key, notation),
    ...change._tag === "Put" ? [Text.inList(change.value, notation)] : []
  ])
  return {
    simple: lines.map((columns) => `${columns.join("\t")}\n`).join(""),
    json: {
      revision: event.revision,
      changes: event.changes.map((change) => ({
        type: change._tag.toLowerCase(),
        ...change._tag === "Put"
          ? keyValueJson(change, notation)
          : { ...Text.jsonField("key", change.key, notation), modRevision: change.modRevision },
        ...Option.match(change.previous, {
          onNone: () => ({}),
          onSome: (kv) => ({ previous: keyValueJson(kv, notation) })
        })
      }))
    },
    head: ["change", "key", "value", "revision"],
    rows: lines.map(([change = "", key = "", value = ""]) => [change, key, value, String(event.revision)])
  }
}

/** A number of keys. */
export const count = (keys: number): Answer => ({
  simple: `${keys}\n`,
  json: { count: keys },
  head: ["count"],
  rows: [[String(keys)]]
})

/** A counter after an increment. */
export const sum = (value: number): Answer => ({
  simple: `${value}\n`,
  json: { sum: value },
  head: ["sum"],
  rows: [[String(value)]]
})

/** The oldest revision that can still be read. */
export const compacted = ({ compactedRevision, revision }: Admin.CompactView): Answer => ({
  simple: `the oldest revision is ${compactedRevision} now\n`,
  json: { revision, compactedRevision },
  head: ["revision", "compacted revision"],
  rows: [[String(revision), String(compactedRevision)]]
})

/** The path that was taken, and the results of its operations in order. */
export const transaction = ({ results, revision, succeeded }: Operation.TransactionResult): Answer => {
  const lines = results.flatMap((result) => {
    switch (result._tag) {
      case "Put":
        return [String(result.sum ?? "OK")]
      case "Grant":
        return ["OK"]
      case "Delete":
        return [String(result.deleted)]
      case "Range":
        return result.kvs.map(({ key, value }) => `${Text.oneLine(key)}\t${Text.oneLine(value)}`)
      case "Transaction":
        return [result.succeeded ? "SUCCESS" : "FAILURE"]
    }
  })
  return {
    simple: `${[succeeded ? "SUCCESS" : "FAILURE", ...lines].join("\n")}\n`,
    json: { revision, succeeded, results: results.map(stepJson) },
    head: ["path", "revision", "results"],
    rows: [[succeeded ? "success" : "failure", String(revision), lines.join("; ")]]
  }
}

const stepJson = (result: Operation.StepResult): unknown => {
  switch (result._tag) {
    case "Put":
      return result.sum === undefined ? {} : { sum: result.sum }
    case "Grant":
      return { ttlMillis: result.ttlMillis }
    case "Delete":
      return { deleted: result.deleted }
    case "Range":
      return { kvs: result.kvs.map((kv) => keyValueJson(kv, "text")), more: result.more }
    case "Transaction":
      return { succeeded: result.succeeded, results: result.results.map(stepJson) }
  }
}
