/** `serve` and `layerDurable` in real processes. */
// @effect-diagnostics asyncFunction:off processEnv:off
import * as Promises from "@dkv/client/promise"
import * as FreePorts from "@dkv/testing/FreePorts"
import * as Minio from "@dkv/testing/Minio"
import * as Programs from "@dkv/testing/Programs"
import * as Token from "@dkv/testing/Token"
import { webOf } from "@dkv/testing/Web"
import { Effect, Exit, Scope } from "effect"
import { execFileSync, spawn, spawnSync } from "node:child_process"
import { once } from "node:events"
import { mkdtempSync, readFileSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { createInterface } from "node:readline"
import { expect, it, type TestContext } from "vitest"
import { actor, checkStored, connect, serve } from "../../src/promise.ts"

const Counter = actor("Counter", { initial: { total: 0 }, calls: { add: async (self) => ++self.state.total } })

const timeout = 600_000

const setUp = async ({ onTestFinished }: TestContext) => {
  const cwd = mkdtempSync(join(tmpdir(), "dkv-hosting-"))
  onTestFinished(() => rmSync(cwd, { recursive: true }))
  const ports = await Effect.runPromise(FreePorts.take(3))
  const start = (variables: Record<string, string> = {}, file = "server.ts") => {
    const args = [join(import.meta.dirname, file), JSON.stringify({ port: ports[0] })]
    const child = spawn(process.execPath, args, { cwd, env: { ...process.env, ...variables } })
    const ended = once(child, "close").then(([code]) => code as number | null)
    const stop = (signal: NodeJS.Signals) => (child.kill(signal), ended)
    onTestFinished(async () => void await stop("SIGKILL"))
    let log = ""
    child.stderr.on("data", (text) => log += text)
    const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]()
    /** The next line that is no log line. */
    const next = async (): Promise<string> => {
      const { done, value } = await lines.next()
      if (done) throw new Error(`the process has ended with ${await ended}: ${log}`)
      if (/^\w+$/.test(value)) return value
      log += `${value}\n`
      return next()
    }
    const ready = next()
    const ask = async (line: string) => (await ready, child.stdin.write(`${line}\n`), next())
    return { ask, pid: child.pid!, ended, ready, stop, log: () => log, close: () => (child.stdin.end(), ended) }
  }
  return { cwd, ports, start, addresses: ports.map((port) => `localhost:${port}`) as [string, string, string] }
}

it.concurrent(
  "one process keeps its data through a kill, a full store, a signal and logins",
  { timeout },
  async (test) => {
    const { addresses: [endpoints, unused], cwd, ports: [port, otherPort], start } = await setUp(test)
    // The next start cannot wait for the end of this lease.
    const first = start({ DKV_ACTORS_LEASE_TTL: "1h", DKVCTL_ENDPOINT: unused })
    expect(await first.ask("add")).toBe("1")
    const client = await Promises.connect({ endpoints: [endpoints], timeout: 60_000 })
    await client.raiseAlarm({ kind: "NoSpace" })
    await first.stop("SIGKILL")

    const second = start()
    await Promise.race([
      second.ready,
      test.expect.poll(second.log, { timeout }).toContain("when its store takes writes")
    ])
    await client.disarmAlarm({ kind: "NoSpace" })
    await client.close()
    expect(await second.ask("block")).toBe("2")
    expect(second.log()).toMatch(new RegExp(`^dkv: console at http://${endpoints}/ui/#token=\\w+, data in .*data\n`))
    expect(first.log()).toContain("dkv: this start has made a new, empty store")
    expect(second.log()).not.toMatch(/INFO|\blease|new, empty/)
    const actors = [Counter]
    await expect(serve({ actors, port, dataDirectory: join(cwd, "other") })).rejects.toThrow(
      /is taken .* the option port/
    )
    await expect(serve({ actors, port: otherPort, dataDirectory: join(cwd, "data") })).rejects.toThrow(
      /in use by process/
    )

    const caller = await connect({ endpoints })
    expect(await caller.call(Counter, "a").add()).toBe(3)
    await caller.close()
    expect(await checkStored({ actors, endpoints })).toEqual([])
    const Renamed = actor("Tally", { initial: {}, calls: {} })
    expect(await checkStored({ actors: [Renamed], endpoints })).toMatchObject([{ type: "Counter", id: "a" }])

    await Effect.runPromise(
      Effect.scoped(
        Effect.flatMap(
          webOf(endpoints, "1.1", { "dkv-token": Token.read() }),
          ({ ok }) =>
            Effect.promise(async () => {
              expect(await ok("GET /v1/actors")).toEqual({ prefixes: ["actors/"] })
              await ok("POST /v1/users", { name: "root", password: "secret" })
              await ok("PUT /v1/users/root/roles/root")
              await ok("PATCH /v1/access", { enabled: true }, { authorization: `Basic ${btoa("root:secret")}` })
            })
        )
      )
    )
    await expect(connect({ endpoints })).rejects.toThrow(/cannot start on this cluster/)
    expect(await second.ask("addAfterSignal")).toBe("handling")
    expect(await second.ended).toBe(0)

    // If that handler had not committed, it would now run again.
    const third = start()
    expect(await third.ask("add")).toBe("5")
    const remote = start({ DKV_ACTORS_ENDPOINTS: endpoints, DKVCTL_USER: "root:secret" })
    expect(await remote.ask("add")).toBe("6")
    expect([await remote.close(), await third.close()]).toEqual([0, 0])
  }
)

it("variables grow one process to three, and a removed one ends", { timeout }, async (test) => {
  const { addresses, cwd, ports: [port], start } = await setUp(test)
  const alone = start()
  expect(await alone.ask("add")).toBe("1")
  expect(await alone.stop("SIGTERM")).toBe(0)

  const replica = (at: number) =>
    start({
      DKV_INITIAL_CLUSTER: addresses.map((address, at) => `dkv-${at}=${address}`).join(),
      DKV_NAME: `dkv-${at}`,
      // On a busy machine, the default lease ends again and again.
      DKV_ACTORS_LEASE_TTL: "10s",
      ...at > 0 && { DKV_DATA_DIR: `data-${at}` }
    })
  const [first, second, third] = [replica(0), replica(1), replica(2)]
  expect([await first.ask("add"), await second.ask("add"), await third.ask("add")]).toEqual(["2", "3", "4"])
  const client = await Promises.connect({ endpoints: addresses, timeout: 60_000 })
  test.onTestFinished(client.close)
  const roles = async () => (await client.members()).members.map(({ role }) => role)
  await test.expect.poll(roles, { timeout }).toEqual(["voter", "voter", "voter"])

  await second.stop("SIGKILL")
  expect(await first.ask("add")).toBe("5")
  await expect(serve({ actors: [Counter], port, dataDirectory: join(cwd, "data-1") }))
    .rejects.toThrow(/former DKV_NAME and DKV_INITIAL_CLUSTER/)

  await client.leaveMember("dkv-1")
  await client.leaveMember("dkv-2")
  expect(await third.ended).toBe(3)
  expect(await first.ask("add")).toBe("6")
})

it.concurrent("process 1 ends at SIGTERM while it waits for its cluster", { timeout }, async (test) => {
  const asFirst = ["--map-root-user", "--pid", "--kill-child", process.execPath]
  test.skip(spawnSync("unshare", [...asFirst, "--version"]).status !== 0, "needs unshare, and namespaces for users")
  const { addresses: [a, b], cwd } = await setUp(test)
  const child = spawn("unshare", [...asFirst, join(import.meta.dirname, "server.ts"), `{"handleSignals":false}`], {
    cwd,
    env: { ...process.env, DKV_NAME: "a", DKV_INITIAL_CLUSTER: `a=${a},b=${b}` }
  })
  test.onTestFinished(() => void child.kill("SIGKILL"))
  for await (const line of createInterface({ input: child.stderr })) if (line.includes("waits for its cluster")) break
  process.kill(Number(readFileSync(`/proc/${child.pid}/task/${child.pid}/children`, "utf8")), "SIGTERM")
  expect(await once(child, "exit")).toEqual([143, null])
})

it.concurrent("an Effect program ends by itself", { timeout }, async (test) => {
  const { addresses, start } = await setUp(test)
  const program = start({ DKV_LISTEN_PEER_ADDRESS: addresses[0] }, "effect.ts")
  expect([await program.ready, await program.ended]).toEqual(["1", 0])
})

it.concurrent("a founder that others have joined is refused on another address", { timeout }, async (test) => {
  const { addresses, cwd, ports, start } = await setUp(test)
  const founder = start()
  await founder.ready
  const other = start({
    DKV_NAME: "b",
    DKV_DATA_DIR: "b",
    DKV_JOIN: addresses[0],
    DKV_LISTEN_PEER_ADDRESS: addresses[1]
  })
  await other.ready
  await Promise.all([founder.stop("SIGKILL"), other.stop("SIGKILL")])
  await expect(serve({ actors: [Counter], port: ports[2], dataDirectory: join(cwd, "data") }))
    .rejects.toThrow(`has the address ${addresses[0]} in its cluster`)
})

it.concurrent("a program that hangs is reported, and a member that hangs is killed", { timeout }, async (test) => {
  const { addresses: [endpoints], start } = await setUp(test)
  const program = start()
  expect(await program.ask("add")).toBe("1")
  await using client = await Promises.connect({ endpoints: [endpoints], timeout: 60_000 })
  const missingMillis = async () => (await client.status()).runnerMissingMillis

  process.kill(program.pid, "SIGSTOP")
  await test.expect.poll(missingMillis, { timeout }).toBeGreaterThan(10_000)
  process.kill(program.pid, "SIGCONT")
  await test.expect.poll(missingMillis, { timeout }).toBeLessThan(10_000)
  expect(await program.ask("add")).toBe("2")

  const member = execFileSync("pgrep", ["-P", String(program.pid)], { encoding: "utf8" })
  process.kill(Number(member), "SIGSTOP")
  await program.stop("SIGTERM")
  // The stop has ended, and the directory is free.
  expect(await start().ask("add")).toBe("3")
})

it.concurrent(
  "a process whose disk is lost waits, says why, and restores itself from S3",
  { timeout },
  async (test) => {
    Programs.need(test, "minio")
    const { addresses: [endpoints], cwd, start } = await setUp(test)
    const scope = Scope.makeUnsafe()
    test.onTestFinished(() => Effect.runPromise(Scope.close(scope, Exit.void)))
    const variables = {
      ...await Effect.runPromise(Scope.provide(Minio.start, scope)),
      DKV_BACKUP_URL: `s3://${Minio.bucket}/shop`,
      DKV_BACKUP_KEY: "test-key-0123456789-0123456789-A"
    }
    const first = start(variables)
    for (const total of ["1", "2"]) expect(await first.ask("add")).toBe(total)
    const writtenAt = Date.now()
    const client = await Promises.connect({ endpoints: [endpoints], timeout: 60_000 })
    const currentAt = async () => Date.now() - ((await client.status()).continuousBackup?.lagMillis ?? Infinity)
    await test.expect.poll(currentAt, { timeout }).toBeGreaterThan(writtenAt)
    await client.close()
    await first.stop("SIGKILL")
    rmSync(join(cwd, "data"), { recursive: true, maxRetries: 5 })

    const keyless = start({ ...variables, DKV_BACKUP_KEY: "" })
    await expect(keyless.ready).rejects.toThrow("is encrypted: give its key in DKV_BACKUP_KEY")
    const second = start(variables)
    expect(await second.ask("add")).toBe("3")
    expect(second.log()).toMatch(/waits for a restore.*was restored from s3:/s)
    expect(first.log() + keyless.log() + second.log()).not.toMatch(/test-(user|password|key)/)
    expect(await second.close()).toBe(0)
  }
)
