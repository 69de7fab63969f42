/**
 * Reads lists of revoked certificates (RFC 5280, §5).
 *
 * A certificate that is in no list counts as valid. So a list is refused if it may have only a part of what its authority has
 * revoked, or if it has a critical extension that is unknown here (§5.2, §5.3).
 */
import { Result } from "effect"
import type { X509Certificate } from "node:crypto"
import * as Chain from "./Chain.ts"
import * as Der from "./Der.ts"
import type { RevocationList } from "./Material.ts"
import * as Signature from "./Signature.ts"
import { TlsError } from "./TlsError.ts"
import { extensionsIn, identifiers, issuerOf, partsOf } from "./X509.ts"
import type { Extension } from "./X509.ts"

/** Reads the lists of one file, each signed by one of the authorities. `name` is how messages call the file. */
export const read = (
  ders: ReadonlyArray<Uint8Array>,
  authorities: ReadonlyArray<X509Certificate>,
  name: string
): Result.Result<ReadonlyArray<RevocationList>, TlsError> =>
  Result.gen(function*() {
    const lists = yield* Result.all(ders.map((der) => readOne(der, authorities)))
    for (const list of lists) {
      const gap = gapOf(list, lists, authorities)
      if (gap !== undefined) return yield* Result.fail(`has ${gap}: use the complete list of this authority`)
    }
    return lists.map(({ authority, serials }) => ({ authority, serials }))
  }).pipe(Result.mapError((fault) => new TlsError({ message: `${name} ${fault}` })))

interface List extends RevocationList {
  readonly number: bigint | undefined
  /** Of a delta list: the number of the complete list to which it adds (§5.2.4). */
  readonly base: bigint | undefined
  /** The tags of the fields in its issuing distribution point. */
  readonly limits: ReadonlySet<number>
}

/** The fields of the issuing distribution point (§5.2.5). DER leaves out those that are false. */
const field = { onlyAuthorities: 0x82, onlySomeReasons: 0x83, indirect: 0x84, onlyAttributes: 0x85 } as const

/** Extensions that are read here, or that do not change which certificates are revoked. */
const known: ReadonlySet<string> = new Set([
  identifiers.authorityKeyIdentifier,
  identifiers.deltaIndicator,
  identifiers.invalidityDate,
  identifiers.issuerAltName,
  identifiers.issuingDistributionPoint,
  identifiers.reasonCode,
  identifiers.revocationListNumber
])

const damaged = "has a damaged list of revoked certificates: copy it again"

const indirect = "has an indirect list, with the certificates of other authorities: use the own list of each authority"

const readOne = (der: Uint8Array, authorities: ReadonlyArray<X509Certificate>): Result.Result<List, string> => {
  const [content, method, signature] = partsOf(partsOf(der)[0]?.content)
  const all = partsOf(content?.content)
  const [, issuer, ...rest] = all[0]?.tag === Der.tag.integer ? all.slice(1) : all
  if (content === undefined || signature === undefined || issuer === undefined) return Result.fail(damaged)
  const algorithm = Signature.algorithmOf(method)
  if (algorithm === undefined) return Result.fail("is signed with an algorithm that dkv does not know: use SHA-256")
  const authority = authorities.find(({ publicKey }) =>
    Signature.isValid(algorithm, content.whole, publicKey, signature.content.subarray(1))
  )
  if (authority === undefined) return Result.fail(untrusted(issuer, authorities))
  const extensions = extensionsIn(partsOf(rest.find(({ tag }) => tag === 0xa0)?.content)[0])
  const valueOf = (identifier: string) => extensions.find((each) => each.identifier === identifier)?.value
  const numberOf = (identifier: string) => {
    const value = valueOf(identifier)
    return value === undefined ? undefined : Der.numberOf(value.content)
  }
  const limits = new Set(
    partsOf(valueOf(identifiers.issuingDistributionPoint)?.content)
      .filter(({ content, tag }) => tag === field.onlySomeReasons || content[0] !== 0)
      .map(({ tag }) => tag)
  )
  const fault = limits.has(field.indirect) ? indirect : faultOf(extensions)
  if (fault !== undefined) return Result.fail(fault)
  // It is absent if nothing was revoked.
  return Result.map(serialsOf(rest.find(({ tag }) => tag === Der.tag.sequence)), (serials) => ({
    authority,
    serials,
    limits,
    number: numberOf(identifiers.revocationListNumber),
    base: numberOf(identifiers.deltaIndicator)
  }))
}

/** The reason of an entry does not count. So a certificate on hold stays revoked until a complete list leaves it out. */
const serialsOf = (revoked: Der.Read | undefined): Result.Result<ReadonlySet<string>, string> => {
  const entries = Der.readAll(revoked?.content ?? new Uint8Array())
  if (entries === undefined) return Result.fail(damaged)
  const serials = new Set<string>()
  // A list may have 200000 entries, and most of them have the same few extensions.
  const checked = new Set<string>()
  for (const entry of entries) {
    const [serial, , extensions] = partsOf(entry.content)
    if (serial === undefined) return Result.fail(damaged)
    serials.add(serialOf(serial.content))
    const bytes = extensions === undefined ? "" : Buffer.from(extensions.content).toString("latin1")
    const fault = checked.has(bytes) ? undefined : faultOf(extensionsIn(extensions))
    if (fault !== undefined) return Result.fail(fault)
    checked.add(bytes)
  }
  return Result.succeed(serials)
}

/** The text that `X509Certificate` has for a serial number. Some authorities use negative ones. */
const serialOf = (content: Uint8Array): string => {
  const number = Der.numberOf(content)
  if (number === 0n) return "0"
  const digits = (number < 0n ? -number : number).toString(16).toUpperCase()
  return `${number < 0n ? "-" : ""}${digits.padStart(digits.length + digits.length % 2, "0")}`
}

/** For the extensions of a list, and for those of an entry. */
const faultOf = (extensions: ReadonlyArray<Extension>): string | undefined => {
  if (extensions.some(({ identifier }) => identifier === identifiers.certificateIssuer)) return indirect
  const unknown = extensions.find(({ identifier, isCritical }) => isCritical && !known.has(identifier))
  return unknown === undefined
    ? undefined
    : `has the critical extension ${unknown.identifier}, which dkv does not know: use a list without it`
}

const untrusted = (issuer: Der.Read, authorities: ReadonlyArray<X509Certificate>): string => {
  const below = Chain.intermediateAnchors(authorities).find((each) =>
    Buffer.compare(issuerOf(each) ?? new Uint8Array(), issuer.whole) === 0
  )
  return below === undefined
    ? "is not signed by a trusted authority: use the list of the authority that certifies the other side"
    : `has a list of the authority above ${Chain.titleOf(below)}, which is not in the CA file, so the list cannot be ` +
      "checked: leave this list out. To revoke the authority in the CA file, remove it from there"
}

const isComplete = ({ base, limits }: List): boolean =>
  base === undefined &&
  ![field.onlyAuthorities, field.onlySomeReasons, field.onlyAttributes].some((each) => limits.has(each))

/** What a list is, if it has only a part and the rest is not in the file. */
const gapOf = (
  list: List,
  all: ReadonlyArray<List>,
  authorities: ReadonlyArray<X509Certificate>
): string | undefined => {
  const { authority, base, limits } = list
  const complete = all.filter((each) => each.authority === authority && isComplete(each))
  if (base !== undefined) {
    return complete.some(({ number }) => number !== undefined && number >= base)
      ? undefined
      : `a delta list, with only the changes since the list number ${base}`
  }
  if (complete.length > 0) return undefined
  if (limits.has(field.onlySomeReasons)) return "a list for only some reasons of revocation"
  if (limits.has(field.onlyAttributes)) return "a list of attribute certificates only"
  // A root that certifies only authorities has no other list.
  const isAbove = authorities.some((each) => !Chain.isRoot(each) && each.ca && Chain.isIssuedBy(each, authority))
  return isAbove ? undefined : "a list of revoked authorities only"
}
