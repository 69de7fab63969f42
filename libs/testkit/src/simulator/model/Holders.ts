/** What the holders of locks have written under the condition that they still hold them. Mutable. */
import type { Rules } from "../rules/Rules.ts"

interface Written {
  readonly revision: number
  readonly token: number
  readonly holder: string
}

export class Holders {
  private readonly written = new Map<string, Array<Written>>()
  private readonly rules: Rules

  constructor(rules: Rules) {
    this.rules = rules
  }

  /** In the order of the revisions, the tokens of a lock must never go back, and each belongs to one holder. */
  wrote(lock: string, next: Written): void {
    const written = this.written.get(lock) ?? []
    this.written.set(lock, written)
    const holds = written.every(({ holder, revision, token }) =>
      token === next.token ? holder === next.holder : (token < next.token) === (revision < next.revision)
    )
    this.rules.check(
      "a lock has one holder at a time, and a new token for each",
      holds,
      () =>
        `${next.holder} wrote with token ${next.token} at revision ${next.revision}, among ${
          JSON.stringify(written.slice(-5))
        }`
    )
    written.push(next)
  }
}
