/** Bugs that the simulation of gossip has to find. `Planted.ts` explains the form. */
import { Findings } from "@dkv/testkit/gossip-run"
import type { Planted } from "./Planted.ts"

const { rules } = Findings

export const planted: ReadonlyArray<Planted> = [
  {
    name: "do not compare the signer with the last holder",
    breaks: [rules.forged, rules.unauthorized, rules.revoked, rules.expired],
    file: "libs/gossip/src/grants/Chain.ts",
    find: "  }\n  return undefined\n}",
    replace: "  }\n  return ways[1]?.chain\n}"
  },
  {
    name: "do not match a grant in the middle of a chain",
    breaks: [rules.unauthorized, rules.revoked, rules.expired],
    file: "libs/gossip/src/grants/Chain.ts",
    find: "if (!covers(",
    replace: "if ((way.to === root || to === signer) && !covers("
  },
  {
    name: "leave the names of keys out of the digest",
    breaks: [rules.digests],
    file: "libs/gossip/src/grants/Value.ts",
    find: "sha256(encoded)",
    replace: "sha256(encodeBody({ ...body, key: \"\" }))"
  },
  {
    name: "ignore the revocation of a middle issuer",
    breaks: [rules.revoked],
    file: "libs/gossip/src/grants/Chain.ts",
    find: "isRevoked(grant, way.revokers,",
    replace: "isRevoked(grant, [root, way.to],"
  },
  {
    name: "accept a value from before the expiry of its grant",
    breaks: [rules.expired],
    file: "libs/gossip/src/grants/Authority.ts",
    find: "? undefined : this.chainFor(signer, key, now)",
    replace: "? undefined : this.chainFor(signer, key, Math.min(time, now))"
  },
  {
    name: "do not verify the signatures of rules",
    breaks: [rules.forged],
    file: "libs/gossip/src/tree/Offer.ts",
    find: "rules: rules.filter(isSigned),",
    replace: "rules,"
  },
  {
    name: "trust the signatures in a session",
    breaks: [rules.forged],
    file: "libs/gossip/src/tree/Offer.ts",
    find: "if (results[at] === true)",
    replace: "if (results[at] === true || offer.origin === \"session\")"
  },
  {
    name: "leave the root out of the signed bytes",
    breaks: [rules.forged],
    file: "libs/gossip/src/grants/Signed.ts",
    find: ".hash(root.id)",
    replace: ""
  },
  {
    name: "store a grant whose issuer may not pass on",
    breaks: [rules.linked],
    file: "libs/gossip/src/grants/Reach.ts",
    find: "!grant.mayPassOn || ",
    replace: ""
  },
  {
    name: "take a value from far ahead",
    breaks: [rules.ahead],
    file: "libs/gossip/src/tree/Content.ts",
    find: "return ahead(time, now)",
    replace: "return undefined"
  },
  {
    name: "take a value from before a cut-off",
    breaks: [rules.cutOff],
    file: "libs/gossip/src/tree/Content.ts",
    find: "this.authority.earliestTime(key, time) > time",
    replace: "this.authority.earliestTime(key, time) < time"
  },
  {
    name: "drop a tombstone that another signer overwrites",
    breaks: [rules.deleted, rules.kept],
    file: "libs/gossip/src/tree/Content.ts",
    find: "entry.isDeleted || ",
    replace: ""
  },
  {
    name: "let an older value destroy an unset one",
    breaks: [rules.kept],
    file: "libs/gossip/src/tree/Content.ts",
    find: " || Value.isNewer(entry, active)",
    replace: ""
  },
  {
    name: "acknowledge a value without a sync",
    breaks: [rules.kept, rules.deleted, rules.access, rules.revoked, rules.cutOff],
    file: "libs/gossip/src/tree/Draft.ts",
    find: "storage.sync ?? storage.flush",
    replace: "Effect.void"
  },
  {
    name: "acknowledge a value that was refused",
    breaks: [rules.acknowledged],
    file: "libs/gossip/src/control/LocalWrites.ts",
    find: "refused.has(item) ?",
    replace: "refused.has(item) && \"body\" in item ?"
  },
  {
    name: "let an old value replace a tombstone",
    breaks: [rules.deleted],
    file: "libs/gossip/src/tree/Versions.ts",
    find: "  time,\n",
    replace: "  time: isDeleted ? time - 5000 : time,\n"
  },
  {
    name: "synchronize only the rules",
    breaks: [rules.converged],
    file: "libs/gossip/src/sync/Initiator.ts",
    find: "[\"rules\", \"values\"] as const",
    replace: "[\"rules\"] as const"
  },
  {
    name: "do not tell subscribers of an unset value",
    breaks: [rules.subscribers],
    file: "libs/gossip/src/tree/Content.ts",
    find: " undefined)) draft.keys.push(key)",
    replace: " undefined)) draft.keys.push(isActive ? key : \"\")"
  },
  {
    name: "never end a suspicion",
    breaks: [rules.found],
    file: "libs/gossip/src/members/Limits.ts",
    find: "Math.ceil(18 * ",
    replace: "Math.ceil(18_000 * "
  },
  {
    name: "do not refute a suspicion",
    breaks: [rules.alive],
    file: "libs/gossip/src/members/Roster.ts",
    find: "return this.refute(claim)",
    replace: "return"
  }
]
