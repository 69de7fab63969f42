/** A purge leaves the data in no key, and an erasure then leaves it in no file. */
// @effect-diagnostics asyncFunction:off
import * as Promises from "@dkv/client/promise"
import * as FreePorts from "@dkv/testing/FreePorts"
import { Effect } from "effect"
import { randomBytes } from "node:crypto"
import { globSync, mkdtempSync, readFileSync, rmSync, statSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { expect, it } from "vitest"
import { event, Failure, serve, workflow } from "../../src/promise.ts"

const Answer = event<string>("Answer")

const Mail = workflow("Mail", {
  key: ({ kind }: { kind: string; secret: string }) => kind,
  labels: ({ secret }) => ({ secret }),
  async run(run, { kind, secret }) {
    await run.step("first", () => secret)
    await run.step("second", () => secret)
    if (kind === "waiting") await run.wait(Answer)
    if (kind === "failing") throw new Failure(secret)
    return secret
  }
})

/** Without labels, its steps stay in the shared journal. */
const Note = workflow("Note", {
  key: ({ kind }: { kind: string; secret: string }) => kind,
  run: async (run, { secret }) => await run.step("first", () => secret) + await run.step("second", () => secret)
})

it("no key and no file has the data of purged runs after an erasure", { timeout: 300_000 }, async (test) => {
  const dataDirectory = mkdtempSync(join(tmpdir(), "dkv-erasure-"))
  test.onTestFinished(() => rmSync(dataDirectory, { recursive: true }))
  const [port] = await Effect.runPromise(FreePorts.take(1))
  const secret = randomBytes(24).toString("hex")
  const files = () =>
    globSync(`${dataDirectory}/**`).filter((path) =>
      statSync(path, { throwIfNoEntry: false })?.isFile() && readFileSync(path).includes(secret.slice(8, 32))
    )
  const app = await serve({ workflows: [Mail, Note], dataDirectory, port })
  const client = await Promises.connect({ endpoints: [`localhost:${port}`], timeout: 120_000 })
  try {
    await app.start(Mail, { kind: "waiting", secret })
    await app.emit(Mail, "waiting", Answer, secret)
    await app.start(Note, { kind: "started", secret })
    const kinds = ["short", "waiting", "failing"]
    await Promise.allSettled([
      ...kinds.map((kind) => app.execute(Mail, { kind, secret })),
      ...["short", "started"].map((kind) => app.execute(Note, { kind, secret })),
      app.execute(Note, { kind: "other", secret: "stays" })
    ])
    for (const kind of kinds) await app.workflows.repair(Mail, kind, { action: "purge" })
    for (const kind of ["short", "started"]) await app.workflows.repair(Note, kind, { action: "purge" })
    const { kvs, revision } = await client.page({ prefix: "", limit: 10_000 })
    const texts = kvs.map(({ key, value }) => Buffer.concat([key, value]).toString())
    expect(texts.filter((text) => text.includes(secret))).toEqual([])
    expect(files()).not.toEqual([])
    await client.erase(revision)
    expect(await app.execute(Note, { kind: "other", secret: "stays" })).toBe("staysstays")
  } finally {
    await client.close()
    await app.close()
  }
  expect(files()).toEqual([])
})
