/**
 * Turns IANA's names of cipher suites into a list for Node. As in etcd, the names limit only TLS 1.2: all suites of TLS 1.3
 * stay allowed, and a list with only those turns TLS 1.2 off.
 */
import { Result } from "effect"
import * as Tls from "node:tls"
import { TlsError } from "./TlsError.ts"

const ofTls13 = ["TLS_AES_256_GCM_SHA384", "TLS_CHACHA20_POLY1305_SHA256", "TLS_AES_128_GCM_SHA256"]

/** Old lists allow these. OpenSSL no longer offers them. */
const obsolete = /^TLS_\w+_WITH_(?:RC4_128|3DES_EDE_CBC)_SHA$/

export const toCiphers = (names: ReadonlyArray<string>): Result.Result<string, TlsError> => {
  const older = names.filter((name) => !ofTls13.includes(name) && !obsolete.test(name))
  const unknown = older.find((name) => !Tls.getCiphers().includes(openSslName(name).toLowerCase()))
  return unknown === undefined ? Result.succeed([...ofTls13, ...older.map(openSslName)].join(":")) : Result.fail(
    new TlsError({
      message:
        `the cipher suite "${unknown}" is not known: write a name such as TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256`
    })
  )
}

const openSslName = (name: string): string =>
  name
    .replace(/^TLS_(?:RSA_)?(\w*)WITH_/, "$1")
    .replace(/AES_(\d+)(?:_CBC)?/, "AES$1")
    .replace("POLY1305_SHA256", "POLY1305")
    .replaceAll("_", "-")
