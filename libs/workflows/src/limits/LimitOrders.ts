/** Finds lists of limits that take two keys in opposite orders. Each holder may then wait for the place of the other, for ever. */
import type { Rule } from "./LimitRules.ts"

const pairsMax = 10_000

/** Those that one runner has seen last. Mutable. */
export class LimitOrders {
  private readonly pairs = new Set<string>()

  /** Returns two keys that an earlier list had the other way round. */
  add(rules: ReadonlyArray<Rule>): readonly [string, string] | undefined {
    const keys = rules.filter(({ concurrent }) => concurrent !== undefined).map(({ key }) => key)
    const all = keys.flatMap((first, at) => keys.slice(at + 1).map((second) => [first, second] as const))
    for (const pair of all) this.pairs.add(JSON.stringify(pair))
    for (const oldest of this.pairs) {
      if (this.pairs.size <= pairsMax) break
      this.pairs.delete(oldest)
    }
    return all.find(([first, second]) => this.pairs.has(JSON.stringify([second, first])))
  }
}
