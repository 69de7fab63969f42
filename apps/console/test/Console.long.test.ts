/** The console in Chromium, on three real members. The tests share the cluster, so those that harm it come last. */
import { need } from "@dkv/testing/Programs"
import * as Chromium from "@dkv/testing/Chromium"
import { run } from "@dkv/testing/Web"
import { Effect, Exit, Option, Scope } from "effect"
import { fileURLToPath } from "node:url"
import type { Page } from "playwright-core"
import { afterAll, assert, beforeAll, describe, expect, it } from "vitest"
import { seriousFindings } from "./Accessibility.ts"
import * as Stage from "./Stage.ts"
import * as Views from "./Views.ts"

const scope = Scope.makeUnsafe()
let stage: Stage.Stage

beforeAll(async () => {
  if (Chromium.path !== undefined) stage = await Effect.runPromise(Scope.provide(Stage.start, scope))
}, 240_000)
afterAll(() => Effect.runPromise(Scope.close(scope, Exit.void)))

/** Each test has a tab of its own, which must end without a fault. */
const test = (
  name: string,
  body: (tab: Stage.Tab) => Promise<unknown>,
  options?: () => Parameters<Stage.Stage["open"]>[0]
) =>
  it(name, async (context) => {
    need(context, "chromium")
    const tab = await stage.open(options?.())
    try {
      await body(tab)
      assert.deepStrictEqual(tab.faults, [])
    } finally {
      await tab.page.close()
    }
  }, 240_000)

const see = (page: Page, text: string | RegExp) => page.getByText(text).filter({ visible: true }).first().waitFor()
const press = (page: Page, name: string) => page.getByRole("button", { name, exact: true }).last().click()
const confirm = async (page: Page) => {
  await page.locator("dialog button[type=submit]").click()
  await page.getByRole("dialog").waitFor({ state: "detached" })
}
const put = (key: string, value: string) => stage.rest("POST /v1/txn", { then: [{ put: { key, value } }] })
const stored = async (key: string) => (await stage.rest("POST /v1/get-many", { keys: [{ key }] })).kvs[0]
const eventually = <A>(read: () => Promise<A>) => expect.poll(read, { timeout: 45_000 })
const loggedOut = () => ({ isLoggedIn: false })

describe("the login", () => {
  test("leads to the address that was opened, keeps no password, and ends at a logout", async ({ go, logIn, page }) => {
    const challenge = page.waitForResponse((response) => response.status() === 401)
    await go("keys?key=config/checkout")
    // With Basic, the browser would ask for the password itself, and keep it.
    assert.notMatch((await (await challenge).headerValue("www-authenticate"))!, /Basic/)
    await logIn("root", "wrong")
    await page.getByRole("dialog").getByRole("alert").waitFor()
    assert.deepStrictEqual(await seriousFindings(page), [])
    await logIn()
    await see(page, "sandbox")
    const kept = await page.evaluate<string>(
      `JSON.stringify([sessionStorage, localStorage, document.cookie, location.href])`
    )
    assert.notInclude(kept, "secret")
    await press(page, "Log out")
    await see(page, "Log in to dkv")
    assert.notInclude(await page.content(), "sandbox")
    const authorization = `Bearer ${JSON.parse(kept)[0]["dkv.token"]}`
    assert.strictEqual(await stage.web.status("GET /v1/me", undefined, { authorization }), 401)
  }, loggedOut)

  test("leads to the cluster from the bare address of a server", async ({ go, logIn, page }) => {
    await go("")
    await logIn()
    await see(page, "3 of 3 voters up")
  }, loggedOut)

  test("costs no unsaved edit when it ends", async ({ go, logIn, page }) => {
    await put("draft", "old")
    await go("keys?key=draft")
    await logIn()
    await press(page, "Edit")
    await page.getByLabel("Value", { exact: true }).fill("new")
    const token = await page.evaluate(`sessionStorage.getItem("dkv.token")`)
    await stage.web.ok("POST /v1/logout", undefined, { authorization: `Bearer ${token}` })
    await see(page, "Your login has ended")
    await logIn()
    await press(page, "Save")
    await eventually(() => stored("draft")).toMatchObject({ value: "new" })
  }, loggedOut)

  test(
    "of another user finds no edit of the earlier one, after a logout and after the end of a token",
    async ({ go, logIn, page }) => {
      const endToken = async () => {
        const token = await page.evaluate(`sessionStorage.getItem("dkv.token")`)
        await stage.web.ok("POST /v1/logout", undefined, { authorization: `Bearer ${token}` })
      }
      for (const end of [() => press(page, "Log out"), endToken]) {
        await go("keys?key=config/banner")
        await logIn()
        await press(page, "Edit")
        await page.getByLabel("Value", { exact: true }).fill("only for root")
        await end()
        await logIn("reader")
        await page.getByRole("banner").getByText("reader").waitFor()
        await go("keys?key=config/banner")
        await page.getByRole("link", { name: "History" }).waitFor()
        assert.strictEqual(await page.locator("textarea").count(), 0)
        await press(page, "Log out")
        await see(page, "Log in to dkv")
      }
    },
    loggedOut
  )

  test("gives a user only what its roles allow", async ({ go, logIn, page }) => {
    await go("keys")
    await logIn("reader")
    await page.getByRole("link", { name: "config/" }).click()
    await page.getByRole("link", { name: "banner" }).click()
    await page.getByRole("link", { name: "History" }).waitFor()
    assert.strictEqual(await page.getByText(/^(?:Edit|Delete|New key)$/).count(), 0)
    for (const address of ["keys?key=services/web/web-1", "actors?prefix=shop/&view=states"]) {
      await go(address)
      await page.getByRole("alert").filter({ hasText: /may not read/ }).waitFor()
    }
    await go("coordination")
    await Promise.all([see(page, "There are no locks to show"), see(page, "You see only the locks")])
    await go("cluster")
    await see(page, "3 of 3 voters up")
    assert.strictEqual(await page.getByRole("button", { name: "Remove" }).count(), 0)
  }, loggedOut)
})

describe("a user", () => {
  const add = async (name: string, permission: object) => {
    await stage.rest("POST /v1/users", { name, password: `${name}-secret` })
    await stage.rest("POST /v1/roles", { name })
    await stage.rest(`POST /v1/roles/${name}/grant`, permission)
    await stage.rest(`PUT /v1/users/${name}/roles/${name}`)
  }

  test("with a range gets links to its keys", async ({ go, logIn, page }) => {
    await add("ranger", { kind: "readwrite", from: "config/b", to: "config/d" })
    await go("keys")
    await logIn("ranger")
    await page.getByRole("link", { name: "config/banner" }).click()
    await press(page, "Edit")
  }, loggedOut)

  test("who may only write creates a key", async ({ go, logIn, page }) => {
    await add("writer", { kind: "write", prefix: "drop/" })
    await go("keys?prefix=drop/&view=new")
    await logIn("writer")
    await page.getByRole("dialog").waitFor({ state: "detached" })
    await page.getByLabel("Key", { exact: true }).fill("drop/a")
    await press(page, "Save or overwrite")
    await see(page, "The key is saved")
    assert.strictEqual((await stored("drop/a")).version, 1)
    await page.getByLabel("Value", { exact: true }).fill("not saved")
    await see(page, "its value is overwritten")
  }, loggedOut)

  it("cannot get a name that no URL can have", async (context) => {
    need(context, "chromium")
    await expect(stage.rest("POST /v1/users", { name: "..", password: "" })).rejects.toThrow("choose another")
  })
})

test("a backup is downloaded under the login of the tab", async ({ go, page }) => {
  await go("cluster")
  const download = page.waitForEvent("download")
  await press(page, "Download a backup")
  await confirm(page)
  const path = await (await download).path()
  await run(
    process.execPath,
    fileURLToPath(new URL("../../ctl/src/main.ts", import.meta.url)),
    "backup",
    "verify",
    path
  )
})

describe("keys", () => {
  test("that are new keep their name and their value while another view is open", async ({ go, page }) => {
    await go("keys?prefix=fresh/&view=new")
    await press(page, "Save")
    await see(page, "only the name of its folder")
    await page.getByLabel("Key", { exact: true }).fill("fresh/one")
    await page.getByLabel("Value", { exact: true }).fill("typed")
    await page.getByRole("link", { name: "Cluster" }).click()
    await see(page, "voters up")
    await page.goBack()
    await press(page, "Save")
    await eventually(() => stored("fresh/one")).toMatchObject({ value: "typed" })
  })

  test("with a time to live show when they expire, and no lease", async ({ go, page }) => {
    await stage.rest("PUT /v1/kv/brief", { value: "", ttl: "15m" })
    await go("keys?key=brief")
    await see(page, /^in 1\d min/)
    await go(`coordination?view=leases&lease=${(await stored("brief")).lease}`)
    await see(page, "This is no lease")
    assert.strictEqual(await page.getByRole("button", { name: "Revoke" }).count(), 0)
  })

  test("keep their history across a delete, a restore and a reload", async ({ go, page }) => {
    for (const value of ["one", "two", "three"]) await put("phoenix", value)
    await stage.rest("DELETE /v1/kv/phoenix")
    await go("keys?key=phoenix&view=history")
    await page.getByTitle("Restore version 1").click()
    await confirm(page)
    await see(page, "Present")
    await page.reload()
    await Promise.all([see(page, "Present"), see(page, "+ three"), see(page, "deleted at revision")])
  })

  test("show a save in the history and in the next edit, also if the member answers late", async ({ go, page }) => {
    await put("slow", "before")
    await go("keys?key=slow&view=history")
    await press(page, "Edit")
    await page.getByLabel("Value", { exact: true }).fill("after")
    await page.route("**/txn", (route) => void setTimeout(() => void route.continue().catch(() => {}), 300))
    for (const button of ["Save", "Edit"]) await press(page, button)
    assert.strictEqual(await page.getByLabel("Value", { exact: true }).inputValue(), "after")
    await press(page, "Cancel")
    await see(page, "+ after")
  })

  test("are created and edited by keyboard alone", async ({ go, page }) => {
    const reach = async (text: string) => {
      await page.locator("a, button").getByText(text).first().waitFor()
      for (
        let tabs = 0;
        !(await page.evaluate<boolean>(
          `document.activeElement.matches("a, button") && document.activeElement.textContent.startsWith("${text}")`
        ));
        tabs++
      ) {
        assert.isBelow(tabs, 60, text)
        await page.keyboard.press("Tab")
      }
      await page.keyboard.press("Enter")
    }
    await go("keys")
    await reach("config/")
    await see(page, "log-level")
    await reach("New key")
    await page.locator("input[name=key]:focus").waitFor()
    await page.keyboard.type("color")
    await page.keyboard.press("Tab")
    await page.keyboard.type("blue")
    await reach("Save")
    await reach("Edit")
    await page.locator("textarea:focus").waitFor()
    await page.keyboard.press("ControlOrMeta+a")
    await page.keyboard.type("green")
    await reach("Save")
    await eventually(() => stored("config/color")).toMatchObject({ value: "green", version: 2 })
  })

  test("with JSON on one line can be indented for an edit", async ({ go, page }) => {
    await put("compact", `{"id":12345678901234567890}`)
    await go("keys?key=compact")
    for (const button of ["Edit", "Indent", "Save"]) await press(page, button)
    await eventually(() => stored("compact")).toMatchObject({ value: `{\n  "id": 12345678901234567890\n}` })
  })

  test("show the changes of another client", async ({ go, page }) => {
    await put("live/a", "first")
    await go("keys?key=live/a")
    await see(page, "first")
    await Promise.all([put("live/a", "second"), put("live/other", "")])
    await Promise.all([see(page, "second"), see(page, "other")])
    await stage.rest("DELETE /v1/kv/live/a")
    await see(page, "The key is deleted")
  })

  test("show a conflict, also if the page has seen the other change, and keep their lease", async ({ go, page }) => {
    await stage.rest("PUT /v1/kv/contested/a", { value: "base", lease: 3 })
    await go("keys?key=contested/a")
    await press(page, "Edit")
    await page.getByLabel("Value", { exact: true }).fill("mine")
    await stage.rest("PUT /v1/kv/contested/a", { value: "theirs", lease: 3 })
    await see(page, "v2")
    await page.waitForResponse(/txn/)
    await press(page, "Save")
    await see(page, "Conflict: nothing was saved")
    assert.deepStrictEqual(await page.locator("del, ins").allTextContents(), ["- theirs\n", "+ mine\n"])
    assert.strictEqual((await stored("contested/a")).value, "theirs")
    await press(page, "Overwrite")
    await eventually(() => stored("contested/a")).toMatchObject({ value: "mine", lease: 3 })
  })

  test("have a history with differences, and come back after a delete", async ({ go, page }) => {
    for (let version = 1; version <= 12; version++) await put("a/../b", `same\nline ${version}`)
    await go("keys?key=a/../b")
    await press(page, "Delete")
    await confirm(page)
    await see(page, "The key is deleted")
    await page.getByRole("link", { name: "History" }).click()
    await see(page, "+ line 12")
    await page.getByRole("link", { name: "Next page" }).click()
    await see(page, "- line 1\n")
    await page.getByTitle("Restore version 1", { exact: true }).click()
    await confirm(page)
    assert.strictEqual((await stored("a/../b")).value, "same\nline 1")
  })

  test("that were last written before a compaction come back after a delete, also with a version that the page has missed", async ({ go, page }) => {
    await stage.rest("PUT /v1/kv/ancient", { value: "precious", lease: 3 })
    await put("later", "")
    await stage.rest("POST /v1/compact", {})
    await go("keys?key=ancient&view=history")
    await see(page, "+ precious")
    await page.getByRole("link", { name: "Value" }).click()
    await page.route("**/txn", async (route) => {
      await stage.rest("PUT /v1/kv/ancient", { value: "missed", lease: 3 })
      await stage.rest("DELETE /v1/kv/ancient")
      await put("later", "")
      await route.continue()
    }, { times: 1 })
    await see(page, "The key is deleted")
    await page.getByRole("link", { name: "History" }).click()
    await see(page, "+ missed")
    await page.getByTitle("Restore version 1").click()
    await see(page, "never expires")
    await confirm(page)
    assert.strictEqual((await stored("ancient")).value, "precious")
  })

  test("are not lost by a second Enter, by a delete of an unseen value, or by a look at another key", async ({ go, page }) => {
    await Promise.all([put("safe/a", "precious"), put("safe/b", "other")])
    await go("keys?prefix=safe/&view=new")
    await page.getByLabel("Key", { exact: true }).fill("safe/a")
    for (let times = 0; times < 2; times++) {
      await Promise.all([page.waitForResponse(/txn/), page.getByLabel("Key", { exact: true }).press("Enter")])
      await Promise.all([
        see(page, "The key exists already"),
        page.locator("[type=submit][aria-disabled=false]").waitFor()
      ])
    }
    assert.strictEqual((await stored("safe/a")).value, "precious")

    await go("keys?key=safe/a")
    await press(page, "Delete")
    await put("safe/a", "unseen")
    await see(page, "unseen")
    await press(page, "Delete")
    await see(page, "The key was changed meanwhile")
    await press(page, "Cancel")

    await press(page, "Edit")
    await page.getByLabel("Value", { exact: true }).fill("draft")
    await go("keys?key=safe/b")
    await see(page, "other")
    await page.goBack()
    await press(page, "Save")
    await eventually(() => stored("safe/a")).toMatchObject({ value: "draft" })
  })

  test("of the largest size are shown in part", async ({ go, page }) => {
    const valueBase64 = Buffer.alloc(1.5 * 2 ** 20, "\u00ff\u0000a", "latin1").toString("base64")
    await stage.rest("PUT /v1/kv/large", { valueBase64 })
    await go("keys?key=large")
    await Promise.all(["1.5 MiB", "This is only the start", "Too large to edit"].map((text) => see(page, text)))
    await page.getByRole("link", { name: "History" }).click()
    await see(page, "too large to compare")
  })

  test("keep their bytes through an address and an edit", async ({ go, page }) => {
    const keyBase64 = btoa("bytes/\xff%+#")
    await stage.rest("POST /v1/txn", { then: [{ put: { keyBase64, valueBase64: btoa("\x00\xfe") } }] })
    await go("keys?prefix=bytes/")
    await page.getByRole("link", { name: "\\xff%+#" }).click()
    await page.reload()
    await see(page, "00 fe")
    await press(page, "Edit")
    await page.getByLabel("Value in hex").fill("00 fe 80")
    await press(page, "Save")
    await see(page, "000000 00 fe 80")
    const { kvs } = await stage.rest("GET /v1/kv?prefix=bytes/")
    expect(kvs).toMatchObject([{ keyBase64, valueBase64: btoa("\x00\xfe\x80") }])
    await go("keys?prefix=odd%FF%0A/&view=new")
    await page.locator("input[name=key]:focus").waitFor()
    await page.keyboard.type("k\n")
    await eventually(() => stage.rest("GET /v1/kv?prefix=odd")).toMatchObject({
      kvs: [{ keyBase64: btoa("odd\xff\n/k") }]
    })
  })

  test("and values with markup stay text, and the browser would refuse markup too", async ({ faults, go, page }) => {
    const [key, value] = ["<img src=x onerror=alert(1)>", "<script>alert(2)</script>"]
    await put(key, value)
    for (const view of ["", "&view=history"]) {
      await go(`keys?key=${encodeURIComponent(key)}${view}`)
      await Promise.all([see(page, key), see(page, value)])
      assert.strictEqual(await page.locator("body script, body img").count(), 0)
    }
    assert.deepStrictEqual(faults.splice(0), [])
    await expect(page.evaluate(`document.body.innerHTML = "<b>"`)).rejects.toThrow(/TrustedHTML/)
    await eventually(async () => faults.splice(0).join()).toMatch(/TrustedHTML/)
  })
})

test("no view has a serious fault of accessibility, or is wider than its screen", async ({ go, page }) => {
  for (const { address, name, text } of Views.all) {
    await go(address)
    await see(page, text)
    for (const { colorScheme, name: screen, viewport } of [Views.screens[0], Views.screens[3]]) {
      await page.setViewportSize(viewport)
      await page.emulateMedia({ colorScheme })
      assert.deepStrictEqual(await seriousFindings(page), [], `${name} ${screen}`)
      await eventually(() => page.evaluate(`document.documentElement.scrollWidth`)).toBe(viewport.width)
    }
  }
})

test("the page cannot be framed", async ({ faults, page }) => {
  const origin = `http://${stage.home.clientAddress}`
  await page.goto(`${origin}/version`)
  await page.evaluate(`document.body.append(Object.assign(document.createElement("iframe"), { src: "/ui" }))`)
  await eventually(async () => faults.splice(0).join()).toMatch(/frame-ancestors/)
})

test("a revoked lease gives its lock to the next in the queue", async ({ go, page }) => {
  await go("coordination?name=scheduler")
  await page.getByRole("row", { name: /Holder.*web-1/ }).getByRole("link").click()
  await press(page, "Revoke")
  await confirm(page)
  await page.goBack()
  await page.getByRole("row", { name: /Holder.*web-2/ }).waitFor()
})

test("the search for a lease explains an id that is no decimal number of 64 bits", async ({ go, page }) => {
  for (const id of ["694d7a3b1c2e0f05", "..", String(2n ** 63n)]) {
    await go(`coordination?view=leases&lease=${id}`)
    await page.getByRole("heading", { name: `Lease ${id}` }).waitFor()
    await see(page, "This is no id of a lease")
  }
  await go(`coordination?view=leases&lease=${-(2n ** 63n)}`)
  await see(page, "There is no such lease")
})

test("a Secret of Kubernetes is hidden in each view until it is asked for", async ({ go, page }) => {
  for (const view of ["form=text", "view=history"]) {
    await go(`keys?key=/registry/secrets/shop/bank&${view}`)
    await see(page, "password: (hidden)")
    assert.notInclude(await page.content(), "sesame")
    await press(page, "Show the secret")
    await see(page, "open sesame")
  }
  await go("keys?key=/registry/configmaps/shop/web")
  await see(page, "aescbc")
})

describe("the application", () => {
  const follow = async (page: Page, ...names: ReadonlyArray<string>) => {
    for (const name of names) await page.getByRole("link", { name }).first().click()
  }
  const find = async (page: Page, key: string) => {
    await page.getByLabel("Key of a run").fill(key)
    await page.keyboard.press("Enter")
  }
  const heading = (page: Page, name: string) => page.getByRole("heading", { name }).waitFor()
  const field = (page: Page, label: string) => page.getByRole("dialog").getByLabel(label, { exact: true })
  const refused = (page: Page, label: string) =>
    field(page, label).and(page.locator("[aria-invalid=true]:focus")).waitFor()

  test("has its failed and blocked messages on the first page, from where they are repaired", async ({ go, page }) => {
    await go("cluster")
    await follow(page, "2 failed messages", "Stock · tea")
    await see(page, `"count": 12`)
    await press(page, "Retry")
    await confirm(page)
    await see(page, `"count": 99`)
    await follow(page, "Messages", "Failed")
    await press(page, "Retry all")
    await see(page, "applies to 1 message")
    await press(page, "Retry all")
    await see(page, "1 message is in the inbox again")
    await go("cluster")
    await follow(page, "1 blocked actor")
    await press(page, "Cancel message")
    await confirm(page)
    await see(page, "No actor is blocked")
  })

  test("finds a run by its key, leads to its child and back, and restarts it from a step", async ({ go, page }) => {
    await go("actors?prefix=shop/")
    await find(page, "customer-1")
    await Promise.all([see(page, "Reminder · customer-1"), see(page, "Date(2026-03-01T14:30:00Z)")])
    await find(page, "order-17")
    await Promise.all([see(page, "2 failed attempts"), see(page, "the bank does not answer")])
    await follow(page, "Parcel · parcel-17", "Order · order-17")
    await press(page, "Restart from ship")
    await confirm(page)
    await eventually(async () => stage.shipped).toEqual([17, 17])
    await see(page, "2, first step at")
    await find(page, "order")
    await see(page, "No run has the key")
  })

  test("acts on the selected runs or on a whole list, with their count and the outcome", async ({ go, page }) => {
    await go("cluster")
    await follow(page, "2 paused runs")
    await page.getByLabel("Select Order order-19").check()
    for (const name of ["Resume", "Resume 1 run", "Close"]) await press(page, name)
    await page.getByLabel("Select Order order-20").check()
    await press(page, "Resume")
    await page.getByRole("button", { name: "Resume 1 run" }).waitFor()
    await stage.rest("POST /v1/actors/workflow/kill", { prefix: "shop/", name: "Order", id: "order-20" })
    await eventually(() => stage.rest("GET /v1/actors/totals?prefix=shop/")).toMatchObject({ runs: { failed: 2 } })
    await page.getByText("1 selected").waitFor({ state: "detached" })
    await press(page, "Resume 1 run")
    await see(page, /Refused for 1 run.*order-20.*has finished already/)

    await go("actors?prefix=shop/&view=workflows&name=Reminder")
    await see(page, "120 runs in this list")
    for (const name of ["Interrupt", "Interrupt 120 runs"]) await press(page, name)
    await see(page, "Done for 120 runs.")
    await eventually(() => stage.rest("GET /v1/actors/totals?prefix=shop/")).toMatchObject({ runs: { failed: 122 } })
  })

  test("has forms for a call, a start and an event, which show a refusal at its field", async ({ go, page }) => {
    await go("actors?prefix=shop/&view=states&type=Stock&id=a/b")
    await press(page, "Call")
    const add = (count: string) => field(page, "count").fill(count).then(() => press(page, "Call"))
    await add("1.5")
    await refused(page, "count")
    assert.deepStrictEqual(await seriousFindings(page), [])
    await add("-1")
    await see(page, "SoldOut")
    await add("7")
    await Promise.all([see(page, "has answered"), see(page, `"count": 7`)])

    await go("actors?prefix=shop/")
    await press(page, "Start")
    await field(page, "item").selectOption("coffee")
    await press(page, "Edit as JSON")
    await field(page, "Payload").fill((await field(page, "Payload").inputValue()).replace("{", `{"number": 30,`))
    await confirm(page)
    await press(page, "Send event")
    await field(page, "by").waitFor()
    await press(page, "Send event")
    await refused(page, "by")
    await field(page, "by").fill("Ann")
    await confirm(page)
    await heading(page, "Order · order-30 Completed")
  })

  test("filters runs by their labels and their limit, and acts only on those", async ({ go, page }) => {
    await go("actors?prefix=shop/")
    await follow(page, "Workflows", "topic=tea")
    await see(page, "3 runs in this list")
    await follow(page, "advisers")
    await see(page, "2 runs in this list")
    await page.getByLabel("And label").fill("plan=free")
    await page.keyboard.press("Enter")
    await see(page, "1 run in this list")
    for (const name of ["Kill", "Kill 1 run"]) await press(page, name)
    await see(page, "Done for 1 run.")
    await eventually(() => stage.rest("GET /v1/actors/workflows?prefix=shop/&name=Advice&status=failed"))
      .toMatchObject({ items: [{ key: "chat-3" }] })
  })

  test("shows the step that works, unread events, and a stream as it grows", async ({ go, page }) => {
    await go("workflows?prefix=shop/&name=Advice&id=chat-1")
    await Promise.all(
      ["Working on the step answer", "And for black tea?", "Green tea needs"].map((text) => see(page, text))
    )
    assert.strictEqual(await page.locator(".dropped").textContent(), "Green tea is best")
    stage.say([" <b>", "Enjoy", "</b>"])
    await see(page, "two minutes. <b>Enjoy</b>")
    await press(page, "Send event")
    await field(page, "Event").selectOption("")
    await field(page, "Name of the event").fill("Stop")
    await field(page, "It repeats").selectOption("yes")
    await confirm(page)
    await heading(page, "2 unread events")
    stage.say(Array.from({ length: 5000 }, (_, at) => ` word${at}`))
    await Promise.all([see(page, /^\s*word3000 .* word4999$/), see(page, "only the end, with 2,000 entries")])

    await go("actors?prefix=shop/&view=states&type=Stock&id=cups")
    for (const count of [3, 4]) {
      await stage.rest("POST /v1/actors/call/Stock/cups/Add?prefix=shop/", { count })
      await see(page, `{"added": ${count}}`)
    }
    assert.strictEqual(await page.locator(".stream").textContent(), `{"added": 3}\n{"added": 4}`)
  })
})

test("a new permission keeps one that the page did not show when its dialog opened", async ({ go, page }) => {
  await stage.rest("POST /v1/roles", { name: "late" })
  await go("users")
  await page.getByTitle("Add a permission to late").click()
  await stage.rest("POST /v1/roles/late/grant", { kind: "read", prefix: "late/" })
  await page.getByLabel("Allow").selectOption("write")
  await page.getByLabel("Prefix or key").fill("late/")
  await confirm(page)
  expect((await stage.rest("GET /v1/access")).roles).toContainEqual({
    name: "late",
    permissions: [{ kind: "readwrite", prefix: "late/" }]
  })
})

test("users and roles are changed, and authorization is turned off and on", async ({ go, logIn, page }) => {
  const act = async (title: string, fields: Readonly<Record<string, string>> = {}) => {
    await page.getByTitle(title, { exact: true }).click()
    for (const [label, text] of Object.entries(fields)) await page.getByLabel(label, { exact: true }).fill(text)
    await confirm(page)
  }
  await go("users")
  await logIn()
  await act("Add a role", { Name: "a/team" })
  await act("Add a permission to a/team", { "Prefix or key": "team/" })
  await page.getByRole("button", { name: "Revoke this permission of a/team" }).waitFor()
  await page.getByTitle("Add a permission to a/team").click()
  await page.getByLabel("Allow").selectOption("write")
  await page.getByLabel("Prefix or key").fill("team/")
  await confirm(page)
  await act("Add a user", { Name: "ü", Password: "secret", "Password again": "secret" })
  await act("Give ü a role")
  const authorization = `Basic ${Buffer.from("ü:secret").toString("base64")}`
  expect(await stage.web.ok("GET /v1/me", undefined, { authorization })).toMatchObject({
    permissions: [{ kind: "readwrite", prefix: "team/" }]
  })
  await act("Turn authorization off")
  await page.evaluate(`sessionStorage.clear()`)
  await page.getByTitle("Turn authorization on").click()
  await page.getByLabel("Password of root").fill("wrong")
  await press(page, "Turn on")
  await page.getByRole("dialog", { name: "Turn authorization on" }).getByRole("alert").waitFor()
  await press(page, "Cancel")
  await act("Turn authorization on", { "Password of root": "root-secret" })
  await page.getByTitle("Turn authorization off").waitFor()
  await stage.logInAgain()
}, loggedOut)

describe("the cluster", () => {
  const card = (page: Page, name: string, role: string) =>
    page.getByRole("article", { name }).filter({ has: page.getByText(role, { exact: true }) })

  test("shows which types take the room while the store is full", async ({ go, page }) => {
    const { spaceBytesMax } = await stage.rest("GET /v1/status")
    await stage.rest("PATCH /v1/settings", { spaceBytesMax: 1000 })
    try {
      await go("cluster")
      await Promise.all([see(page, "The store is full"), see(page, "Room in shop/")])
      await page.getByRole("row", { name: /^Order workflow [\d.]+ \w*B$/ }).waitFor()
      assert.deepStrictEqual(await seriousFindings(page), [])
    } finally {
      await stage.rest("PATCH /v1/settings", { spaceBytesMax })
    }
  })

  test("gets another leader, and a member is added and removed, each after a word on the majority", async ({ go, page }) => {
    await stage.rest("POST /v1/leader", { to: "dkv-0" })
    await go("cluster")
    await page.getByTitle("Make dkv-2 the leader").click()
    await see(page, "keeps its 3 voters, and the majority stays 2")
    await confirm(page)
    await card(page, "dkv-2", "Leader").waitFor()

    const seat = await Effect.runPromise(Effect.tap(stage.cluster.addSeat, (seat) => stage.cluster.start(seat)))
    await eventually(() => fetch(`http://${seat.clientAddress}/version`).then(({ ok }) => ok, () => false)).toBe(true)
    await press(page, "Add member")
    await see(page, "from 3 to 4 voters, and the majority goes from 2 to 3")
    assert.deepStrictEqual(await seriousFindings(page), [])
    await page.getByLabel("Name").fill(seat.name)
    await page.getByLabel("Peer address").fill(seat.peerAddress)
    await confirm(page)
    await see(page, "4 of 4 voters up")
    await page.getByTitle("Remove dkv-3 from the cluster").click()
    await see(page, "from 4 to 3 voters")
    await confirm(page)
    await see(page, "3 of 3 voters up")
    await Effect.runPromise(stage.cluster.stop(seat, "SIGKILL"))
  })

  test("shows a leader die, then the loss of the majority, then the loss of its own member", async ({ go, page }) => {
    const [home, other, last] = stage.cluster.seats
    await stage.rest("POST /v1/leader", { to: last!.name })
    await go("cluster")
    await card(page, last!.name, "Leader").waitFor()
    await Effect.runPromise(stage.cluster.stop(last!, "SIGKILL"))
    await card(page, last!.name, "No answer").waitFor()
    await Promise.all([see(page, "One more loss would cost the cluster its majority"), see(page, /^Leader$/)])
    await page.getByTitle(`Remove ${other!.name} from the cluster`).click()
    await see(page, "That leaves no majority")
    await page.keyboard.press("Escape")
    // The refusal comes after the leader has changed, and so after its button has gone.
    await page.locator(".leader").getByRole("button", { name: "Remove" }).click()
    await press(page, "Remove")
    await page.getByRole("dialog").getByRole("alert").waitFor()

    await go("keys?key=config/checkout")
    await see(page, "sandbox")
    const leaver = await stage.open(loggedOut())
    await leaver.go("keys?key=config/checkout")
    await leaver.logIn()
    await see(leaver.page, "sandbox")
    const authorization = `Bearer ${await leaver.page.evaluate(`sessionStorage.getItem("dkv.token")`)}`
    const { signal } = Option.getOrThrow(other!.running)
    await Effect.runPromise(signal("SIGSTOP"))
    await Promise.all([
      see(page, "The cluster has no leader"),
      page.locator(".old").getByText("sandbox").waitFor(),
      see(page, "Old data")
    ])
    assert.deepStrictEqual(await seriousFindings(page), [])
    const stranger = await stage.open(loggedOut())
    await stranger.go("cluster")
    await press(stranger.page, "Show the members")
    await stranger.logIn()
    await card(stranger.page, other!.name, "No answer").waitFor()
    await stranger.page.close()
    await press(leaver.page, "Log out")
    await see(leaver.page, "The cluster has not confirmed your logout")
    assert.notInclude(await leaver.page.content(), "sandbox")
    await Effect.runPromise(signal("SIGCONT"))
    await eventually(() => stage.web.status("GET /v1/me", undefined, { authorization })).toBe(401)
    await leaver.page.getByText("has not confirmed").waitFor({ state: "detached" })
    await leaver.page.close()
    await eventually(() => page.locator(".old, [role=alert]").count()).toBe(0)

    await Effect.runPromise(stage.cluster.stop(home!, "SIGKILL"))
    await Promise.all([see(page, `No connection to ${home!.name}`), see(page, "Old data")])
    const href = await page.getByRole("link", { name: other!.name }).getAttribute("href")
    assert.strictEqual(href, `http://${other!.clientAddress}/ui/#/keys?key=config/checkout`)
    await Effect.runPromise(stage.startMember(home!))
    await eventually(() => page.locator(".old, [role=alert]").count()).toBe(0)
  })
})
