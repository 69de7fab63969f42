/** What the commands about leases, locks and elections print. */
import type { Admin, Operation } from "@dkv/protocol"
import { Option } from "effect"
import type { Answer } from "../Answer.ts"
import * as Text from "../terminal/Text.ts"

const timeOf = (millis: number): string => `${Math.ceil(millis / 100) / 10} s`

/** A wide id is a string, because many parsers would round the number. */
const jsonOf = (id: Operation.LeaseId): number | string => typeof id === "number" ? id : String(id)

export const granted = ({ id, ttlMillis }: { readonly id: Operation.LeaseId; readonly ttlMillis: number }): Answer => ({
  simple: `${id}\n`,
  json: { id: jsonOf(id), ttlMillis },
  head: ["lease", "time"],
  rows: [[String(id), timeOf(ttlMillis)]]
})

/** The time that is left, and the keys, one per line. */
export const lease = (id: Operation.LeaseId, { keys, leftMillis, ttlMillis }: Admin.LeaseView): Answer => ({
  simple: [`${timeOf(leftMillis)} left of ${timeOf(ttlMillis)}`, ...keys.map(Text.oneLine)].join("\n") + "\n",
  json: { id: jsonOf(id), ttlMillis, leftMillis, keys: keys.map((key) => Text.jsonField("key", key, "text")) },
  head: ["lease", "time", "left", "keys"],
  rows: [[String(id), timeOf(ttlMillis), timeOf(leftMillis), String(keys.length)]]
})

export const leases = (ids: ReadonlyArray<Operation.LeaseId>): Answer => ({
  simple: ids.map((id) => `${id}\n`).join(""),
  json: { leases: ids.map(jsonOf) },
  head: ["lease"],
  rows: ids.map((id) => [String(id)])
})

/** A lock or a leadership that this command holds now. */
export const held = (name: string, token: number): Answer => ({
  simple: `${token}\n`,
  json: { name, token },
  head: ["name", "token"],
  rows: [[name, String(token)]]
})

/** The token and the value of the leader, or an empty line without a leader. */
export const leader = (name: string, leader: Option.Option<Operation.KeyValue>): Answer => {
  const value = Option.match(leader, { onNone: () => "", onSome: ({ value }) => Text.oneLine(value) })
  const token = Option.match(leader, { onNone: () => 0, onSome: ({ createRevision }) => createRevision })
  return {
    simple: Option.isNone(leader) ? "\n" : `${token}\t${value}\n`,
    json: { name, leader: Option.isNone(leader) ? null : { token, ...Text.jsonField("value", leader.value.value) } },
    head: ["name", "leader", "token"],
    rows: [[name, value, Option.isNone(leader) ? "" : String(token)]]
  }
}
