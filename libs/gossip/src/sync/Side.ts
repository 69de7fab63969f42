/** What both sides of a session do with their own replica. */
import { Effect } from "effect"
import type { GossipError } from "../GossipError.ts"
import type { Rule } from "../grants/Rule.ts"
import * as Value from "../grants/Value.ts"
import * as Limits from "../Limits.ts"
import type { Content } from "../tree/Content.ts"
import * as DigestTree from "../tree/DigestTree.ts"
import type { Items, Outcome } from "../tree/Offer.ts"
import type { Replica } from "../tree/Replica.ts"
import { type Description, type Listed, type Part, shortHashBytes } from "./Messages.ts"

export const list = (content: Content, part: Part, range: DigestTree.Range): IteratorObject<Listed> =>
  part === "values"
    ? content.values.entriesAt(range).map(({ hash, name, time }) => ({ name, hash, order: time }))
    : content.rules.entriesAt(range).map(({ hash, name, rule }) => ({
      name,
      hash,
      order: content.authority.rankOf(rule)
    }))

export const childHashes = (content: Content, part: Part, range: DigestTree.Range): ReadonlyArray<string> =>
  Array.from(
    { length: DigestTree.branches },
    (_, digit) => content[part].hashAt(DigestTree.childOf(range, digit)).slice(0, shortHashBytes)
  )

export const describe = (content: Content, part: Part, range: DigestTree.Range): Description =>
  content[part].isLeaf(range)
    ? { _tag: "Leaf", entries: [...list(content, part, range)] }
    : { _tag: "Branch", hashes: childHashes(content, part, range) }

/** The items of the first `count` names: as many as fit into one message. */
export const read = Effect.fnUntraced(function*(
  replica: Replica["Service"],
  part: Part,
  names: ReadonlyArray<string>
): Effect.fn.Return<{ readonly count: number; readonly items: Items }, GossipError> {
  if (part === "rules") {
    const rules = names.flatMap((name) => replica.content.rules.entries.get(name)?.rule ?? [])
    return { count: names.length, items: { rules, values: [] } }
  }
  const values: Array<Value.Value> = []
  let [count, bytes] = [0, 0]
  while (count < names.length && bytes < Limits.batchBytes) {
    // The sizes are unknown, so the reads begin small.
    for (const value of yield* replica.values(names.slice(count, count + Math.min(count + 1, Limits.readValuesMax)))) {
      if (bytes >= Limits.batchBytes) break
      count++
      if (value === undefined) continue
      values.push(value)
      bytes += Value.sizeOf(value)
    }
  }
  return { count, items: { rules: [], values } }
})

/** The revocations that the sender of refused items seems to lack. */
export const revocationsFor = ({ authority }: Content, { refused }: Outcome): ReadonlyArray<Rule> => {
  const ids = refused.entries().filter(([, { reason }]) => reason === "Denied")
    .map(([item]) => "body" in item ? item.id : item.signer)
  const withGrants = new Set(ids).values().take(Limits.transactionGrantsMax)
    .flatMap((id) => [id, ...authority.endedGrants(id, 0).map((grant) => grant.id)])
  const revocations = new Set(withGrants).values().flatMap((id) => authority.rules.revocationsOf(id))
  return [...revocations.take(Limits.transactionGrantsMax)]
}

/** Refusals that keep the two sides different. A value that was replaced meanwhile does not. */
export const lasting = ({ refused }: Outcome): ReadonlyArray<string> =>
  [...refused].filter(([, { reason }]) => reason !== "Outdated")
    .map(([item, { message }]) => `${"body" in item ? "a rule" : item.key}: ${message}`)
