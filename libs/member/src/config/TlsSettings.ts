/** The settings of TLS and SSH. They name files, which are read when the ports open. */
import { Result, Schema } from "effect"
import { choice, wrong } from "./GivenSettings.ts"
import type { Given, MemberConfigError } from "./GivenSettings.ts"
import { settings } from "./MemberSettings.ts"
import type { SettingKey } from "./MemberSettings.ts"

export const PeerTls = Schema.Struct({
  certFile: Schema.String,
  keyFile: Schema.String,
  trustedCaFile: Schema.String,
  crlFile: Schema.optionalKey(Schema.String),
  allowedNames: Schema.optionalKey(Schema.Array(Schema.String)),
  mode: Schema.Literals(["accept", "dial", "require"])
})

export const ClientTls = Schema.Struct({
  certFile: Schema.String,
  keyFile: Schema.String,
  trustedCaFile: Schema.optionalKey(Schema.String),
  crlFile: Schema.optionalKey(Schema.String),
  clientCert: Schema.Literals(["required", "optional"]),
  mode: Schema.Literals(["accept", "require"])
})

export const PeerSsh = Schema.Struct({
  directory: Schema.String,
  keyType: Schema.Literals(["rsa", "ed25519"])
})

export interface TlsConfig {
  readonly tls: { readonly files: ReadonlyArray<{ readonly flag: string; readonly path: string }> }
  readonly peerTls?: typeof PeerTls.Type
  readonly clientTls?: typeof ClientTls.Type
  readonly peerSsh?: typeof PeerSsh.Type
}

type FileNames = { readonly [Key in SettingKey]?: string }

/** The names of the files in `--certs-dir`, by the settings that they stand for. `dkvctl cert create` writes them. */
const clientFileNames: FileNames = { certFile: "server.pem", keyFile: "server.key", trustedCaFile: "client-ca.pem" }
const fileNames: FileNames = {
  peerCertFile: "peer.pem",
  peerKeyFile: "peer.key",
  peerTrustedCaFile: "peer-ca.pem",
  ...clientFileNames
}

const ports = [
  { cert: "peerCertFile", key: "peerKeyFile", ca: "peerTrustedCaFile", crl: "peerCrlFile", mode: "peerTls" },
  { cert: "certFile", key: "keyFile", ca: "trustedCaFile", crl: "crlFile", mode: "clientTls" }
] as const

export const read = (given: Given): Result.Result<TlsConfig, MemberConfigError> =>
  Result.gen(function*() {
    const directory = given.text("certsDir", "").replace(/[/\\]+$/, "")
    const sshDirectory = given.text("peerSshDir", "")
    const names = directory === "" ? {} : sshDirectory === "" ? fileNames : clientFileNames
    const files: Array<TlsConfig["tls"]["files"][number]> = []
    const pathOf = (key: SettingKey): string | undefined => {
      const isInDirectory = !given.has(key) && key in names
      const path = isInDirectory ? `${directory}/${names[key]}` : given.text(key, "")
      if (path === "") return undefined
      files.push({ flag: given.from(isInDirectory ? "certsDir" : key), path })
      return path
    }
    const flagOf = (key: SettingKey) => `--${settings[key].flag}`
    if (given.has("peerSshKey") && sshDirectory === "") {
      return yield* wrong(`${given.from("peerSshKey")} needs ${flagOf("peerSshDir")}, where the key is`)
    }
    const peerKeys = [...Object.values(ports[0]), "peerCertAllowedNames" as const]
    const unused = sshDirectory === "" ? undefined : peerKeys.find((key) => given.has(key))
    if (unused !== undefined) {
      return yield* wrong(
        `${given.from("peerSshDir")} and ${given.from(unused)} exclude each other: use SSH or TLS between members`
      )
    }
    const found = []
    for (const { ca, cert, crl, key, mode } of ports) {
      const paths = { cert: pathOf(cert), key: pathOf(key), ca: pathOf(ca), crl: pathOf(crl) }
      if ((paths.cert === undefined) !== (paths.key === undefined)) {
        const [present, absent] = paths.cert === undefined ? [key, cert] : [cert, key]
        return yield* wrong(`${given.from(present)} needs ${flagOf(absent)}: give both`)
      }
      for (const other of [ca, crl, mode]) {
        if (given.has(other) && paths.cert === undefined) {
          return yield* wrong(`${given.from(other)} needs ${flagOf(cert)} and ${flagOf(key)}: give all three`)
        }
      }
      const needsCa = cert === "peerCertFile" ? cert : given.has(crl) ? crl : undefined
      if (needsCa !== undefined && paths.cert !== undefined && paths.ca === undefined) {
        return yield* wrong(`${given.from(needsCa)} needs ${flagOf(ca)}: members trust what it certifies`)
      }
      found.push(paths)
    }
    const [peer, client] = found as [typeof found[0], typeof found[0]]
    if (given.has("clientCert") && client!.ca === undefined) {
      return yield* wrong(`${given.from("clientCert")} needs ${flagOf("trustedCaFile")}, which certifies the clients`)
    }
    const allowedNames = given.items("peerCertAllowedNames")
    if (given.has("peerCertAllowedNames")) {
      const from = given.from("peerCertAllowedNames")
      if (peer!.cert === undefined) {
        return yield* wrong(
          `${from} needs TLS between members: give ${flagOf("certsDir")} or ${flagOf("peerCertFile")}`
        )
      }
      if (allowedNames.length === 0) return yield* wrong(`${from} has no name: list the members, or leave it out`)
    }
    const result: TlsConfig = {
      tls: { files },
      ...sshDirectory !== "" && {
        peerSsh: { directory: sshDirectory, keyType: yield* choice(given, "peerSshKey", ["rsa", "ed25519"]) }
      },
      ...peer?.cert !== undefined && {
        peerTls: {
          certFile: peer.cert,
          keyFile: peer.key!,
          trustedCaFile: peer.ca!,
          ...peer.crl !== undefined && { crlFile: peer.crl },
          ...allowedNames.length > 0 && { allowedNames },
          mode: yield* choice(given, "peerTls", ["accept", "dial", "require"])
        }
      },
      ...client?.cert !== undefined && {
        clientTls: {
          certFile: client.cert,
          keyFile: client.key!,
          ...client.ca !== undefined && { trustedCaFile: client.ca },
          ...client.crl !== undefined && { crlFile: client.crl },
          clientCert: yield* choice(given, "clientCert", ["required", "optional"]),
          mode: yield* choice(given, "clientTls", ["accept", "require"])
        }
      }
    }
    return result
  })

/** The variables that give the same configuration. */
export const toVariables = (
  { clientTls, peerSsh, peerTls }: Omit<TlsConfig, "tls">
): Readonly<Record<string, string>> => {
  const variables: Record<string, string> = {}
  const set = (key: SettingKey, text: string | undefined) => {
    if (text !== undefined) variables[settings[key].variable] = text
  }
  for (const [port, values] of [[ports[0], peerTls], [ports[1], clientTls]] as const) {
    if (values === undefined) continue
    set(port.cert, values.certFile)
    set(port.key, values.keyFile)
    set(port.ca, values.trustedCaFile)
    set(port.crl, values.crlFile)
    set(port.mode, values.mode)
  }
  if (clientTls?.trustedCaFile !== undefined) set("clientCert", clientTls.clientCert)
  set("peerCertAllowedNames", peerTls?.allowedNames?.join(","))
  set("peerSshDir", peerSsh?.directory)
  set("peerSshKey", peerSsh?.keyType)
  return variables
}
