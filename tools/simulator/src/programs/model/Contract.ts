/** The warnings of mistakes. Source: `workflows.md`. */
import type { Facts } from "./Facts.ts"
import { breach, type Breaches } from "./Rules.ts"

export function* check({ chronicle, key }: Facts): Breaches {
  const warning = chronicle.mistakes.values().find((text) => text.includes(`"${key}"`) && text.includes("warnings.md"))
  if (warning !== undefined) yield breach("warning", warning)
}
