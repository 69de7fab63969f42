/** `checkDeploy` as a process, against a cluster on loopback and its backups. */
// @effect-diagnostics asyncFunction:off processEnv:off
import * as Promises from "@dkv/client/promise"
import { DkvNode } from "@dkv/member/node"
import * as FreePorts from "@dkv/testing/FreePorts"
import { Effect, Layer, Logger, ManagedRuntime } from "effect"
import { spawn } from "node:child_process"
import { once } from "node:events"
import * as Fs from "node:fs"
import { writeFile } from "node:fs/promises"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { afterAll, beforeAll, expect, it, vi } from "vitest"
import { serve } from "../../src/promise.ts"
import { Cart, Refund, release } from "./Releases.ts"

const timeout = 300_000
vi.setConfig({ testTimeout: timeout, hookTimeout: timeout })

const folder = Fs.mkdtempSync(join(tmpdir(), "dkv-check-"))
const log = join(folder, "steps.log")
const file = join(folder, "saved.dkv")
const bucket = join(folder, "bucket")
const temporary = join(folder, "tmp")
const backupKey = "k".repeat(32)
const [address, unused] = (await Effect.runPromise(FreePorts.take(2))).map((port) => `127.0.0.1:${port}`) as [
  string,
  string
]

const member = ManagedRuntime.make(Layer.provide(
  DkvNode.layer({
    name: "dkv-0",
    dataDirectory: join(folder, "data"),
    listenPeerAddress: "127.0.0.1:0",
    listenClientAddress: address,
    backupUrl: `file://${bucket}`,
    backupKey
  }),
  Logger.layer([])
))
let client: Awaited<ReturnType<typeof Promises.connect>>

/** Leaves runs that wait, and no runner. So each later write would be that of a check. */
beforeAll(async () => {
  for (const path of [bucket, temporary]) Fs.mkdirSync(path)
  await member.runPromise(Effect.void)
  client = await Promises.connect({ endpoints: [address] })
  const { Order, program } = release("first", log)
  const app = await serve({ ...program, endpoints: address, handleSignals: false })
  await app.call(Cart, "ann").add()
  for (const id of ["17", "18"]) await app.start(Order, { id })
  await app.start(Refund, { id: "19" })
  await vi.waitFor(async () => {
    expect((await app.workflows.list({ status: "suspended" })).items).toHaveLength(3)
  }, { timeout })
  await app.close()
  await writeFile(file, client.backup())
})

afterAll(async () => {
  await client.close()
  await member.dispose()
  Fs.rmSync(folder, { recursive: true })
})

const start = (name: string, args: ReadonlyArray<string>, variables: Record<string, string> = {}) => {
  const env = { ...process.env, RELEASE: name, STEPS_LOG: log, TMPDIR: temporary, ...variables }
  const child = spawn(process.execPath, [join(import.meta.dirname, "command.ts"), ...args], { cwd: folder, env })
  const output = { out: "", error: "" }
  child.stdout.on("data", (text) => output.out += text)
  child.stderr.on("data", (text) => output.error += text)
  return { child, ended: once(child, "close").then(([code]) => ({ code: code as number | null, ...output })) }
}

const check = (...given: Parameters<typeof start>) => start(...given).ended

/** The line of `Releases.ts` that ends with this comment. */
const lineOf = (comment: string): string => {
  const path = join(import.meta.dirname, "Releases.ts")
  return `${path}:${Fs.readFileSync(path, "utf8").split("\n").findIndex((line) => line.endsWith(`// ${comment}`)) + 1}`
}

const copies = (): ReadonlyArray<string> => Fs.readdirSync(temporary).filter((name) => name.startsWith("dkv-copy-"))

it("code that fits exits with 0, runs no step, and writes nothing, even if its layer does", async () => {
  const stateNow = async () => [
    (await client.page({ prefix: "actors/", limit: 1 })).revision,
    Fs.readFileSync(log, "utf8")
  ]
  const before = await stateNow()
  for (const name of ["guarded", "writing"]) {
    const out = `No problems: this code can continue all runs, states and messages of the cluster at ${address}.\n`
    expect(await check(name, [address])).toEqual({ code: 0, out, error: "" })
  }
  expect(await stateNow()).toEqual(before)
})

it.each(["added", "sleeping", "calling", "throwing", "breaching", "shortened"])(
  "the release %s exits with 1, and lists its runs below their line",
  async (name) => {
    const { code, out } = await check(name, [address])
    // A slow machine logs a warning first.
    const [heading, first, second, , summary] = out.split("\n").filter((line) => !line.startsWith("["))
    expect(heading).toContain(`${lineOf(name)}: its `)
    expect([first, second].sort()).toEqual(["  run Order 17", "  run Order 18"])
    expect(summary).toContain(`2 problems in the cluster at ${address}.`)
    expect(code).toBe(1)
  }
)

it("a workflow of Effect has its line too", async () => {
  const { code, out } = await check("effect", [address])
  expect(out).toContain(`${lineOf("effect")}: its code does not take the recorded step "book"`)
  expect(out).toContain("\n  run Refund 19\n\n1 problem in")
  expect(code).toBe(1)
})

it("a variable names the cluster, unless there is an argument", async () => {
  const { code, out } = await check("no actor", [], { DKV_ACTORS_ENDPOINTS: address })
  expect(out).toContain("no actor, entity or workflow Cart\n  state of Cart ann\n")
  expect(code).toBe(1)
  expect(await check("guarded", [address], { DKV_ACTORS_ENDPOINTS: unused })).toMatchObject({ code: 0 })
})

it("a backup file gives the same answers, stays as it is, and leaves no copy", async () => {
  const before = [Fs.readFileSync(file), Fs.readFileSync(log)]
  const fitting = await check("guarded", [file])
  expect(fitting).toMatchObject({
    code: 0,
    error: "",
    out: expect.stringMatching(/^No problems.*saved\.dkv, as of 2.*\n$/)
  })
  const { code, out } = await check("added", ["saved.dkv"])
  expect(out).toContain(`${lineOf("added")}: its code`)
  expect(code).toBe(1)
  expect([Fs.readFileSync(file), Fs.readFileSync(log)]).toEqual(before)
  expect(copies()).toEqual([])
})

it("a continuous backup is read with its key", async () => {
  const url = `file://${bucket}`
  // The bucket is about a second behind.
  await vi.waitFor(async () => {
    const { code, out } = await check("added", [url], { DKV_BACKUP_KEY: backupKey })
    expect(out).toContain(`2 problems in the backup ${url}, as of 2`)
    expect(code).toBe(1)
  }, { timeout: 60_000 })
  expect(await check("added", [url])).toMatchObject({
    code: 2,
    error: expect.stringMatching(/was not checked: .*key/i)
  })
  expect(copies()).toEqual([])
})

it("a signal removes the copy of the backup, and is no success", async () => {
  const { child, ended } = start("hanging", [file])
  await vi.waitFor(() => expect(Fs.readFileSync(log, "utf8")).toContain("building"), { timeout })
  expect(copies()).toHaveLength(1)
  child.kill("SIGTERM")
  expect(await ended).toMatchObject({ code: 2, error: expect.stringContaining("stopped before its end") })
  expect(copies()).toEqual([])
})

it.each<[string, ReadonlyArray<string>, RegExp]>([
  ["no argument", [], /^dkv: no cluster or backup is named: give one argument/],
  ["an empty argument", [""], /^dkv: the arguments \[""\] are wrong/],
  ["two arguments", ["saved.dkv", "saved.dkv"], /^dkv: the arguments .* are wrong/],
  ["a missing file", ["lost.dkv"], /^dkv: lost\.dkv is no file, and no address with a port/],
  ["a file that is no backup", ["steps.log"], /^dkv: the backup steps\.log was not checked: this file is not a backup/],
  ["a directory", ["data"], /^dkv: data is a directory.*dkvctl backup save/],
  ["a cluster that does not answer", [unused], /^dkv: the cluster at .* was not checked: it cannot be reached/]
])("%s exits with 2", async (_, args, message) => {
  expect(await check("guarded", args)).toEqual({ code: 2, out: "", error: expect.stringMatching(message) })
})

it("a backup that is cut off exits with 2", async () => {
  Fs.writeFileSync(join(folder, "cut.dkv"), Fs.readFileSync(file).subarray(0, -100))
  expect(await check("guarded", ["cut.dkv"])).toMatchObject({ code: 2, error: expect.stringContaining("not complete") })
})

it("a prefix without an application exits with 2, and does not become one", async () => {
  expect(await check("guarded", [address], { DKV_ACTORS_PREFIX: "other/" }))
    .toMatchObject({ code: 2, error: expect.stringContaining("no application under the prefix other/") })
  expect((await client.page({ prefix: "other/" })).kvs).toEqual([])
})

it("a layer that fails exits with 2", async () => {
  expect(await check("broken", [address]))
    .toMatchObject({ code: 2, error: expect.stringMatching(/program cannot be built: .*no database/) })
})

it("a program that serve would refuse exits with 2", async () => {
  expect(await check("exposing", [address])).toMatchObject({ code: 2, error: expect.stringContaining("has no schema") })
})
