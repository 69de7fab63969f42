/** Uses the pages of the installed examples in Chromium, with a reload and a kill of their server. */
import * as Chromium from "@dkv/testing/Chromium"
import { need } from "@dkv/testing/Programs"
import { Effect } from "effect"
import assert from "node:assert/strict"
import * as Check from "../Check.ts"
import { clusterMillisMax } from "../Limits.ts"

type Page = Awaited<ReturnType<Effect.Success<typeof Chromium.launch>["newPage"]>>

/** Kills the server, and starts it again. */
type Crash = () => Promise<void>

/** Does nothing for an example without a page. */
export const visit = async (name: string, url: string, crash: Crash): Promise<void> => {
  const use = { chat, expenses }[name]
  if (use === undefined) return
  need(Check.skippable, "chromium")
  await Effect.runPromise(Effect.scoped(Effect.flatMap(Chromium.launch, (browser) =>
    Effect.promise(async () => {
      const page = await browser.newPage()
      const errors: Array<Error> = []
      page.on("pageerror", (error) => errors.push(error))
      page.setDefaultTimeout(clusterMillisMax)
      await page.goto(url)
      await page.getByText("live", { exact: true }).waitFor()
      await use(page, crash)
      assert.deepEqual(errors, [])
    }))))
}

const chat = async (page: Page, crash: Crash): Promise<void> => {
  const answers = page.locator(".token")
  const numbers = (length: number): string => Array.from({ length }, (_, index) => index + 1).join(" ")
  const shownCount = async (): Promise<number> => (await answers.first().innerText()).split(" ").length
  const goesOn = async (count: number): Promise<void> =>
    answers.getByText(new RegExp(`^${numbers(count + 3)}`)).waitFor()
  const say = async (text: string): Promise<void> => {
    await page.getByLabel("Message").fill(text)
    await press(page, "Send")
    await page.locator(".message", { hasText: text }).waitFor()
  }

  await say("Count to 999")
  const beforeReload = await shownCount()
  await page.reload()
  await goesOn(beforeReload)
  await say("Refund order 17 <b>now</b>")
  await crash()
  await page.getByText("offline").waitFor()
  await goesOn(await shownCount())
  await press(page, "Stop")
  await press(page, "Approve")
  await page.getByText("Anything else?").waitFor()
  assert.deepEqual(await page.locator("#rows p, #queue p").allTextContents(), [
    "Count to 999",
    numbers(await shownCount()),
    "stopped",
    "Refund order 17 <b>now</b>",
    "One moment.",
    "refund order 17",
    "Refunded order 17.",
    "Refunded order 17. Anything else?"
  ])
}

const expenses = async (page: Page, crash: Crash): Promise<void> => {
  const row = page.locator("li", { hasText: "Desk" })
  await page.getByLabel("What did you buy?").fill("Desk")
  await page.getByLabel("Dollars").fill("450")
  await press(page, "Claim")
  await row.getByText("waiting").waitFor()
  await page.reload()
  await page.getByText("$4,550.00").waitFor()
  await crash()
  await page.getByText("offline").waitFor()
  await page.getByText("live", { exact: true }).waitFor()
  await press(page, "Reject")
  await row.getByText("The manager said no").waitFor()
  await page.locator("#left", { hasText: "$5,000.00" }).waitFor()
}

const press = (page: Page, name: string): Promise<void> => page.getByRole("button", { name }).click()
