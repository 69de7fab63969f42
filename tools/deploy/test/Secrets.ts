/** Does the job of cert-manager: issues the certificates that the manifests ask for. */
import { Certificate } from "@dkv/tls"
import { Effect } from "effect"
import * as Files from "./Files.ts"

export type Secret = Readonly<Record<"tls.crt" | "tls.key" | "ca.crt", string>>

/** The files of each secret, by its name. */
export const issue: Effect.Effect<ReadonlyMap<string, Secret>, Certificate.CertificateError> = Effect.gen(function*() {
  const secrets = new Map<string, Secret>()
  for (const { spec } of Files.certificates) {
    const { commonName: name = "", dnsNames: hosts, isCA, issuerRef, secretName, usages = [] } = spec!
    const { ca } = Files.issuers.find(({ metadata }) => metadata!.name === issuerRef.name)!.spec!
    const signer = ca && secrets.get(ca.secretName)
    const use = !usages.includes("server auth") ? "client" : usages.includes("client auth") ? "both" : "server"
    const { certificate, key } = yield* isCA === true
      ? Certificate.makeAuthority({ name })
      : Certificate.issue({ certificate: signer!["tls.crt"], key: signer!["tls.key"] }, { name, hosts, use })
    secrets.set(secretName, { "tls.crt": certificate, "tls.key": key, "ca.crt": signer?.["tls.crt"] ?? certificate })
  }
  return secrets
})
