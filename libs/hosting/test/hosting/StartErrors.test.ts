// @effect-diagnostics asyncFunction:off
import { Client } from "@dkv/client"
import { afterEach, expect, it, vi } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import * as Actors from "../../src/Actors.ts"
import { actor, connect, serve } from "../../src/promise.ts"

const actors = [actor("Counter", { initial: 0, calls: { add: (self) => ++self.state } })]
const dataDirectory = "/dev/null/data"

afterEach(() => void vi.unstubAllEnvs())

it("a start error shows the line of the program, and none of Effect", async () => {
  const { stack } = await serve({ actors, dataDirectory, leaseTtl: "soon" }).catch((error) => error)
  expect(stack.split("\n").slice(0, 3).join()).toMatch(/"soon" is no time.*StartErrors.test.ts/)
  expect(stack).not.toContain("node_modules/effect/")
})

it("Bun gets a message in place of a crash", async ({ onTestFinished }) => {
  process.versions.bun = "1.5.0"
  onTestFinished(() => void delete process.versions.bun)
  await expect(serve({ actors, dataDirectory })).rejects.toThrow("Bun cannot keep a data directory")
})

it("a runner refuses Node 24.12 before it makes a store, and a caller does not", async ({ onTestFinished }) => {
  const before = Object.getOwnPropertyDescriptor(process.versions, "node")!
  const folder = mkdtempSync(`${tmpdir()}/dkv-old-node-`)
  Object.defineProperty(process.versions, "node", { value: "24.12.0" })
  onTestFinished(() => {
    Object.defineProperty(process.versions, "node", before)
    rmSync(folder, { recursive: true })
  })
  const refusal = /Node 24\.12\.0 cannot run .* endless recursion .* 24\.13/
  await expect(serve({ actors, dataDirectory: `${folder}/data` })).rejects.toThrow(refusal)
  expect(readdirSync(folder)).toEqual([])

  const start = <A, E>(layer: Layer.Layer<A, E, Client.Client>) =>
    Effect.runPromise(Layer.launch(Layer.provide(layer, Layer.succeed(Client.Client, {} as never))))
  await expect(start(Actors.layer({ address: "localhost:1", leaseTtl: -1 }))).rejects.toThrow(refusal)
  await expect(start(Actors.layerCaller({ leaseTtl: -1 }))).rejects.toThrow("leaseTtl")
})

it("a caller on a Node without the helpers of iterators gets a warning", async ({ onTestFinished }) => {
  const before = Object.getOwnPropertyDescriptor(globalThis, "Iterator")!
  Reflect.deleteProperty(globalThis, "Iterator")
  onTestFinished(() => void Object.defineProperty(globalThis, "Iterator", before))
  const warn = vi.fn()
  await expect(connect({ endpoints: "localhost:1", leaseTtl: "soon", logger: { ...console, warn } })).rejects.toThrow()
  expect(warn.mock.calls).toEqual([[expect.stringContaining("with Node 22"), {}]])
})

it("a replica with a mistyped list founds no cluster", async () => {
  vi.stubEnv("DKV_INITAL_CLUSTER", "a=localhost:1")
  await expect(serve({ actors, dataDirectory })).rejects.toThrow(/DKV_INITAL_CLUSTER .* mean DKV_INITIAL_CLUSTER/)
})

it.each([
  ["DKV_CERT_DIR", "a", "did you mean DKV_CERTS_DIR?"],
  ["DKV_ACTORS_ADRESS", "a", "did you mean DKV_ACTORS_ADDRESS?"],
  ["DKV_CLUSTER", "a", "would found a cluster of its own"],
  ["DKV_BACKUP_INTERVAL", "3600", "has no unit"],
  ["DKV_BACKUP_URL", `"/mnt/a"`, "DKV_BACKUP_URL is a path: write file:///mnt/a"],
  ["DKV_BACKUP_BUCKET", "a", "did you mean DKV_BACKUP_URL?"],
  ["DKV_BACKUP_PASSWORD", "a", "did you mean DKV_BACKUP_KEY?"],
  ["DKV_BACKUP_S3_ENDPOINT", "a", "did you mean DKV_BACKUP_ENDPOINT?"],
  ["DKV_BACKUP_ENDPOINT", "http://127.0.0.1:1", "no effect without s3:// in DKV_BACKUP_URL"],
  ["DKV_BACKUP_DIR", "/mnt/a", "DKV_BACKUP_DIR needs DKV_BACKUP_INTERVAL"],
  ["DKV_BACKUP_KEEP", "7d", "did you mean DKV_BACKUP_WINDOW?"],
  ["DKV_DATA_DIR", "'/my", "the quote in DKV_DATA_DIR is not closed"]
])("serve refuses %s=%s", async (name, value, message) => {
  vi.stubEnv(name, value)
  await expect(serve({ actors, dataDirectory })).rejects.toThrow(message)
})

it("a runner without data refuses the URL of a backup", async () => {
  vi.stubEnv("DKV_BACKUP_URL", "file:///mnt/a")
  await expect(serve({ actors, endpoints: "localhost:1" })).rejects.toThrow("holds no data")
})

it.each(["DKVCTL_CERT_DIR", "DKV_ACTOR_TLS", "DKVCTL_PASWORD"])("connect refuses %s", async (name) => {
  vi.stubEnv(name, "a")
  await expect(connect({ endpoints: "localhost:1" })).rejects.toThrow(`${name} is unknown`)
})

it("a .env that is not loaded stops the start, if it has settings of this process", async ({ onTestFinished }) => {
  const before = process.cwd()
  const folder = mkdtempSync(`${tmpdir()}/dkv-variables-`)
  onTestFinished(() => {
    process.chdir(before)
    rmSync(folder, { recursive: true })
  })
  process.chdir(folder)
  vi.stubEnv("DKV_LOG_LEVEL", "loud")
  const starting = (content: string | Uint8Array) => {
    writeFileSync(".env", content)
    return expect(serve({ actors, dataDirectory })).rejects
  }
  await starting("DKV_JOIN=a:1\nOTHER=1").toThrow(".env has DKV_JOIN, but this process has not loaded it")
  await starting("set DKV_CERTS_DIR=a").toThrow("line 1 does not set DKV_CERTS_DIR")
  await starting(Buffer.from("\ufeffDKV_JOIN=a:1", "utf16le")).toThrow("not text in UTF-8")
  await starting("DKV_ACTORS_PREFIX=shop").toThrow("has not loaded it")
  await expect(connect({ endpoints: "localhost:1" })).rejects.toThrow("has not loaded it")
  await starting(Buffer.from("CITY=Köln", "latin1")).toThrow("loud")
  await starting("OTHER= \nDKV_JOIN=a:1").toThrow("Node does not read DKV_JOIN as it is written")
  vi.stubEnv("\ufeffDKV_BACKUP_INTERVAL", "1h")
  await starting("").toThrow("begins with a byte-order mark")
  vi.stubEnv("\ufeffDKV_BACKUP_INTERVAL", undefined)
  // As Node loads these lines.
  vi.stubEnv("DKV_DATA_DIR", "app")
  await starting("DKV_DATA_DIR=app#1").toThrow("line 1 does not set DKV_DATA_DIR")
  vi.stubEnv("DKV_DATA_DIR", "PORT=8080")
  await starting("DKV_DATA_DIR= \nPORT=8080").toThrow("Node does not read DKV_DATA_DIR as it is written")
  vi.stubEnv("DKV_DATA_DIR", undefined).stubEnv("DKV_JOIN", "")
  await starting("DKV_JOIN=a:1\nDKV_LOG_FORMAT=json\nDKVCTL_USER=a").toThrow("loud")
})

it.each<[object, string]>([
  [{ actors: actors[0] }, "actors is no list"],
  [{ workflows: [undefined] }, "entry 1 of workflows is undefined, and no definition: check its import"],
  [{ expose: ["Counter"] }, `entry 1 of expose is "Counter"`],
  [{ handleSignals: "never" }, `handleSignals is "never": write true or false`]
])(
  "serve refuses the mistake %#",
  (options, message) => expect(serve({ actors, dataDirectory, ...options })).rejects.toThrow(message)
)

it("no store is made where the next build of Next.js would delete it", async () => {
  await expect(serve({ actors, dataDirectory: "/dev/null/.next/standalone/data" })).rejects.toThrow("set DKV_DATA_DIR")
})

it("a replica with a name and no list founds no cluster", async () => {
  vi.stubEnv("DKV_NAME", "app1")
  await expect(serve({ actors, dataDirectory })).rejects.toThrow("has DKV_NAME but no DKV_INITIAL_CLUSTER")
})

it("the token is not written into a folder with the name of a variable", async () => {
  vi.stubEnv("DKV_TOKEN_FILE", "$HOME/token")
  await expect(serve({ actors, dataDirectory })).rejects.toThrow("write the full path")
})

it("a variable without effect gets a warning", async () => {
  vi.stubEnv("DKV_VERSION", "1").stubEnv("DKV_LOG_LEVEL", "loud")
  const warn = vi.fn()
  await expect(serve({ actors, dataDirectory, logger: { ...console, warn } })).rejects.toThrow("loud")
  expect(warn.mock.calls).toEqual([[expect.stringContaining("DKV_VERSION has no effect"), {}]])
})

it("a port beside endpoints is refused, because it has no effect", async () => {
  await expect(serve({ actors, endpoints: "localhost:1", port: 8080 })).rejects.toThrow("port has no effect")
})

it("a data directory in the output of a build is refused, also if it exists", async ({ onTestFinished }) => {
  const folder = mkdtempSync(`${tmpdir()}/dkv-next-`)
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const dataDirectory = `${folder}/.next/standalone/data`
  mkdirSync(dataDirectory, { recursive: true })
  await expect(serve({ actors, dataDirectory })).rejects.toThrow("move any data")
})
