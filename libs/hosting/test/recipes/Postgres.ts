/** A PostgreSQL server on loopback, for one test. */
// @effect-diagnostics asyncFunction:off processEnv:off
import * as FreePorts from "@dkv/testing/FreePorts"
import { need } from "@dkv/testing/Programs"
import { Effect } from "effect"
import { execFile, spawn } from "node:child_process"
import { once } from "node:events"
import { chownSync, mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { promisify } from "node:util"
import type { TestContext } from "vitest"

export interface Postgres {
  /** The variables that lead a client to it. */
  readonly variables: Readonly<Record<string, string>>
  /** Returns the rows as lines, with `|` between the columns. */
  readonly sql: (text: string) => Promise<string>
}

const run = promisify(execFile)

/** PostgreSQL refuses to run as root. */
const user = process.getuid?.() === 0 ? { uid: 65_534, gid: 65_534 } : undefined

export const start = async (test: TestContext): Promise<Postgres> => {
  need(test, "initdb", "postgres", "psql")
  const cwd = mkdtempSync(join(tmpdir(), "dkv-postgres-"))
  test.onTestFinished(() => rmSync(cwd, { recursive: true }))
  if (user !== undefined) chownSync(cwd, user.uid, user.gid)
  const [port] = await Effect.runPromise(FreePorts.take(1))
  const variables = { PGHOST: "127.0.0.1", PGPORT: String(port), PGUSER: "test", PGDATABASE: "postgres" }
  const options = { cwd, env: { PATH: process.env.PATH, ...variables }, ...user }
  await run("initdb", ["--no-sync", "--auth=trust", "--username=test", "--locale=C", "--encoding=UTF8", "db"], options)
  const server = spawn("postgres", ["-D", "db", "-F", "-h", "127.0.0.1", "-k", "", "-c", "wal_level=logical"], {
    ...options,
    stdio: "ignore"
  })
  const ended = once(server, "close")
  test.onTestFinished(async () => void await (server.kill("SIGQUIT"), ended))
  const sql = async (text: string) => (await run("psql", ["-XAtq", "-c", text], options)).stdout.trim()
  await test.expect.poll(() => sql("select 1"), { timeout: 60_000 }).toBe("1")
  return { variables, sql }
}
