/** The flags and variables of etcd, as kubeadm, systemd units and `etcdctl member add` write them. */
import { NodeServices } from "@effect/platform-node"
import { Environment } from "@dkv/cli"
import { assert, it } from "@effect/vitest"
import { Effect, FileSystem, Layer, PlatformError } from "effect"
import { Command } from "effect/cli"
import * as Fs from "node:fs"
import * as SettingWarnings from "../src/SettingWarnings.ts"
import * as EtcdArguments from "../src/etcd/EtcdArguments.ts"
import * as EtcdSettings from "../src/etcd/EtcdSettings.ts"
import { flags } from "../src/Flags.ts"
import { fromTranslation, translationOf } from "../src/GivenSettings.ts"
import type { Settings } from "../src/Settings.ts"
import { temporaryDirectory } from "./Process.ts"

const read = Effect.fnUntraced(function*(line: string, env: Record<string, string> = {}, dotEnv = "") {
  let found: Settings & { readonly notes: ReadonlyArray<string> } | undefined
  const command = Command.make(
    "dkv",
    flags,
    Effect.fnUntraced(function*(given) {
      const translation = yield* translationOf(given)
      const { notes, typed } = translation
      const settings = yield* fromTranslation(translation)
      found = { ...settings, notes: [...notes, ...SettingWarnings.of(typed, settings)] }
    })
  )
  const files = FileSystem.layerNoop({
    readFile: (path) =>
      path === ".env"
        ? Effect.succeed(new TextEncoder().encode(dotEnv))
        : Effect.fail(PlatformError.systemError({ _tag: "NotFound", module: "FileSystem", method: "readFile" }))
  })
  const { etcd, own } = EtcdArguments.split(line.split(/\s+/).filter((word) => word !== ""))
  yield* Command.runWith(command, { version: "1", renderErrors: false })(own).pipe(
    Effect.provideService(EtcdArguments.Flags, etcd),
    Effect.provide(Layer.merge(NodeServices.layer, Layer.provide(Environment.layerFrom(env), files)))
  )
  return found!
})

const clientFiles = "--cert-file=/pki/server.crt --key-file=/pki/server.key --trusted-ca-file=/pki/ca.crt"
const peerFiles = "--peer-cert-file=/pki/peer.crt --peer-key-file=/pki/peer.key --peer-trusted-ca-file=/pki/ca.crt"

it.effect("each of etcd's lists of allowed names means one kind of name", () =>
  Effect.gen(function*() {
    const namesOf = (flag: string) => Effect.map(read(`${peerFiles} ${flag}`), ({ peerTls }) => peerTls?.allowedNames)
    assert.deepStrictEqual(yield* namesOf("--peer-cert-allowed-cn=a,b,"), ["CN=a", "CN=b"])
    assert.deepStrictEqual(yield* namesOf("--peer-cert-allowed-hostname=a"), ["HOST=a"])
  }))

it.effect("the manifest of kubeadm starts a member with TLS on both ports", () =>
  Effect.gen(function*() {
    const settings = yield* read(`--advertise-client-urls=https://10.0.0.2:2379 --client-cert-auth=true ${clientFiles}
      --data-dir=/var/lib/etcd --experimental-initial-corrupt-check=true --feature-gates=InitialCorruptCheck=true
      --experimental-watch-progress-notify-interval=7s --initial-advertise-peer-urls=https://10.0.0.2:2380
      --initial-cluster=cp2=https://10.0.0.2:2380,cp1=https://[fd00::1]:2380 --initial-cluster-state=existing
      --listen-client-urls=https://127.0.0.1:2379,https://10.0.0.2:2379 --listen-metrics-urls=http://127.0.0.1:2381
      --listen-peer-urls=https://10.0.0.2:2380 --name=cp2 --peer-client-cert-auth=true ${peerFiles} --snapshot-count=10000`)
    assert.deepInclude(settings, {
      name: "cp2",
      initialCluster: [{ name: "cp1", address: "[fd00::1]:2380" }, { name: "cp2", address: "10.0.0.2:2380" }],
      listenClientAddress: "127.0.0.1:2379",
      moreClientAddresses: ["10.0.0.2:2379"],
      clientAddress: "10.0.0.2:2379",
      listenPeerAddress: "10.0.0.2:2380",
      listenHealthAddress: "127.0.0.1:2381",
      etcd: { progressMillis: 7000 }
    })
    assert.include(settings.clientTls, { clientCert: "required", mode: "require" })
    assert.include(settings.peerTls, { mode: "require" })
    assert.deepStrictEqual(settings.notes.map((note) => note.split(":")[0]), [
      "--experimental-initial-corrupt-check has no effect",
      "--feature-gates has no effect",
      "--snapshot-count has no effect"
    ])
  }))

it.effect("--cipher-suites counts for both ports", () =>
  Effect.gen(function*() {
    const { clientTls, peerTls } = yield* read(`${clientFiles} ${peerFiles} --cipher-suites A,B`)
    for (const tls of [clientTls, peerTls]) assert.deepNestedInclude(tls, { cipherSuites: ["A", "B"] })
  }))

it.effect("an http URL beside https ones opens only that address without TLS", () =>
  Effect.gen(function*() {
    const settings = yield* read(
      `-name a --listen-client-urls https://10.0.0.1:2379,http://127.0.0.1:2379 ${clientFiles}
      --advertise-client-urls http://127.0.0.1:2379,https://db:2379 --client-cert-auth --heartbeat-interval 250
      --election-timeout 5000 --max-txn-ops 1024 --max-request-bytes 2000000 --tls-min-version TLS1.2 --enable-v2=false`
    )
    assert.deepInclude(settings, {
      listenClientAddress: "10.0.0.1:2379",
      plainClientAddresses: ["127.0.0.1:2379"],
      clientAddress: "db:2379",
      heartbeatMillis: 250,
      electionTimeoutMillis: 5000,
      etcd: { transactionOperationsMax: 1024, requestBytesMax: 2_000_000 }
    })
    assert.strictEqual(settings.clientTls?.mode, "require")
  }))

it.effect("only a flag with URLs brings the defaults of etcd", () =>
  Effect.gen(function*() {
    assert.deepInclude(yield* read("--initial-advertise-peer-urls=http://db:2380"), {
      initialCluster: [{ name: "default", address: "db:2380" }],
      dataDirectory: "default.etcd",
      listenClientAddress: "localhost:2379",
      listenPeerAddress: "localhost:2380"
    })
    assert.include(yield* read("--logger zap"), {
      name: "dkv-0",
      dataDirectory: "data",
      clientAddress: "localhost:3000"
    })
  }))

const printed = {
  ETCD_NAME: "c",
  ETCD_INITIAL_CLUSTER: "c=http://c:2380,=http://d:2380,a=http://a:2380,a=http://a2:2380",
  ETCD_INITIAL_ADVERTISE_PEER_URLS: "http://c:2380",
  ETCD_INITIAL_CLUSTER_STATE: "existing"
}

it.effect("the variables that etcdctl member add prints start the new member, and a flag wins over them", () =>
  Effect.gen(function*() {
    assert.deepInclude(yield* read("--etcd-variables", printed), {
      name: "c",
      initialClusterState: "existing",
      initialCluster: [{ name: "a", address: "a:2380" }, { name: "c", address: "c:2380" }]
    })
    assert.strictEqual((yield* read("--initial-advertise-peer-urls=http://new:1", printed)).peerAddress, "new:1")
  }))

it.effect("the variables of etcd leave a member with settings of dkv alone, and do not count in .env", () =>
  Effect.gen(function*() {
    const settings = yield* read("--name x --initial-cluster x=http://x:1", { ...printed, ETCD_DATA_DIR: "/etcd" })
    assert.include(settings, { name: "x", initialClusterState: "new", dataDirectory: "data" })
    assert.match(settings.notes.join(), /variables of etcd have no effect/)
    assert.include(yield* read("", { ...printed, ETCD_DATA_DIR: "/etcd" }), {
      name: "dkv-0",
      dataDirectory: "data"
    })
    const inFile = yield* read("--etcd-variables", {}, "ETCD_LISTEN_CLIENT_URLS=http://0.0.0.0:2379")
    assert.strictEqual(inFile.listenClientAddress, "localhost:3000")
  }))

it.effect("a setting of dkv wins over the variable of etcd for the same thing", () =>
  Effect.gen(function*() {
    const variables = {
      ETCD_LISTEN_CLIENT_URLS: "http://0.0.0.0:2379",
      ETCD_ADVERTISE_CLIENT_URLS: "http://c:2379",
      ETCD_LISTEN_PEER_URLS: "http://0.0.0.0:2380",
      ETCD_LISTEN_METRICS_URLS: "http://0.0.0.0:2381",
      ETCD_CORS: "*"
    }
    const line = `--name c --listen-client-address c:1 --advertise-nodes c=c:2 --listen-peer-address c:3
      --listen-health-address c:4 --allow-origin https://app.example`
    const alone = yield* read(line)
    assert.deepStrictEqual({ ...yield* read(line, variables), notes: alone.notes }, alone)
    const { clientAddress, listenClientAddress, listenPeerAddress } = alone
    assert.include(yield* read(`${line} --etcd-variables`, { ...variables, ...printed }), {
      clientAddress,
      listenClientAddress,
      listenPeerAddress,
      initialClusterState: "existing"
    })
  }))

const debian = { ETCD_NAME: "host", ETCD_DATA_DIR: "/var/lib/etcd/default" }

it.effect("the unit of Debian starts a member on the ports of etcd", () =>
  Effect.gen(function*() {
    const unit = { ...debian, NOTIFY_SOCKET: "/notify" }
    for (const settings of [yield* read("", unit), yield* read("--etcd-variables", debian)]) {
      assert.deepInclude(settings, {
        name: "host",
        dataDirectory: "/var/lib/etcd/default",
        listenClientAddress: "localhost:2379",
        listenPeerAddress: "localhost:2380",
        notes: []
      })
    }
    assert.include(yield* read("--name own", unit), { dataDirectory: "data", listenClientAddress: "localhost:3000" })
    assert.include(yield* read("--etcd-variables", { ETCD_LOG_LEVEL: "fatal" }), {
      name: "dkv-0",
      dataDirectory: "data"
    })
  }))

it.effect("0.0.0.0 in a URL means IPv4 and IPv6, and is not advertised", () =>
  Effect.gen(function*() {
    const line = "--listen-client-urls=http://0.0.0.0:1 --listen-peer-urls=http://0.0.0.0:2"
    assert.include(yield* read(`${line} --listen-metrics-urls=http://0.0.0.0:3`), {
      listenClientAddress: "*:1",
      listenPeerAddress: "*:2",
      listenHealthAddress: "*:3",
      clientAddress: "localhost:1",
      peerAddress: "localhost:2"
    })
  }))

it.effect("each variable without its full effect is named in a note", () =>
  Effect.gen(function*() {
    const unused = { ETCD_NAME: "b", ETCD_NAEM: "c", ETCD_CORS: "*", ETCD_MAX_REQUEST_BYTES: "10485760" }
    for (const line of ["", "--name a --cors https://app.example"]) {
      const { notes } = yield* read(line, { ...unused, ETCD_SERVICE_HOST: "10.0.0.1" }, "ETCD_DATA_DIR=/etcd")
      assert.sameMembers([...notes.join().match(/ETCD_\w+/g)!], [...Object.keys(unused), "ETCD_DATA_DIR"])
    }
    assert.isEmpty((yield* read("--max-request-bytes 1572864")).notes)
  }))

const readFile = Effect.fnUntraced(function*(text: string, line = "", env: Record<string, string> = {}) {
  const path = `${yield* temporaryDirectory}/etcd.yml`
  Fs.writeFileSync(path, text)
  return yield* read(`--config-file ${path} ${line}`, env)
})

it.effect("--config-file replaces the variables, and a flag wins over it", () =>
  Effect.gen(function*() {
    const text = `# A member
name: 'a'
data-dir:
discovery:
election-timeout: 2000
log-level: debug
listen-client-urls: https://a:2379
force-new-cluster: false
experimental-watch-progress-notify-interval: 7000000000
colour: red
cipher-suites: [
  A,
  B
]
client-transport-security: { cert-file: /c.pem, key-file: /c.key, auto-tls: false }
peer-transport-security:
  cert-file: /p.pem
  key-file: /p.key
  trusted-ca-file: /ca.pem
  client-cert-auth: true
`
    const { clientTls, notes, peerTls, ...settings } = yield* readFile(text, "--log-level warn", debian)
    assert.deepInclude(settings, {
      name: "a",
      dataDirectory: "a.etcd",
      electionTimeoutMillis: 2000,
      logLevel: "warn",
      listenClientAddress: "a:2379",
      etcd: { progressMillis: 7000 }
    })
    assert.deepNestedInclude(clientTls, { certFile: "/c.pem", cipherSuites: ["A", "B"] })
    assert.include(peerTls, { certFile: "/p.pem", trustedCaFile: "/ca.pem" })
    assert.match(notes.join("\n"), /^.*ETCD_NAME, ETCD_DATA_DIR.*\nlog-level in .*\ncolour in .*$/)
  }))

it.effect.each<[string, RegExp]>([
  ["name: [", /is not valid YAML/],
  ["ETCD_NAME=a", /has no settings/],
  ["peer-transport-security: { allowed-cn: [a] }", /allowed-cn in .* needs TLS between members/],
  ["client-transport-security: { allowed-cn: [a] }", /is not supported/]
])(
  "a file with %s is refused",
  ([text, message]) => Effect.map(Effect.flip(readFile(text)), (error) => assert.match(error.message, message))
)

it.effect.each<[string, RegExp]>([
  ["--listen-client-urls=https://a:1", /needs --cert-file/],
  [`--listen-client-urls=http://a:1 ${clientFiles}`, /only http, so --cert-file would have no effect/],
  ["--name=a --initial-cluster=a=https://a:1", /needs --peer-cert-file/],
  ["--listen-metrics-urls=https://a:1", /takes only http/],
  ["--client-cert-auth", /needs --trusted-ca-file/],
  ["--client-cert-auth=maybe", /neither true nor false/],
  [`--client-cert-auth --client-cert=optional ${clientFiles}`, /contradicts --client-cert=optional/],
  ["--peer-client-cert-auth", /needs --peer-trusted-ca-file/],
  [`--peer-client-cert-auth --peer-tls=accept ${peerFiles}`, /contradicts --peer-tls=accept/],
  ["--peer-cert-allowed-cn=etcd", /needs TLS between members/],
  ["--client-crl-file=/crl", /needs --cert-file/],
  ["--auto-tls", /dkvctl cert create/],
  ["--tls-min-version=TLS1.3", /--tls-min-v1.3/],
  ["--auth-token=jwt,ttl=1m", /not supported/],
  ["--config-file /missing/etcd.yml", /cannot be read: ENOENT/],
  ["--listen-peer-urls=a:1", /is no URL/],
  ["--listen-peer-urls=http://a:1 --listen-peer-address=:2", /conflicts with --listen-peer-address/],
  ["--max-txn-ops=1025", /at most 1024/]
])(
  "%s is refused",
  ([line, message]) => Effect.map(Effect.flip(read(line)), (error) => assert.match(error.message, message))
)

it.effect("only a port with a URL of etcd serves other machines without certificates", () =>
  Effect.gen(function*() {
    const insecureWith = (flag: string, text: string) =>
      Effect.map(
        Effect.fromResult(
          EtcdSettings.apply({}, { defaults: "port", given: new Map([[flag, { text, from: "" }]]), notes: [] })
        ),
        ({ insecure }) => insecure
      )
    assert.deepStrictEqual(yield* insecureWith("listen-client-urls", "http://0.0.0.0:2379"), { insecureClients: true })
    assert.deepStrictEqual(yield* insecureWith("listen-peer-urls", "http://0.0.0.0:2380"), { insecurePeers: true })
    assert.deepStrictEqual(yield* insecureWith("initial-cluster-token", "t"), {})
  }))

it.effect("the message for a refused URL leaves its password out", () =>
  Effect.gen(function*() {
    const { message } = yield* Effect.flip(read("--listen-client-urls=http://ann:secret@db1:2379"))
    assert.include(message, `"http://***@db1:2379" is no URL`)
  }))
