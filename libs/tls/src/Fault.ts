/** Why a certificate, or a whole connection, is not accepted: one sentence that says what to do. */
import type * as Crypto from "node:crypto"
import * as Chain from "./Chain.ts"
import type { Material } from "./Material.ts"
import * as Names from "./Names.ts"
import * as RevocationList from "./RevocationList.ts"

const untrusted = "is not from a trusted authority: check the CA file"

/** By the codes of OpenSSL, which Node's errors have. */
const certificateFaults: Readonly<Record<string, string>> = {
  CERT_HAS_EXPIRED: "has expired: replace it",
  CERT_NOT_YET_VALID: "is not valid yet: check the clocks of both machines",
  DEPTH_ZERO_SELF_SIGNED_CERT: untrusted,
  SELF_SIGNED_CERT_IN_CHAIN: untrusted,
  UNABLE_TO_GET_ISSUER_CERT: untrusted,
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: untrusted,
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: untrusted,
  CERT_SIGNATURE_FAILURE: untrusted,
  INVALID_PURPOSE: "is not valid for this use: a server needs one for servers, a client one for clients",
  INVALID_CA: "is not from an authority that may certify it"
}

const plain =
  "the other side does not use TLS on this port: connect without certificates, or start it with certificates"

/** Versions of OpenSSL put different names before `ALERT`. */
const connectionFaults: Readonly<Record<string, string>> = {
  ERR_SSL_WRONG_VERSION_NUMBER: plain,
  ERR_SSL_PACKET_LENGTH_TOO_LONG: plain,
  ALERT_HANDSHAKE_FAILURE: `${plain}. If it uses TLS, it needs version 1.2 or 1.3`,
  ALERT_UNKNOWN_CA: "the other side does not trust the authority of this certificate: check its CA file"
}

const ownFaults: Readonly<Record<string, string>> = {
  ERR_SSL_EE_KEY_TOO_SMALL: "its key is too short. Make a certificate with an RSA key of 2048 bits, or one on P-256",
  ERR_SSL_CA_KEY_TOO_SMALL: "the key of its authority is too short. Use an authority with an RSA key of 2048 bits",
  ERR_SSL_CA_MD_TOO_WEAK: "its signature is too weak. Have it signed with SHA-256"
}

const codeOf = (error: unknown): string =>
  typeof error === "object" && error !== null && "code" in error ? String(error.code) : ""

/** The fault of a certificate, from the code of its verification. */
export const ofCertificate = (code: string): string =>
  `its certificate ${certificateFaults[code] ?? `is not accepted (${code})`}`

/** The fault of a handshake, from Node's error. Undefined if the error is none of TLS. */
export const ofHandshake = (error: unknown): string | undefined => {
  const code = codeOf(error)
  if (code === "ERR_TLS_CERT_ALTNAME_INVALID" && error instanceof Error) {
    const { cert, host } = error as { cert?: { subjectaltname?: string }; host?: string }
    const names = cert?.subjectaltname ?? "no name"
    return `its certificate is for ${names}, not for ${host}: use such a name, or make a certificate for ${host}`
  }
  return Object.hasOwn(certificateFaults, code)
    ? ofCertificate(code)
    : connectionFaults[code.replace(/^.*_(?=ALERT_)/, "")]
}

/** A server that ends or restarts closes connections, too, so another attempt may help. */
export const ofClosed = (error: unknown): Error | undefined =>
  codeOf(error) === "ECONNRESET"
    ? new Error(
      "the other side closed the connection during the TLS handshake. If it runs without TLS, start it with certificates",
      { cause: error }
    )
    : undefined

/** Why OpenSSL does not use a certificate of this side. `name` is how messages call its file. */
export const ofOwn = (name: string, error: unknown): string => {
  const code = codeOf(error)
  return `${name} cannot be used: ${
    ownFaults[code] ?? `OpenSSL refuses it (${code === "" ? String(error) : code}). Make a new certificate`
  }`
}

/**
 * Checks the names of a certificate, and what can change while a connection is open: whether it was revoked, and whether its
 * authority is trusted. OpenSSL has verified `certificate` with the authorities of `verifiedWith`.
 *
 * The other side may send any certificates beside its own, so only those of the CA file count as its authorities.
 */
export const ofPeer = (
  { allowedNames, revoked, trusted }: Material,
  certificate: Crypto.X509Certificate,
  verifiedWith: Material
): string | undefined => {
  if (allowedNames !== undefined && !Names.hasAny(certificate, allowedNames)) {
    return `its certificate is for ${Names.describe(certificate)}, and has none of the allowed names: ` +
      "use another certificate, or allow one of its names (--peer-cert-allowed-names)"
  }
  const authorities = Chain.authoritiesOf(certificate, trusted)
  if ([certificate, ...authorities].some((each) => RevocationList.has(revoked, each))) {
    return "its certificate was revoked: it needs a new one"
  }
  // The highest of them is a trust anchor, so the whole chain is checked.
  if (authorities.some(Chain.isAuthority)) return undefined
  if (revoked.length > 0) {
    return "the authority of its certificate may have been revoked: add this authority to the CA file, so that it can be checked"
  }
  // The other side has sent an authority between its certificate and a trusted one, and it is not known which one.
  const isTrusted = verifiedWith.trusted.every(({ raw }) => trusted.some((authority) => authority.raw.equals(raw)))
  return isTrusted ? undefined : `its certificate ${untrusted}`
}
