/** Runs the servers of `docs/guides/applications/servers.md` on one data directory, and edits them while they run. */
import { client } from "@dkv/hosting/browser"
import type { actor } from "@dkv/hosting/promise"
import assert from "node:assert/strict"
import { until } from "../site/Members.ts"
import * as Shell from "../site/Shell.ts"
import type { Site } from "../site/Site.ts"
import * as Stage from "./Stage.ts"

const packages = [
  "@hono/node-server@2.2.0",
  "express@5.3.0",
  "fastify@5.12.10",
  "hono@5.0.6",
  "tsx@4.23.18",
  "vite@8.4.6"
]

export const tryAll = async (site: Site): Promise<void> => await tryIn(await Stage.make(site, "servers", packages))

export const tryIn = async (stage: Stage.Stage): Promise<void> => {
  let edits = 0
  const tryEdit = async (): Promise<void> => {
    const before = await tryRoutes(stage)
    const word = `Edit${++edits}`
    Stage.edit(stage, "counter.js", /Visit|Edit\d+/, word)
    await until(async () => (await add(stage)).startsWith(word))
    assert.ok(await tryRoutes(stage) > before + 1, "the state is kept")
  }
  for (const command of ["tsx watch hono.js", "node --watch express.js", "vite"]) {
    await Stage.withServer(stage, command, tryEdit)
  }
  const withoutDeny = `const vite = await (await import("vite")).createServer({ configFile: false })
    await vite.ssrLoadModule("/counter.js").catch((error) => console.log(error.message))
    process.exit(0)`
  const elsewhere = Shell.withVariables(stage, { DKV_DATA_DIR: "not-denied" })
  assert.match(await Shell.run("node", ["--input-type=module", "-e", withoutDeny], elsewhere), /Vite would hand out/)
  const besideVite = `await import("./counter.js").catch((error) => console.log(error.message))
    process.exit(0)`
  assert.match(await Shell.run("node", ["--input-type=module", "-e", besideVite], elsewhere), /Vite would hand out/)
  await Stage.withServer(stage, "node counter.js", async (first) => {
    await until(async () => first.log().includes("console at"))
    const remote = { DKV_ACTORS_ENDPOINTS: new URL(stage.memberUrl).host, DKV_ACTORS_PREFIX: "remote/" }
    await Stage.withServer(Shell.withVariables(stage, remote), "vite", async () => {
      await tryEdit()
      // A runner that was left with the old code would have some of these actors.
      for (let id = 0; id < 20; id++) assert.equal(await add(stage, String(id)), `Edit${edits} 1`)
    })
    await Stage.withServer(stage, "node fastify.js", async (second) => {
      await until(async () => second.log().includes("is in use by process"))
      assert.equal(await first.stop(), 0)
      await tryRoutes(stage)
      assert.equal(await second.stop(), 0)
    })
  })
}

const add = async ({ url }: Stage.Stage, id: string = "visits"): Promise<string> => {
  const request = { method: "POST", headers: { "content-type": "application/json" }, body: "{}" }
  const response = await fetch(`${url}/api/call/Counter/${id}/add`, request)
  const text = await response.text()
  assert.equal(response.status, 200, text)
  return JSON.parse(text) as string
}

/** Calls and follows the counter with the client for browsers. Returns its count. */
const tryRoutes = async (stage: Stage.Stage): Promise<number> => {
  const api = client<{ Counter: Counter }>(`${stage.url}/api`)
  const answer = await api.call("Counter", "visits").add()
  await add(stage, "with-body")
  for await (const count of api.changes("Counter", "visits")) {
    assert.equal(answer.split(" ")[1], String(count))
    return count
  }
  throw new Error("the stream has ended without a state")
}

type Counter = ReturnType<typeof actor<number, { add: () => string }>>
