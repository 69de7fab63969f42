/** Runs a body that reads the clock and draws random values, beside tools that patch the same globals. */
import assert from "node:assert/strict"
import { cpSync } from "node:fs"
import { join } from "node:path"
import * as Clone from "../site/Clone.ts"
import * as Project from "../site/Project.ts"
import * as Shell from "../site/Shell.ts"
import type { Site } from "../site/Site.ts"
import * as Stage from "./Stage.ts"

const packages = [
  "@opentelemetry/api@1.9.1",
  "@opentelemetry/sdk-trace-node@2.12.2",
  "jest@30.5.2",
  "p-limit@7.3.3",
  "p-queue@10.0.0",
  "vitest@5.1.2",
  Clone.zod
]

/** `probe` fails unless each replay of a strict test has the values of the first pass, and `fetch` pauses its run. */
export const probeOf = (dkv: string): string => `
import assert from "node:assert/strict"
import { randomUUID } from "node:crypto"
import { workflow } from "${dkv}/actors/promise"
import { serveTest } from "${dkv}/actors/testing"

export const probe = async (more = async () => []) => {
  const passes = []
  const Order = workflow("Order", {
    key: ({ id }) => id,
    async run(run, { id }) {
      if (id === "careless") await fetch("data:,")
      const values = [Date.now(), new Date().toISOString(), Math.random(), randomUUID(), crypto.randomUUID(), await more(run)]
      passes.push(JSON.stringify(values))
      await run.sleep("night", "8 hours")
    }
  })
  const app = await serveTest({ workflows: [Order] })
  try {
    for (const id of ["a", "b"]) await app.execute(Order, { id })
    assert.ok(passes.length > 2)
    assert.equal(new Set(passes).size, 2, passes.join("\\n"))
    await assert.rejects(async () => await app.execute(Order, { id: "careless" }), /Nothing was sent/)
    assert.notEqual(Math.random(), Math.random())
  } finally {
    await app.close()
  }
}`

const withFakeTimers = (tool: string, imports: string, file: string): string => `
${imports}
import { probe } from "./${file}"

test("a body works before, with and after fake timers", async () => {
  await probe()
  ${tool}.useFakeTimers({ now: 5000 })
  await probe()
  expect(Date.now()).toBe(5000)
  ${tool}.useRealTimers()
  await probe()
  expect(Date.now()).toBeGreaterThan(1e12)
}, 120_000)`

const files = {
  "probe.js": probeOf("dkv"),
  // Jest copies the exports of node:crypto before dkv loads.
  "global.js": probeOf("dkv").replace(/import . randomUUID.*/, "const randomUUID = () => crypto.randomUUID()"),
  "copy.js": probeOf("copy"),
  "copies.js": `
    import * as copy from "./copy.js"
    import { probe } from "./probe.js"
    await Promise.all([probe(), copy.probe()])`,
  "traced.js": `
    import { trace } from "@opentelemetry/api"
    import { NodeTracerProvider } from "@opentelemetry/sdk-trace-node"
    import { probe } from "./probe.js"
    new NodeTracerProvider().register()
    let passes = 0
    // A tracer draws its ids with Math.random, here only in some passes.
    await probe(async () => (passes++ % 2 && trace.getTracer("shop").startSpan("order").end(), Math.random()))`,
  "libraries.js": `
    import limit from "p-limit"
    import Queue from "p-queue"
    import { z } from "zod"
    import { probe } from "./probe.js"
    const Line = z.object({ id: z.uuid().default(() => crypto.randomUUID()) }).refine(async () => true)
    await probe(async (run) => {
      const [two, queue] = [limit(2), new Queue({ concurrency: 2 })]
      const pack = (item) => run.step("pack", () => item)
      const limited = await Promise.all([1, 2, 3].map((item) => two(pack, item)))
      const queued = await Promise.all([4, 5, 6].map((item) => queue.add(() => pack(item))))
      return [limited, queued, await Line.parseAsync({})]
    })`,
  "vitest.test.js": withFakeTimers("vi", `import { expect, test, vi } from "vitest"`, "probe.js"),
  "jest.test.js": withFakeTimers("jest", `import { jest } from "@jest/globals"`, "global.js")
}

export const tryAll = async (site: Site): Promise<void> => {
  const project = Project.create(site.folder("globals"))
  Project.linkPackages(site.newest, project)
  await Project.install(project, "--ignore-scripts", "--prefer-offline", site.tarball, ...packages)
  cpSync(Project.packageOf(project), join(project.cwd, "node_modules", "copy"), { recursive: true })
  for (const [path, text] of Object.entries(files)) Stage.write(project, path, text)
  for (const file of ["copies.js", "traced.js", "libraries.js"]) {
    assert.doesNotMatch(await Shell.run("node", [file], project), /DkvWarning/)
  }
  await Shell.run("node", ["node_modules/vitest/vitest.mjs", "run", "vitest.test.js"], project)
  await Shell.run("node", ["--experimental-vm-modules", "node_modules/jest/bin/jest.js", "jest.test.js"], project)
}
