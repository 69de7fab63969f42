/** From the address that an application prints to the line of each bug, in Chromium. The tests follow each other. */
import type { Application } from "@dkv/hosting/promise"
import { serveTest } from "@dkv/hosting/testing"
import * as Chromium from "@dkv/testing/Chromium"
import * as FreePorts from "@dkv/testing/FreePorts"
import { need } from "@dkv/testing/Programs"
import * as Token from "@dkv/testing/Token"
import { Effect, Exit, Scope } from "effect"
import { execFileSync } from "node:child_process"
import { mkdtempSync, readFileSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import type { Browser, Page } from "playwright-core"
import { afterAll, assert, beforeAll, expect, it } from "vitest"
import { seriousFindings } from "./Accessibility.ts"
import * as Billing from "./Billing.ts"
import * as Views from "./Views.ts"
import { control, Pallet, Patrol, Permit, Sale, Shelf } from "./Warehouse.ts"

const scope = Scope.makeUnsafe()
const folder = mkdtempSync(`${tmpdir()}/dkv-console-`)
let app: Application
let browser: Browser
let home: string
let ports: ReadonlyArray<number>

beforeAll(async () => {
  if (Chromium.path === undefined) return
  // The command bundles the console again if a source has changed.
  execFileSync(process.execPath, [`${import.meta.dirname}/../../node/bin/dkv.mjs`, "--version"])
  ports = await Effect.runPromise(Scope.provide(FreePorts.take(2), scope))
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
  await see(page, "Deploy a fix for this error")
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

const open = async (page: Page, address: string): Promise<void> => {
  await page.goto(home)
  await page.getByRole("link", { name: "Keys" }).waitFor()
  await page.goto(`${home.split("#")[0]}#/${address}`)
}

const pressAll = async (page: Page, ...names: ReadonlyArray<string>): Promise<void> => {
  for (const name of names) await press(page, name)
}

const poll = <A>(read: () => Promise<A>) => expect.poll(read, { timeout: 45_000 })
const reaches = (name: string, id: string, status: string) =>
  poll(() => app.workflows.show(name, id)).toMatchObject({ status })

test("an event and an interrupt reach each run of a list once, while the runs change their status", async (page) => {
  const ids = Array.from({ length: 110 }, (_, at) => `guard-${at}`)
  for (const id of ids) await app.start(Patrol, { id })
  await open(page, "workflows?name=Patrol")
  await see(page, "110 runs in this list")
  await press(page, "Send event")
  await page.getByLabel("Name of the event").fill("Ping")
  await page.getByLabel("It repeats").selectOption("yes")
  await page.route("**/signal-all", (route) => page.waitForTimeout(1000).then(() => route.continue()))
  await press(page, "Send an event to 110 runs")
  await see(page, "Done for 110 runs.")
  for (const id of ids) expect((await app.workflows.show(Patrol, id)).unread?.count, id).toBe(1)
  await pressAll(page, "Close", "Interrupt", "Interrupt 110 runs")
  await poll(() => app.workflows.count({ name: "Patrol" })).toEqual([{ name: "Patrol", status: "failed", count: 110 }])
})

test("Kill of a parent and its selected children undoes only the child that is not selected", async (page) => {
  await app.start(Pallet, { id: "tea" })
  for (const at of [1, 2, 3]) await reaches("Box", `tea-${at}`, "suspended")
  await open(page, "workflows")
  for (const run of ["Pallet tea", "Box tea-1", "Box tea-2"]) await page.getByLabel(`Select ${run}`).check()
  await pressAll(page, "Kill", "Kill 3 runs")
  await see(page, "Done for 3 runs.")
  for (const at of [1, 2, 3]) await reaches("Box", `tea-${at}`, "failed")
  expect(control.seen.filter((text) => text.startsWith("undo"))).toEqual(["undo tea-3"])
  await open(page, "workflows?name=Box&id=tea-3")
  const wait = await page.getByRole("listitem").filter({ hasText: "a month" }).innerText()
  expect(wait).toMatch(/\b[1-9][\d.]* m?s\b/)
})

test("Resume continues a run that has failed from a bug, and ends a backoff. Find ignores spaces", async (page) => {
  for (const id of ["bug", "outage"]) await app.start(Sale, { id })
  await Promise.all([reaches("Sale", "bug", "failed"), reaches("Sale", "outage", "suspended")])
  control.isFixed = true
  for (const id of ["bug", "outage"]) {
    await open(page, "workflows")
    await page.getByLabel("Key of a run").fill(` ${id} `)
    await page.keyboard.press("Enter")
    await page.getByRole("heading", { name: `Sale · ${id}` }).waitFor()
    await pressAll(page, "Resume", "Resume")
    await reaches("Sale", id, "completed")
  }
  expect(control.seen.filter((text) => text === "pay bug")).toHaveLength(1)
})

test("a blocked run offers to skip the step that its error names, and shows that an interrupt waits", async (page) => {
  await app.start(Sale, { id: "changed" })
  await reaches("Sale", "changed", "suspended")
  control.hasLabel = false
  await app.workflows.repair(Sale, "changed", { action: "resume" })
  await reaches("Sale", "changed", "blocked")
  await open(page, "workflows?name=Sale&id=changed")
  await press(page, "Skip step")
  assert.strictEqual(await page.getByRole("dialog").getByLabel("Step", { exact: true }).inputValue(), "label")
  await pressAll(page, "Cancel", "Interrupt", "Interrupt")
  await see(page, "The interrupt waits for code that can replay the run")
  await app.workflows.repair(Sale, "changed", { action: "signal", event: "Note" })
  await press(page, "Send event")
  await page.getByRole("dialog").getByLabel("Event", { exact: true }).selectOption("")
  await page.getByLabel("Name of the event").fill("Note")
  await press(page, "Send event")
  await see(page, `If the event repeats, choose "Another one"`)
})

test("the page of an actor begins with its paused inbox, and names its timers in the order of their times", async (page) => {
  await app.call(Shelf, "top").plan()
  await app.send(Shelf, "top").jam()
  await open(page, "actors?view=states&type=Shelf&id=top")
  const banner = page.getByRole("alert").filter({ hasText: /the scanner is jammed.*retry the message/i })
  await banner.waitFor()
  const timers = page.locator("section", { has: page.getByRole("heading", { name: "Timers" }) })
  expect(await timers.innerText()).toMatch(/once\s+No.*daily\s+every 1 d/s)
  expect(await timers.innerText()).toMatch(/yearly\s+0 0 1 1 \*/)
  await checkLook(page, "paused-inbox")
  await page.getByTitle("Cancel the timer daily").click()
  await see(page, "This ends the whole schedule, every 1 d")
  await press(page, "Cancel")
  await banner.getByRole("button", { name: "Discard" }).click()
  await press(page, "Discard")
  await banner.waitFor({ state: "detached" })
})

test("a form takes a date and a text that may be null, and shows an error without its tag", async (page) => {
  await open(page, "actors?view=states&type=Shelf&id=low")
  await press(page, "Call")
  await page.getByLabel("note").fill("for Ann")
  await page.getByLabel("until").fill("2026-03-01T14:30Z")
  await press(page, "Call")
  const error = await page.getByRole("dialog").getByRole("alert").innerText()
  expect(error).toMatch(/sold out.*for Ann 2026-03-01T14:30:00.000Z/)
  assert.notInclude(error, "_tag")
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

test("a hold marks the runs of its workflow, until the button releases it", async (page) => {
  await open(page, "workflows?name=Bill")
  await pressAll(page, "Hold", "Hold")
  await see(page, "The runs of Bill are held.")
  await page.getByRole("row", { name: /Bill · sound.*Held/ }).waitFor()
  await checkLook(page, "held")
  await open(page, "workflows")
  await pressAll(page, "Hold all", "Hold all")
  await poll(() => app.workflows.holds()).toHaveLength(2)
  await app.workflows.releaseAll()
  await page.getByText("All runs and timers are held.").waitFor({ state: "detached" })
  await pressAll(page, "Release", "Release")
  await poll(() => app.workflows.holds()).toEqual([])
})

test("a run shows only the sizes of its large values, and a download has them", async (page) => {
  await app.execute(Billing.Export, { id: "march" })
  await page.goto(home)
  await follow(page, "Export · march")
  await see(page, "This page leaves out the values above 1 MiB")
  await checkLook(page, "large-values")
  await press(page, "Download")
  const [download] = await Promise.all([page.waitForEvent("download"), press(page, "Download")])
  expect(JSON.parse(readFileSync(await download.path(), "utf8")).result).toHaveLength(2_000_000)
})

test("a schedule is paused, triggered and backfilled, and leads to its last run", async (page) => {
  await open(page, "workflows")
  await follow(page, "Schedules")
  await page.getByRole("row", { name: /year-end · Closing.*0 0 1 1 \* Europe\/Zurich.*None.*\d{4}-\d\d-\d\d/ })
    .waitFor()
  await pressAll(page, "Pause", "Pause")
  await see(page, /^Paused$/)
  await pressAll(page, "Trigger", "Trigger")
  await poll(() => app.schedules.show("year-end")).toMatchObject({ last: { cause: "trigger", status: "suspended" } })
  await press(page, "Backfill")
  await page.getByLabel("From").fill("last week")
  await press(page, "Backfill")
  await see(page, /"last week" is no date/)
  await page.getByLabel("From").fill("2020-06-01 01:30")
  await page.getByLabel("Until").fill("2023-06-01")
  await checkLook(page, "backfill")
  await press(page, "Backfill")
  await see(page, "Added 3 times, and skipped 0.")
  await press(page, "Close")
  await see(page, "3 times of backfills and triggers to come")
  await checkLook(page, "schedules")
  await pressAll(page, "Drop waiting", "Drop waiting", "Resume", "Resume")
  await poll(() => app.schedules.show("year-end")).toMatchObject({ waiting: 0, nextMillis: expect.any(Number) })
  await page.getByRole("row", { name: /year-end/ }).getByRole("link").click()
  await see(page, /year-end\/.*\/trigger/)
})

const startPermits = async (team: string, count: number): Promise<ReadonlyArray<string>> => {
  const ids = Array.from({ length: count }, (_, at) => `${team}-${at}`)
  await Promise.all(ids.map((id) => app.start(Permit, { id, team })))
  await poll(() => app.workflows.count({ labels: { team } })).toMatchObject([{ status: "suspended", count }])
  return ids
}

/** The member carries out the next request to this route, and the page gets no answer. */
const loseAnswer = (page: Page, url: string): Promise<unknown> =>
  page.route(url, (route) => route.fetch().then(() => route.abort()), { times: 1 })

test("an event for the runs with a label is checked, and its form outlasts a restart", async (page) => {
  const ids = await startPermits("desks", 3)
  await open(page, "workflows?label=team%3Ddesks")
  await press(page, "Send event")
  await see(page, "3 of 3 runs wait for this event.")
  await page.getByLabel("by", { exact: true }).waitFor()
  await press(page, "Send an event to 3 runs")
  await see(page, "The workflow Permit refuses the event")
  await page.getByLabel("by", { exact: true }).fill("Ann")
  await checkLook(page, "event-refused")
  // A member gives this answer until a runner has published its schemas.
  await page.route(/actors\/schemas/, (route) => route.fulfill({ json: { actors: [], workflows: [] } }))
  await press(page, "Send an event to 3 runs")
  await see(page, "No runner can check the event for Permit")
  await app.close()
  app = await Billing.open(`${folder}/data`, ports)
  await page.waitForResponse(/actors\/schemas/)
  assert.strictEqual(await page.getByLabel("by", { exact: true }).inputValue(), "Ann")
  await page.unrouteAll({ behavior: "wait" })
  await press(page, "Send an event to 3 runs")
  await see(page, "Done for 3 runs.")
  for (const id of ids) await poll(() => app.workflows.show(Permit, id)).toMatchObject({ result: { by: "Ann" } })
})

test("an event reaches each run once, after a lost answer and after Cancel", async (page) => {
  const ids = await startPermits("clocks", 105)
  await open(page, "workflows?label=team%3Dclocks")
  await press(page, "Send event")
  await see(page, "105 of 105 runs wait for this event.")
  const choice = page.getByRole("dialog").getByLabel("Event", { exact: true })
  await choice.selectOption("")
  await page.getByLabel("Name of the event").fill("tick")
  await see(page, "0 of 105 runs wait for this event.")
  await choice.selectOption("Tick")
  await loseAnswer(page, "**/signal-all")
  await press(page, "Send an event to 105 runs")
  await see(page, "where it takes effect only once")
  await page.route("**/signal-all", (route) => press(page, "Cancel").then(() => route.continue()), { times: 1 })
  await press(page, "Continue")
  await see(page, "100 runs so far. Continue reaches the others.")
  await press(page, "Continue")
  await see(page, "Done for 105 runs.")
  for (const id of ids) {
    await poll(() => app.workflows.show(Permit, id)).toMatchObject({ waits: [{ name: "a month" }] })
    assert.isUndefined((await app.workflows.show(Permit, id)).unread, id)
  }
})

test("a single event that is not exposed ends the wait of its run", async (page) => {
  const [id] = await startPermits("gates", 1)
  await open(page, `workflows?name=Permit&id=${id}`)
  await press(page, "Send event")
  await see(page, "The run waits for this event.")
  await press(page, "Send event")
  await reaches("Permit", id!, "completed")
})

test("a call takes effect once if its answer is lost", async (page) => {
  await open(page, "actors?view=states&type=Shelf&id=mugs")
  await press(page, "Call")
  await page.getByRole("dialog").getByLabel("Call", { exact: true }).selectOption("add")
  await page.getByLabel("count").fill("5")
  await loseAnswer(page, "**/actors/call/**")
  await press(page, "Call")
  await see(page, "where it takes effect only once")
  await press(page, "Call")
  await see(page, "has answered")
  assert.strictEqual(await app.state(Shelf, "mugs"), 5)
})

test("the page of a held run explains the hold, and its timeline shows a kill in plain words", async (page) => {
  await app.workflows.hold(Permit)
  await app.start(Permit, { id: "late", team: "night" })
  await open(page, "workflows?name=Permit&id=late")
  await see(page, "A new run gets its labels only then")
  await press(page, "Kill")
  await see(page, "acts on it only when you release the hold")
  assert.notInclude(await page.getByRole("dialog").innerText(), "at once")
  await press(page, "Kill")
  await page.locator(".timeline").getByText("Kill", { exact: true }).waitFor()
  await checkLook(page, "held-run")
  await pressAll(page, "Release", "Release")
  await reaches("Permit", "late", "failed")
})

test("Find opens an actor that has only a paused inbox, and a lock by the name of its folder", async (page) => {
  await app.send(Shelf, "bare").jam()
  await open(page, "actors?find=bare")
  await page.getByRole("heading", { name: "Shelf · bare" }).waitFor()
  const post = (path: string, body: object) =>
    Token.fetch(new URL(path, home), { method: "POST", body: JSON.stringify(body) }).then((answer) => answer.json())
  const { id: lease } = await post("/v1/leases", { ttl: "10m" }) as { readonly id: number }
  await post("/v1/locks/deploy", { lease })
  await open(page, "coordination?name=deploy/")
  await page.getByRole("heading", { name: "deploy", exact: true }).waitFor()
})

test("Cancel ends the download of a backup, which shows its progress", async (page) => {
  await open(page, "cluster")
  await page.route("**/v1/backup", () => {})
  await pressAll(page, "Download a backup", "Download a backup")
  await see(page, /Received .* so far/)
  await checkLook(page, "backup")
  await Promise.all([page.waitForEvent("requestfailed", (one) => one.url().endsWith("/backup")), press(page, "Cancel")])
  await page.unrouteAll()
  await Promise.all([page.waitForEvent("download"), pressAll(page, "Download a backup", "Download a backup")])
})

test("the page Users says who the port admits, and a logout forgets the token of the system user", async (page) => {
  await open(page, "users")
  await see(page, "admits only the system user who runs it, and clients")
  await checkLook(page, "users")
  await press(page, "Log out")
  await page.getByRole("heading", { name: "Open the console" }).waitFor()
  assert.notInclude(await page.evaluate<string>("JSON.stringify(localStorage)"), Token.read())
})

test("a timer ends although it has ticked behind its dialog, and is no failed message", async (page) => {
  await app.call(Shelf, "lamp").blink()
  await open(page, "actors?view=timers")
  const row = page.getByRole("row", { name: /Shelf · lamp/ })
  await row.getByTitle("Cancel the timer blink").click()
  assert.notInclude(await page.locator("main").innerText(), "dkv/")
  const timers = async (list = "timers"): Promise<unknown> =>
    (await Token.fetch(new URL(`/v1/actors/${list}?type=Shelf&id=lamp`, home))).json()
  const before = await timers()
  await poll(timers).not.toEqual(before)
  await press(page, "Cancel message")
  await page.getByRole("dialog").waitFor({ state: "detached" })
  for (const list of ["timers", "inbox", "failed"]) await poll(() => timers(list)).toEqual({ items: [] })
})

test("a call at a paused inbox is refused in its dialog", async (page) => {
  await app.send(Shelf, "stuck").jam()
  await open(page, "actors?view=states&type=Shelf&id=stuck")
  await see(page, "The inbox is paused")
  await press(page, "Call")
  await page.getByRole("dialog").getByLabel("Call", { exact: true }).selectOption("add")
  await page.getByLabel("count").fill("5")
  await press(page, "Call")
  await page.getByRole("dialog").getByRole("alert").filter({ hasText: /paused.*See the blocked messages/ }).waitFor()
  await checkLook(page, "call-refused")
  await pressAll(page, "Cancel", "Discard", "Discard")
  await app.send(Shelf, "stuck").add({ count: 1 })
  await poll(() => app.state(Shelf, "stuck")).toBe(1)
})
