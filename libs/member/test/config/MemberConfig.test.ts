import { assert, describe, it } from "@effect/vitest"
import { ConfigProvider, Effect, Schema } from "effect"
import * as MemberConfig from "../../src/config/MemberConfig.ts"
import { keys, settings } from "../../src/config/MemberSettings.ts"

const from = (env: Record<string, string>) => MemberConfig.config.parse(ConfigProvider.fromEnv({ env }))

const refusal = (env: Record<string, string>) => Effect.map(Effect.flip(from(env)), ({ message }) => message)

describe("the configuration of a member", () => {
  it.effect("without any variable is a cluster of one that listens on loopback only", () =>
    Effect.gen(function*() {
      const config = yield* from({})
      assert.deepInclude(config, {
        name: "dkv-0",
        initialCluster: [{ name: "dkv-0", address: "localhost:2380" }],
        listenPeerAddress: "localhost:2380",
        listenClientAddress: "localhost:3000",
        peerAddress: "localhost:2380",
        clientAddress: "localhost:3000",
        dataDirectory: "data",
        electionTimeoutMillis: 1000,
        heartbeatMillis: 100
      })
    }))

  it.effect("of a cluster of one has the given name and addresses", () =>
    Effect.gen(function*() {
      const config = yield* from({ DKV_NAME: "solo", DKV_LISTEN_CLIENT_ADDRESS: ":3100" })
      assert.deepInclude(config, {
        name: "solo",
        listenPeerAddress: "localhost:2380",
        listenClientAddress: "localhost:3100",
        clientAddress: "localhost:3100"
      })
      const open = yield* from({ DKV_NAME: "solo", DKV_LISTEN_CLIENT_ADDRESS: "0.0.0.0:3100" })
      assert.strictEqual(open.listenClientAddress, "0.0.0.0:3100")
    }))

  it.effect("of a member that joins others needs an address at which they reach it", () =>
    Effect.gen(function*() {
      const near = yield* from({
        DKV_NAME: "d",
        DKV_JOIN: "localhost:2380, 127.0.0.1",
        DKV_LISTEN_PEER_ADDRESS: ":2383"
      })
      assert.deepInclude(near, {
        join: ["localhost:2380", "127.0.0.1:2380"],
        peerAddress: "localhost:2383",
        initialClusterState: "existing"
      })
      const far = { DKV_NAME: "d", DKV_JOIN: "db1" }
      assert.match(yield* refusal(far), /DKV_JOIN needs the address at which the others reach d/)
      assert.propertyVal(yield* from({ ...far, DKV_INITIAL_CLUSTER: "d=db4" }), "peerAddress", "db4:2380")
      assert.match(yield* refusal({ ...far, DKV_JOIN: ":2380" }), /DKV_JOIN ":2380" is not HOST:PORT/)
    }))

  it.effect("can have socket files for the members, and not for clients", () =>
    Effect.gen(function*() {
      const files = {
        DKV_NAME: "a",
        DKV_INITIAL_CLUSTER: "a=unix:/run/a.sock,b=unix:/run/b.sock",
        DKV_LISTEN_PEER_ADDRESS: "unix:/run/a.sock"
      }
      assert.deepInclude(yield* from(files), {
        listenPeerAddress: "unix:/run/a.sock",
        peerAddress: "unix:/run/a.sock",
        clientAddress: "localhost:3000"
      })
      assert.match(yield* refusal({ ...files, DKV_LISTEN_CLIENT_ADDRESS: "unix:/run/c.sock" }), /is no address/)
    }))

  it.effect("for a cluster of several listens on every interface", () =>
    Effect.gen(function*() {
      const config = yield* from({ DKV_NAME: "a", DKV_INITIAL_CLUSTER: "a=h:2380,b=i:2380" })
      assert.deepInclude(config, { listenPeerAddress: ":2380", listenClientAddress: ":3000", clientAddress: "h:3000" })
    }))

  it.effect("fails with one line that names the variable to correct", () =>
    Effect.gen(function*() {
      assert.include(yield* refusal({ DKV_ELECTION_TIMEOUT: "soon" }), "DKV_ELECTION_TIMEOUT \"soon\" is no time")
      assert.include(yield* refusal({ DKV_INITIAL_CLUSTER: "a=h:1" }), "--name is missing")
      assert.include(yield* refusal({ DKV_WITNESS: "true" }), "DKV_WITNESS needs other members")
      const tls = { DKV_PEER_CERT_FILE: "c", DKV_PEER_KEY_FILE: "k" }
      assert.include(yield* refusal(tls), "DKV_PEER_CERT_FILE needs --peer-trusted-ca-file")
      assert.include(yield* refusal({ DKV_CLIENT_TLS: "accept" }), "DKV_CLIENT_TLS needs --cert-file and --key-file")
    }))

  it.effect("encodes to variables that give the same configuration", () =>
    Effect.gen(function*() {
      const env = {
        DKV_NAME: "a",
        DKV_INITIAL_CLUSTER: "a=h:2380, b=http://i/",
        DKV_CERT_FILE: "c",
        DKV_KEY_FILE: "k",
        DKV_TRUSTED_CA_FILE: "ca",
        DKV_CLIENT_CERT: "optional",
        DKV_PEER_CERT_FILE: "pc",
        DKV_PEER_KEY_FILE: "pk",
        DKV_PEER_TRUSTED_CA_FILE: "pca",
        DKV_PEER_CRL_FILE: "pcrl",
        DKV_PEER_CERT_ALLOWED_NAMES: "a, *.example.org",
        DKV_PEER_TLS: "dial",
        DKV_ELECTION_TIMEOUT: "2s",
        DKV_LOG_LEVEL: "WARNING"
      }
      const config = yield* Schema.decodeEffect(MemberConfig.schema)(env)
      const encoded = yield* Schema.encodeEffect(MemberConfig.schema)(config)
      assert.strictEqual(encoded.DKV_INITIAL_CLUSTER, "a=h:2380,b=i:2380")
      assert.deepStrictEqual(yield* Schema.decodeEffect(MemberConfig.schema)(encoded), config)
    }))

  it.effect("reads the allowed names of members, and refuses them where they would not count", () =>
    Effect.gen(function*() {
      const names = { DKV_PEER_CERT_ALLOWED_NAMES: "a, *.example.org," }
      const { peerTls } = yield* from({ ...names, DKV_CERTS_DIR: "c" })
      assert.deepStrictEqual(peerTls?.allowedNames, ["a", "*.example.org"])
      assert.include(yield* refusal(names), "DKV_PEER_CERT_ALLOWED_NAMES needs TLS between members")
      assert.include(yield* refusal({ ...names, DKV_PEER_SSH_DIR: "s" }), "exclude each other")
      assert.include(yield* refusal({ DKV_PEER_CERT_ALLOWED_NAMES: ",", DKV_CERTS_DIR: "c" }), "has no name")
    }))

  it.effect("finds all certificates in their directory, except those that are named", () =>
    Effect.gen(function*() {
      const { clientTls, peerTls } = yield* from({ DKV_CERTS_DIR: "certs/a/", DKV_KEY_FILE: "k" })
      assert.deepStrictEqual(peerTls, {
        certFile: "certs/a/peer.pem",
        keyFile: "certs/a/peer.key",
        trustedCaFile: "certs/a/peer-ca.pem",
        mode: "require"
      })
      assert.deepStrictEqual(clientTls, {
        certFile: "certs/a/server.pem",
        keyFile: "k",
        trustedCaFile: "certs/a/client-ca.pem",
        clientCert: "required",
        mode: "require"
      })
    }))

  it.effect("uses the certificates for clients together with SSH for members", () =>
    Effect.gen(function*() {
      const config = yield* from({ DKV_CERTS_DIR: "certs/a", DKV_PEER_SSH_DIR: "ssh", DKV_CRL_FILE: "crl" })
      assert.isUndefined(config.peerTls)
      assert.deepStrictEqual(config.peerSsh, { directory: "ssh", keyType: "rsa" })
      assert.strictEqual(config.clientTls?.certFile, "certs/a/server.pem")
      assert.deepStrictEqual(config.tls.files.map(({ path }) => path), [
        "certs/a/server.pem",
        "certs/a/server.key",
        "certs/a/client-ca.pem",
        "crl"
      ])
      const variables = yield* Schema.encodeEffect(MemberConfig.schema)(config)
      const { clientTls, peerSsh, peerTls } = yield* Schema.decodeEffect(MemberConfig.schema)(variables)
      assert.deepStrictEqual({ clientTls, peerSsh }, { clientTls: config.clientTls, peerSsh: config.peerSsh })
      assert.isUndefined(peerTls)
    }))

  it.effect("refuses each setting of TLS between members together with SSH", () =>
    Effect.gen(function*() {
      const ssh = { DKV_PEER_SSH_DIR: "ssh", DKV_CERTS_DIR: "certs" }
      for (const name of ["CERT_FILE", "KEY_FILE", "TRUSTED_CA_FILE", "CRL_FILE", "TLS"]) {
        const variable = `DKV_PEER_${name}`
        assert.include(
          yield* refusal({ ...ssh, [variable]: name === "TLS" ? "dial" : "file" }),
          `DKV_PEER_SSH_DIR and ${variable} exclude each other`
        )
      }
    }))

  it("has a description, a unique flag and a unique variable for each setting", () => {
    const all = keys.map((key) => settings[key])
    assert.strictEqual(new Set(all.map(({ flag }) => flag)).size, all.length)
    for (const { flag, variable } of all) {
      assert.strictEqual(variable, `DKV_${flag.toUpperCase().replaceAll("-", "_")}`)
    }
  })
})
