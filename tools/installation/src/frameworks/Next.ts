/** Uses the chat of `docs/guides/applications/nextjs.md` in Chromium: under `next dev`, `next start`, and as a standalone server. */
import * as Chromium from "@dkv/testing/Chromium"
import { need } from "@dkv/testing/Programs"
import { Effect } from "effect"
import * as Token from "@dkv/testing/Token"
import assert from "node:assert/strict"
import { once } from "node:events"
import { cpSync, existsSync, renameSync, rmSync } from "node:fs"
import { createServer } from "node:http"
import type { AddressInfo } from "node:net"
import { join } from "node:path"
import { json } from "node:stream/consumers"
import * as Check from "../Check.ts"
import { tutorialMillisMax } from "../Limits.ts"
import * as Clone from "../site/Clone.ts"
import { until } from "../site/Members.ts"
import * as Shell from "../site/Shell.ts"
import type { Site } from "../site/Site.ts"
import * as Stage from "./Stage.ts"
import * as Globals from "./Globals.ts"

type Page = Awaited<ReturnType<Effect.Success<typeof Chromium.launch>["newPage"]>>
type Span = { readonly name: string; readonly traceId: string }
type Export = { readonly resourceSpans: Array<{ readonly scopeSpans: Array<{ readonly spans: Array<Span> }> }> }

const packages = [
  "@types/node@24.19.2",
  "@types/react@19.3.4",
  "@vercel/otel@2.3.0",
  "next@16.5.3",
  "react@19.3.1",
  "react-dom@19.3.1",
  "typescript@7.1.2",
  Clone.zod
]

const layout = "export default ({ children }: { children: React.ReactNode }) => <html><body>{children}</body></html>"

const probeRoute = `${Globals.probeOf("dkv").replace("export const", "const")}
export const POST = () => probe().then(() => "ok", String).then((text) => new Response(text))`

const tryGlobals = async ({ url }: Stage.Stage): Promise<void> =>
  assert.equal(await (await fetch(`${url}/probe`, { method: "POST" })).text(), "ok")

export const tryAll = async (site: Site): Promise<void> => {
  need(Check.skippable, "chromium")
  await tryIn(await Stage.make(site, "nextjs", packages), site.folder("standalone").cwd)
}

export const tryIn = async (project: Stage.Stage, elsewhere: string): Promise<void> => {
  const spans: Array<Span> = []
  const collector = createServer((request, response) =>
    void json(request).then((body) => {
      spans.push(...(body as Export).resourceSpans.flatMap((one) => one.scopeSpans).flatMap((one) => one.spans))
      response.end("{}")
    }, () => response.destroy())
  )
  await once(collector.listen(0, "127.0.0.1"), "listening")
  const url = `http://127.0.0.1:${(collector.address() as AddressInfo).port}`
  const stage = {
    ...project,
    ...Shell.withVariables(project, {
      NEXT_TELEMETRY_DISABLED: "1",
      HOSTNAME: "localhost",
      OTEL_BSP_SCHEDULE_DELAY: "200",
      OTEL_EXPORTER_OTLP_PROTOCOL: "http/json",
      OTEL_EXPORTER_OTLP_ENDPOINT: url,
      // `next dev` asks the registry for newer versions.
      npm_config_registry: url
    })
  }
  // Next.js writes its own.
  rmSync(join(stage.cwd, "tsconfig.json"), { force: true })
  Stage.write(stage, "app/layout.tsx", layout)
  Stage.write(stage, "app/probe/route.js", probeRoute)

  // It would ask other hosts for advisories.
  Stage.edit(stage, "next.config.mjs", "{", "{ experimental: { agentUpgrade: false },")
  await Effect.runPromise(Effect.scoped(Effect.flatMap(Chromium.launch, (browser) =>
    Effect.promise(async () => {
      const page = await browser.newPage()
      page.setDefaultTimeout(tutorialMillisMax / 2)
      await develop(stage, page)
      await build(stage)
      await failToStart(stage)
      spans.length = 0
      await start(stage, page, spans)
      await standAlone(stage, page, elsewhere)
    })))).finally(() => collector.close())
}

const develop = (stage: Stage.Stage, page: Page): Promise<void> =>
  Stage.withServer(stage, "next dev --hostname localhost", async ({ log }) => {
    await untilUp(stage)
    await page.goto(stage.url)
    await Promise.all([page.waitForResponse(/api\/changes/), enter(page, "Your name", "ann")])
    assert.equal((await page.request.get(`${stage.url}/api/state/Chat/bob`)).status(), 403)
    await enter(page, "Your message", "one")
    await page.getByText("You said one").waitFor()
    const { length } = log().split("GET / ")
    Stage.edit(stage, "lib/chat.ts", "You said", "You wrote")
    // The open page asks for its new version.
    await until(async () => log().split("GET / ").length > length)
    await enter(page, "Your message", "two")
    await page.getByText("You wrote two").waitFor()
    assert.equal(log().match(/console at|in use by/g)?.length, 1)
    await page.goto("about:blank")
    await tryGlobals(stage)
  })

const build = async (stage: Stage.Stage): Promise<void> => {
  Stage.edit(stage, "next.config.mjs", "{", `{ output: "standalone",`)
  const unused = join(stage.cwd, "unused")
  await Shell.run("next", ["build"], Shell.withVariables(stage, { DKV_DATA_DIR: unused }))
  assert.ok(!existsSync(unused), "the build opens no store")
  assert.ok(!existsSync(join(stage.cwd, ".next/standalone/data")), "the build copies no data")
}

const failToStart = (stage: Stage.Stage): Promise<void> =>
  assert.rejects(
    Shell.run("next", ["start", "--hostname", "localhost"], Shell.withVariables(stage, { DKV_LOG_LEVEL: "loud" })),
    /exit code 1\b[^]*"loud"/
  )

const start = (stage: Stage.Stage, page: Page, spans: ReadonlyArray<Span>): Promise<void> =>
  Stage.withServer(stage, "next start --hostname localhost", async ({ log, stop }) => {
    await open(stage, page)
    await until(async () => (await fetch(`${stage.url}/ready`)).ok)
    await enter(page, "Your message", "three")
    await until(async () => {
      const step = spans.find(({ name }) => name === "ask")
      return spans.some(({ name, traceId }) => name.startsWith("POST /api") && traceId === step?.traceId)
    })
    await tryGlobals(stage)
    await enter(page, "Your message", "four")
    await until(async () => log().includes("asking about four"))
    // Without an open stream, Next.js wants to exit at once.
    await page.goto("about:blank")
    await stop()
  })

/** The server runs in another folder, so that it cannot find the packages of the project. */
const standAlone = async (stage: Stage.Stage, page: Page, cwd: string): Promise<void> => {
  renameSync(join(stage.cwd, ".next/standalone"), cwd)
  cpSync(join(stage.cwd, ".next/static"), join(cwd, ".next/static"), { recursive: true })
  const env = { ...stage.env, DKV_DATA_DIR: join(stage.cwd, "data") }
  await Stage.withServer({ cwd, env }, "node server.js", async ({ log, stop }) => {
    await open(stage, page)
    await page.getByText("You wrote four").waitFor()
    assert.doesNotMatch(log(), /asking about/, "the step has ended before the stop")
    assert.equal((await fetch(`${stage.memberUrl}/ui/`)).status, 200)
    assert.equal((await Token.fetch(`${stage.memberUrl}/v1/actors`)).status, 200)
    // With 0, Next.js has not ended its connections in the time that dkv gives it, as on a busy machine.
    assert.ok([143, 0].includes(await stop() as number), "the server stops in order although a stream is open")
  })
}

const untilUp = ({ url }: Stage.Stage): Promise<void> =>
  until(async () => (await fetch(`${url}/api/state/Chat/ann`)).status === 401)

const open = async (stage: Stage.Stage, page: Page): Promise<void> => {
  await untilUp(stage)
  await Promise.all([page.waitForResponse(/api\/changes/), page.goto(stage.url)])
}

const enter = async (page: Page, field: string, text: string): Promise<void> => {
  await page.getByPlaceholder(field).fill(text)
  await page.keyboard.press("Enter")
}
