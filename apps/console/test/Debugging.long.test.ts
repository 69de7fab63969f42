/** From the address that an application prints to the line of each bug, in Chromium. The tests follow each other. */
import type { Application } from "@dkv/hosting/promise"
import { serveTest } from "@dkv/hosting/testing"
import * as Chromium from "@dkv/testing/Chromium"
import * as FreePorts from "@dkv/testing/FreePorts"
import { need } from "@dkv/testing/Programs"
import * as Token from "@dkv/testing/Token"
import { Effect, Exit, Scope } from "effect"
import { execFileSync } from "node:child_process"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import type { Browser, Page } from "playwright-core"
import { afterAll, assert, beforeAll, expect, it } from "vitest"
import { seriousFindings } from "./Accessibility.ts"
import * as Billing from "./Billing.ts"
import * as Views from "./Views.ts"

const scope = Scope.makeUnsafe()
const folder = mkdtempSync(`${tmpdir()}/dkv-console-`)
let app: Application
let browser: Browser
let home: string

beforeAll(async () => {
  if (Chromium.path === undefined) return
  // The command bundles the console again if a source has changed.
  execFileSync(process.execPath, [`${import.meta.dirname}/../../node/bin/dkv.mjs`, "--version"])
  const ports = await Effect.runPromise(Scope.provide(FreePorts.take(2), scope))
  app = await Billing.open(`${folder}/data`, ports)
  browser = await Effect.runPromise(Scope.provide(Chromium.launch, scope))
  home = `http://localhost:${ports[0]}/ui/#token=${Token.read()}`
}, 240_000)

afterAll(async () => {
  await Effect.runPromise(Scope.close(scope, Exit.void))
  await app?.close()
  rmSync(folder, { recursive: true })
})

const test = (name: string, body: (page: Page) => Promise<unknown>) =>
  it(name, async (context) => {
    need(context, "chromium")
    await using page = await browser.newPage()
    const faults: Array<string> = []
    page.setDefaultTimeout(45_000)
    page.on("pageerror", ({ message }) => faults.push(message))
    await body(page)
    assert.deepStrictEqual(faults, [])
  }, 240_000)

const see = (page: Page, text: string | RegExp) => page.getByText(text).filter({ visible: true }).first().waitFor()
const follow = (page: Page, name: string) => page.getByRole("link", { name }).first().click()
const press = (page: Page, name: string) => page.getByRole("button", { name, exact: true }).last().click()

/** With the variable `SCREENSHOTS`, it also writes pictures into that folder. */
const checkLook = async (page: Page, name: string): Promise<void> => {
  for (const { colorScheme, name: screen, viewport } of Views.screens.toReversed()) {
    await page.setViewportSize(viewport)
    await page.emulateMedia({ colorScheme })
    const { SCREENSHOTS } = process.env
    if (SCREENSHOTS !== undefined) {
      await page.screenshot({ path: `${SCREENSHOTS}/${name}-${screen}.png`, fullPage: true })
    }
    assert.deepStrictEqual(await seriousFindings(page), [], `${name} ${screen}`)
    assert.isAtMost(await page.evaluate<number>("document.documentElement.scrollWidth"), viewport.width, name)
  }
}

test("the bare address asks for the token, and the printed link serves each later tab", async (page) => {
  const bare = home.split("#")[0]!
  await page.goto(bare)
  await see(page, "admits only the system user who runs it")
  await page.goto(home)
  await page.getByRole("link", { name: "Keys" }).waitFor()
  await page.getByRole("dialog").waitFor({ state: "detached" })
  assert.notInclude(page.url(), Token.read())
  await page.evaluate("sessionStorage.clear()")
  await page.goto("about:blank")
  await page.goto(`${bare}#/cluster`)
  await see(page, "1 of 1 voter")
})

test("an application without runs opens on its actors, which have times and stacks", async (page) => {
  await Billing.startActors(app)
  await page.goto(home)
  await follow(page, "1 failed message")
  await page.getByText(/^at addUpTheInvoice \(Billing.ts:\d+:\d+\)$/).click()
  await see(page, /TypeError: Cannot read.*at addUpTheInvoice/s)
  await checkLook(page, "failed-message")
  await follow(page, "States")
  await page.getByRole("row", { name: /Ledger · acme.*\d{4}-\d\d-\d\d \d\d:/ }).waitFor()
  await checkLook(page, "states")
  await follow(page, "Ledger · acme")
  await page.locator(".facts time").waitFor()
  assert.notInclude(await page.locator("main").innerText(), "revision")
})

test("one with runs opens on those, and a tile leads to the stack of a failing step", async (page) => {
  await Billing.startRuns(app)
  await page.goto(home)
  await Promise.all([see(page, "Bill · sound"), see(page, "1 failing run")])
  await checkLook(page, "runs")
  await follow(page, "1 failing run")
  await see(page, "1 run in this list")
  assert.strictEqual(await page.getByText("Bill · sound").count(), 0)
  await follow(page, "Bill · declined")
  const banner = page.getByRole("status").filter({ hasText: "is still tried" })
  expect(await banner.innerText()).toMatch(
    /charge has failed \d+ times.*says <b>no<\/b>\n +at chargeTheCard.*Caused by/s
  )
  await checkLook(page, "failing-run")
  await follow(page, "Actors")
  await page.getByRole("columnheader", { name: "Failing" }).waitFor()
  await checkLook(page, "overview")
})

test("a run that has met a bug shows its stack, and is saved to a file that a test replays", async (page) => {
  await page.goto(home)
  await follow(page, "Bill · empty/1")
  await page.getByRole("alert").filter({ hasText: "at addUpTheInvoice" }).waitFor()
  await checkLook(page, "dead-run")
  await press(page, "Save")
  await see(page, "The file has the data of your users")
  await checkLook(page, "save")
  const [download] = await Promise.all([page.waitForEvent("download"), press(page, "Save")])
  assert.strictEqual(download.suggestedFilename(), "Bill-empty_1.json")
  await using local = await serveTest({ workflows: [Billing.Bill] })
  expect(await local.replay(await download.path())).toMatchObject({
    status: "paused",
    error: { stack: expect.stringContaining("at addUpTheInvoice") }
  })
})

test("the earlier rounds of a run have their steps and stacks, and no button to restart", async (page) => {
  await page.goto(home)
  await follow(page, "Chat · ann")
  await see(page, "Milk? Yes.")
  const first = page.locator("section", { has: page.getByRole("heading", { name: "Round 1" }) })
  expect(await first.innerText()).toMatch(/1 failed attempt.*at addUpTheInvoice.*Tea\? Yes\./s)
  assert.strictEqual(await first.getByRole("button").count(), 0)
  await checkLook(page, "rounds")
})

test("an action on the failing runs leaves the others alone", async (page) => {
  await page.goto(home)
  await page.getByRole("navigation", { name: "Status" }).getByRole("link", { name: "Failing" }).click()
  await see(page, "1 run in this list")
  for (const name of ["Kill", "Kill 1 run"]) await press(page, name)
  await see(page, "Done for 1 run.")
  await expect.poll(() => app.workflows.show("Bill", "declined"), { timeout: 45_000 }).toMatchObject({
    status: "failed"
  })
  assert.strictEqual((await app.workflows.show("Bill", "sound")).status, "suspended")
})

test("authorization is turned on and off behind the token", async (page) => {
  await Token.fetch(new URL("/v1/users", home), { method: "POST", body: `{"name":"root","password":"secret"}` })
  await Token.fetch(new URL("/v1/users/root/roles/root", home), { method: "PUT" })
  await page.goto(home)
  await follow(page, "Users")
  await page.getByTitle("Turn authorization on").click()
  await page.getByLabel("Password of root").fill("secret")
  await press(page, "Turn on")
  await page.getByTitle("Turn authorization off").click()
  await press(page, "Turn off")
  await page.getByTitle("Turn authorization on").waitFor()
  assert.strictEqual(await page.getByRole("dialog").count(), 0)
})
