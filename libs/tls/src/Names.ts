/** The names in a certificate, and whether one of them is in a list of allowed names. */
import type { X509Certificate } from "node:crypto"
import * as Net from "node:net"
import * as Limits from "./Limits.ts"
import { extensionOf, identifiers, partsOf } from "./X509.ts"

/** Kinds of `GeneralName` (RFC 5280, §4.2.1.6). */
const tag = { host: 0x82, uri: 0x86 } as const

/**
 * Whether the certificate has one of the names: as its common name, or as a host name, an address or a URI among its
 * alternative names. Only URIs depend on case. In an allowed name, `*.` at the start stands for one label.
 * `CN=NAME` means only the common name, and depends on case. `HOST=NAME` means only a host name or an address.
 *
 * A wildcard in the certificate stands only for itself. Many servers of a company have one for its whole domain.
 */
export const hasAny = (certificate: X509Certificate, allowed: ReadonlyArray<string>): boolean => {
  const common = commonNameOf(certificate).flatMap(withPattern)
  const hosts = alternativesOf(certificate, tag.host).flatMap(withPattern)
  const uris = alternativesOf(certificate, tag.uri)
  const isHost = (name: string): boolean =>
    hasInAnyCase(hosts, name) ||
    (Net.isIP(name) !== 0 && !name.includes("%") && certificate.checkIP(name) !== undefined)
  return allowed.some((name) => {
    if (name.startsWith("CN=")) return common.includes(name.slice("CN=".length))
    if (name.startsWith("HOST=")) return isHost(name.slice("HOST=".length))
    return hasInAnyCase(common, name) || isHost(name) || uris.includes(name)
  })
}

const withPattern = (name: string): ReadonlyArray<string> => [name, name.replace(/^[^.]+\./, "*.")]

const hasInAnyCase = (names: ReadonlyArray<string>, wanted: string): boolean =>
  names.some((name) => name.toLowerCase() === wanted.toLowerCase())

/** The names of a certificate, for messages. */
export const describe = (certificate: X509Certificate): string => {
  const names = commonNameOf(certificate).map((name) => JSON.stringify(name))
  const text = [...names, certificate.subjectAltName ?? []].flat().join(", ") || "no name"
  return text.length > Limits.shownNamesCharactersMax ? `${text.slice(0, Limits.shownNamesCharactersMax)}...` : text
}

/** Of several common names none counts: an authority may have checked only one of them. */
const commonNameOf = (certificate: X509Certificate): ReadonlyArray<string> => {
  const name: unknown = certificate.toLegacyObject().subject?.CN
  return typeof name === "string" ? [name] : []
}

const alternativesOf = (certificate: X509Certificate, kind: number): ReadonlyArray<string> =>
  partsOf(extensionOf(certificate, identifiers.subjectAltName)?.content)
    .filter((name) => name.tag === kind)
    .map(({ content }) => Buffer.from(content).toString("latin1"))
