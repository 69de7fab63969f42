/** What the other side would refuse about the files of this side, found before a connection needs them. */
import { DateTime } from "effect"
import type * as Crypto from "node:crypto"
import * as Tls from "node:tls"
import type { Use } from "./Certificate.ts"
import * as Chain from "./Chain.ts"
import type { Files, Material } from "./Material.ts"
import * as Names from "./Names.ts"
import { identifiers } from "./X509.ts"

export interface Problem {
  readonly kind: "time" | "use" | "host" | "name" | "authority" | "trust"
  /** One sentence that says what to do. */
  readonly message: string
  /** Clients of a server may use another host and another authority, so only members are sure of these. */
  readonly isSure: boolean
}

/** `use` is what this side needs its certificate for. With `both`, the authority in the CA file also certifies this side. */
export const problemsOf = (
  files: Files,
  { allowedNames, own: [certificate, ...others], trusted }: Material,
  use: Use,
  nowMillis: number
): ReadonlyArray<Problem> => {
  const problems: Array<Problem> = []
  const add = (kind: Problem["kind"], message: string, isSure = true) => problems.push({ kind, message, isSure })
  const caName = `the CA file "${files.trustedCaFile}"`
  const valid = trusted.filter((each) => isCurrent(each, nowMillis))
  const hasAuthority = valid.some(Chain.isAuthority)
  if (trusted.length > 0 && !hasAuthority) {
    const needed = "use the certificate of the authority that certifies the other side"
    add("trust", `${caName} has no authority that is valid today: ${needed}`)
  }
  if (certificate === undefined) return problems
  const name = `the certificate "${files.certFile}"`
  if (!isCurrent(certificate, nowMillis)) {
    const [from, to] = [certificate.validFrom, certificate.validTo].map(dayOf)
    add("time", `${name} is valid from ${from} to ${to}, and not today: make a new one, or check the clock`)
  }
  const missing = (use === "both" ? ["server", "client"] as const : [use]).filter((each) =>
    certificate.keyUsage !== undefined && !certificate.keyUsage.includes(identifiers[each])
  )
  if (missing.length > 0) {
    const needed = use === "both" ? "a member needs one for servers and for clients" : `use one for ${use}s`
    add("use", `${name} is not valid for ${missing.map((each) => `${each}s`).join(" and ")}: ${needed}`)
  }
  const { host } = files
  if (host !== undefined && Tls.checkServerIdentity(host, certificate.toLegacyObject()) !== undefined) {
    const hosts = certificate.subjectAltName ?? "no host"
    add(
      "host",
      `${name} is for ${hosts}, and not for ${host}, the host of this member: make one for it`,
      use === "both"
    )
  }
  if (use === "both" && allowedNames !== undefined && !Names.hasAny(certificate, allowedNames)) {
    add(
      "name",
      `${name} is for ${Names.describe(certificate)}, and has none of the allowed names, so members with the same ` +
        "list refuse it: use another certificate, or add one of its names to --peer-cert-allowed-names"
    )
  }
  const anchors = [...trusted.filter(Chain.isRoot), ...Chain.intermediateAnchors(trusted)]
  const above = Chain.authoritiesOf(certificate, [...valid, ...others])
  if (use !== "client" && hasAuthority && !above.some((each) => anchors.includes(each) && valid.includes(each))) {
    add(
      "authority",
      `${caName} does not have the authority of ${name}: ` +
        "use files that belong together. While you change the authority, the CA file needs the old and the new one",
      use === "both"
    )
  }
  return problems
}

/** Where the files trust more than their owner may think. These are warnings, and no reason to refuse new files. */
export const risksOf = (
  files: Files,
  { allowedNames, own: [certificate], revoked, trusted }: Material,
  use: Use
): ReadonlyArray<string> => {
  const risks: Array<string> = []
  const caName = `the CA file "${files.trustedCaFile}"`
  // Members with certificates that sign themselves list each other in the CA file.
  if (use === "both" && allowedNames === undefined && certificate !== undefined && !Chain.isRoot(certificate)) {
    const [other, ...more] = trusted.filter((each) => Chain.isAuthority(each) && !Chain.isIssuedBy(certificate, each))
    if (other !== undefined) {
      risks.push(
        `${caName} trusts more than the issuer of this member's certificate: any server with a certificate under ` +
          `${Chain.titleOf(other)}${more.length === 0 ? "" : ` or ${more.length} more`} can join as a member. ` +
          "Keep only the issuer in this file, or list the members in --peer-cert-allowed-names"
      )
    }
  }
  // The list of a root suggests that every authority in the file can be revoked.
  if (revoked.some(({ authority }) => Chain.isRoot(authority))) {
    for (const anchor of Chain.intermediateAnchors(trusted)) {
      risks.push(
        `${caName} has ${Chain.titleOf(anchor)} without the authority above it, so no list can revoke it: ` +
          "add that authority, or remove this one from the file when it is revoked"
      )
    }
  }
  return risks
}

/** Damaged times are for the other side to refuse. */
const isCurrent = ({ validFrom, validTo }: Crypto.X509Certificate, nowMillis: number): boolean => {
  const [from, to] = [Date.parse(validFrom), Date.parse(validTo)]
  return Number.isNaN(to - from) || (from <= nowMillis && nowMillis < to)
}

const dayOf = (time: string): string => DateTime.formatIsoDateUtc(DateTime.makeUnsafe(Date.parse(time)))

/**
 * Why new files are worse than the present ones. A problem that these have, too, is no reason, and there is none once their
 * certificate has ended.
 */
export const worse = (
  files: Files,
  present: Material,
  next: Material,
  use: Use,
  nowMillis: number
): ReadonlyArray<Problem> => {
  const before = problemsOf(files, present, use, nowMillis)
  if (before.some(({ kind }) => kind === "time")) return []
  // A server may stop trusting the authority of its own certificate.
  const isSame = present.own[0]?.fingerprint256 === next.own[0]?.fingerprint256
  return problemsOf(files, next, use, nowMillis).filter(({ isSure, kind }) =>
    before.every((each) => each.kind !== kind) && (isSure || !isSame)
  )
}
