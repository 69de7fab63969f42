/**
 * Lists of revoked certificates (RFC 5280, §5).
 *
 * A list counts until a newer one replaces it, also after the time at which it was to be replaced. Otherwise a forgotten
 * update would lock out all peers. An authority without a list has revoked nothing.
 */
import { Clock, Duration, Effect, Result } from "effect"
import type * as Crypto from "node:crypto"
import * as Authority from "./Authority.ts"
import * as Der from "./Der.ts"
import * as ListReader from "./ListReader.ts"
import type { RevocationList } from "./Material.ts"
import type { TlsError } from "./TlsError.ts"
import { algorithm, extension, issuerKey, pem, signed } from "./X509.ts"

export type { RevocationList }

const numberOf = (serial: string): bigint =>
  serial.startsWith("-") ? -BigInt(`0x${serial.slice(1)}`) : BigInt(`0x${serial}`)

/**
 * Reads a complete list that one of the authorities has signed. `name` is how messages call its file. A delta list, an indirect
 * one, and one with an unknown critical extension are refused.
 */
export const read = (
  der: Uint8Array,
  authorities: ReadonlyArray<Crypto.X509Certificate>,
  name: string
): Result.Result<RevocationList, TlsError> => Result.map(ListReader.read([der], authorities, name), ([list]) => list!)

/**
 * Whether one of the lists has this certificate. An authority with a new key also lists certificates that it has signed
 * with the old one, so its name is enough. Where the name is written differently, the signature tells.
 *
 * An authority cannot revoke itself: anyone with its key could take the entry back. To distrust it, remove it from the
 * CA file.
 */
export const has = (lists: ReadonlyArray<RevocationList>, certificate: Crypto.X509Certificate): boolean =>
  lists.some(({ authority, serials }) =>
    serials.has(certificate.serialNumber) && !authority.publicKey.equals(certificate.publicKey) &&
    (certificate.issuer === authority.subject || certificate.verify(authority.publicKey))
  )

/** Makes the list of all certificates that an authority has revoked, in PEM. `serials` are those of `X509Certificate`. */
export const make: (
  authority: Authority.Identity,
  serials: Iterable<string>
) => Effect.Effect<string, Authority.CertificateError> = Effect.fnUntraced(function*(authority, serials) {
  const issuer = yield* Authority.read(authority)
  const now = yield* Clock.currentTimeMillis
  const entries = Array.from(serials, (serial) => Der.sequence(Der.signedInteger(numberOf(serial)), Der.time(now)))
  const number = Buffer.alloc(8)
  number.writeBigUInt64BE(BigInt(now))
  const content = Der.sequence(
    Der.integer(Uint8Array.of(1)),
    algorithm,
    issuer.subject,
    Der.time(now),
    Der.time(now + Duration.toMillis(updatedWithin)),
    ...entries.length === 0 ? [] : [Der.sequence(...entries)],
    Der.explicit(
      0,
      Der.sequence(...issuerKey(issuer.keyIdentifier), extension("revocationListNumber", Der.integer(number)))
    )
  )
  return pem("X509 CRL", signed(content, issuer.key))
})

/** Some programs stop to trust an authority whose list is older than it says. */
const updatedWithin = Duration.days(365)
