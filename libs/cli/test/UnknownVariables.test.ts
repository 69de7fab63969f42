import { assert, it } from "@effect/vitest"
import * as UnknownVariables from "../src/UnknownVariables.ts"

const known = ["DKV_NAME", "DKV_DATA_DIR", "DKV_CERTS_DIR", "DKV_BACKUP_DIR", "DKV_INSECURE", "DKVCTL_ENDPOINT"].concat(
  "DKV_BACKUP_INTERVAL",
  "DKV_INITIAL_CLUSTER",
  "DKV_JOIN"
)

const check = (env: Record<string, string>, reader: UnknownVariables.Reader = "member") =>
  UnknownVariables.check(
    new Map(Object.entries(env).map(([name, value]) => [name, { value, file: "" }])),
    reader,
    known
  )

it.each([
  ["DKV_DATADIR", "DKV_DATA_DIR"],
  ["DKV_DATA_DIRECTORY", "DKV_DATA_DIR"],
  ["DKV_DIR_DATA", "DKV_DATA_DIR"],
  ["DKV_CERT_DIR", "DKV_CERTS_DIR"],
  ["dkv_certs_dir", "DKV_CERTS_DIR"],
  ["DVK_CERTS_DIR", "DKV_CERTS_DIR"],
  ["set DKV_NAME", "DKV_NAME"],
  ["\ufeffDKV_NAME", "DKV_NAME"],
  ["DKV_DATA_PATH", "DKV_DATA_DIR"],
  ["DKV_BACKUP_EVERY", "DKV_BACKUP_INTERVAL"],
  ["DKV_PEERS", "DKV_INITIAL_CLUSTER"],
  ["DKV_JOIN_ADDRESS", "DKV_JOIN"],
  ["DKV_ROOT_PASSWORD", "security"],
  ["DKV_ENCRYPTION_KEY", "security"],
  ["DKV_TLS_CERT", "security"],
  ["DKV_CLIENT_CERT_AUTH", "security"]
])("%s is refused", (name, advice) => assert.include(check({ [name]: "a" }).refusal, advice))

it("a script's own variable gets a warning, and so does a near miss of a setting that is given", () => {
  for (const name of ["DKV_HOME", "DKV_VERSION", "DKV_BACKUP_FILE", "DKV_CACHE", "DKV_DATADIR"]) {
    assert.deepStrictEqual(check({ [name]: "a", DKV_DATA_DIR: "a" }), {
      refusal: undefined,
      warnings: [`the variable ${name} has no effect`]
    })
  }
  assert.isString(check({ DKV_CERT_DIR: "a", DKV_CERTS_DIR: "a" }).refusal)
})

it("each reader checks only its own prefix, and not what Kubernetes sets for a service", () => {
  const env = {
    DEV_NAME: "a",
    DKV_ACTORS_TLS: "require",
    DKVCTL_ENDPOINTS: "a",
    DKV_SERVICE_HOST: "10.0.0.1",
    DKV_TLS_SERVICE_PORT_CLIENTS: "3000",
    DKV_PORT: "tcp://10.0.0.1:3000",
    DKV_PORT_3000_TCP_ADDR: "10.0.0.1"
  }
  assert.deepStrictEqual(check(env), { refusal: undefined, warnings: [] })
  assert.include(check(env, "client").refusal, "did you mean DKVCTL_ENDPOINT?")
})

it("another program's name for a setting is refused only while that setting has no value", () => {
  assert.include(check({ DKVCTL_HOST: "a" }, "client").refusal, "did you mean DKVCTL_ENDPOINT?")
  assert.isUndefined(check({ DKVCTL_HOST: "a", DKVCTL_ENDPOINT: "a" }, "client").refusal)
  assert.isUndefined(check({ DKV_PEERS: "a", DKV_JOIN: "a" }).refusal)
})
