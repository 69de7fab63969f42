/**
 * Decides which values count. It shares no code with the library: each pattern has a regular expression written by hand,
 * and the search tries every chain.
 */
import type { Hash, Rule, Value } from "@dkv/gossip"

const expressions: Readonly<Record<string, RegExp>> = {
  "/**": /^/,
  "/a/**": /^\/a(\/|$)/,
  "/b/**": /^\/b(\/|$)/,
  "/a/x/*": /^\/a\/x\/[^/]*$/,
  "/b/*": /^\/b\/[^/]*$/,
  "/*/x/?": /^\/[^/]*\/x\/[^/]$/,
  "/{a,ab}/**/[1-2]": /^\/ab?(\/.*)?\/[12]$/,
  "/**/[!1]": /\/[^1/]$/
}

export const patterns: ReadonlyArray<string> = Object.keys(expressions)

/** More than a leaf of the digest tree holds. */
export const keys: ReadonlyArray<string> = ["/a", "/a/x", "/a/x/y", "/ab", "/b", "/b/x"]
  .flatMap((path) => [path, `${path}/1`, `${path}/2`, `${path}/12`])

export const aheadMillisMax = 10_000
const chainGrantsMax = 8

export type Verdict = "counts" | "unauthorized" | "expired" | "revoked" | "cutOff"

const matches = ({ pattern }: Rule.Grant | Rule.CutOff, key: string): boolean => expressions[pattern]!.test(key)

export class Oracle {
  private readonly root: Hash
  private readonly byHolder: ReadonlyMap<Hash, ReadonlyArray<Rule.Grant>>
  private readonly revocations: ReadonlyMap<Hash, ReadonlyArray<Rule.Revocation>>
  private readonly cutOffs: ReadonlyArray<Rule.CutOff>

  constructor(root: Hash, rules: ReadonlyArray<Rule.Rule>) {
    this.root = root
    this.byHolder = Map.groupBy(rules.filter((rule) => rule._tag === "Grant"), ({ holder }) => holder.id)
    this.revocations = Map.groupBy(rules.filter((rule) => rule._tag === "Revocation"), ({ grant }) => grant)
    this.cutOffs = rules.filter((rule) => rule._tag === "CutOff").filter(({ issuer }) => issuer.id === root)
  }

  judge({ key, signer, time }: Pick<Value.Body, "key" | "signer" | "time">, now: number): Verdict {
    if (this.cutOffs.some((cut) => time < cut.time && matches(cut, key))) return "cutOff"
    let verdict: Verdict = "unauthorized"
    for (const chain of this.chains(signer, key)) {
      if (this.isRevoked(chain)) verdict = verdict === "expired" ? verdict : "revoked"
      else if (chain.some(({ expiry }) => expiry <= now)) verdict = "expired"
      else return "counts"
    }
    return verdict
  }

  /** Whether the issuer has ever had the right to issue this rule. */
  isLinked({ _tag, issuer }: Rule.Rule): boolean {
    return issuer.id === this.root ||
      (_tag !== "CutOff" && this.chains(issuer.id).some((chain) => chain.at(-1)!.mayPassOn))
  }

  /** All chains without a loop, also those that have ended. Without a key, patterns are ignored. */
  *chains(to: Hash, key?: string, rest: ReadonlyArray<Rule.Grant> = []): Generator<ReadonlyArray<Rule.Grant>, void> {
    if (to === this.root) return yield rest
    if (rest.length === chainGrantsMax || rest.some(({ holder }) => holder.id === to)) return
    for (const grant of this.byHolder.get(to) ?? []) {
      const fits = (rest.length === 0 || grant.mayPassOn) && (key === undefined || matches(grant, key))
      if (fits) yield* this.chains(grant.issuer.id, key, [grant, ...rest])
    }
  }

  private isRevoked(chain: ReadonlyArray<Rule.Grant>): boolean {
    return chain.some(({ id }, at) =>
      this.revocations.get(id)?.some(({ issuer }) => chain.slice(0, at + 1).some((up) => up.issuer.id === issuer.id))
    )
  }
}
