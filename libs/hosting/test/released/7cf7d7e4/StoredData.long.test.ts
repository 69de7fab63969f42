/** Opens the data directory that `write.ts` has written with the `serve` of 7cf7d7e4. The folder `scenarios` says what each run must do. */
import type { Application } from "@dkv/hosting/promise"
import * as Token from "@dkv/testing/Token"
import { beforeEach, expect, it } from "@effect/vitest"
import { Struct } from "effect"
import { expectReports } from "../ae2da538/Checks.ts"
import { resetTurns } from "../ae2da538/scenarios/Queues.ts"
import { Ledger } from "../b9ff28db/Actors.ts"
import * as Ledgers from "../b9ff28db/Ledgers.ts"
import * as Opening from "../serve/Opening.ts"
import * as Scripts from "../serve/Scripts.ts"
import { fixtureOf } from "./Application.ts"
import { Mailbox } from "./Mailbox.ts"
import { observe } from "./Observing.ts"
import { scenarios } from "./scenarios/index.ts"

/** Each paused message has made its inner call before it failed. Its retry must not repeat that. */
const ledgers = {
  "lines: an open step with an undo, after a marker and a call, started": ["called"],
  "lines: an open step with an undo, after a marker and a call, direct": ["called"],
  "of the mailbox sent": ["paused"],
  "of the mailbox keyed": ["paused"],
  "of the mailbox timer": ["tick"]
}

const mailboxesOf = async (app: Application): Promise<object> =>
  Object.fromEntries((await Array.fromAsync(app.list(Mailbox))).map(({ id, state }) => [id, state.lines]))

/** The release has shown the run of a backfill as the last one of its schedule. Today's code does not, on purpose. */
const observeMore = async (app: Application, before: object): Promise<object> => {
  const { schedules } = before as { readonly schedules: { readonly items: ReadonlyArray<{ readonly last?: object }> } }
  expect((await app.schedules.list()).items).toMatchObject(schedules.items.map(Struct.omit(["last"])))
  return { ...await observe(scenarios, app), schedules }
}

const repeatWithKeys = async (app: Application): Promise<void> => {
  await app.send(Ledger, "keys").note("sent", { idempotencyKey: "sent" })
  await app.send(Ledger, "busy").note("second", { idempotencyKey: "unhandled" })
  expect(await app.call(Ledger, "keys").note("called", { idempotencyKey: "called" })).toBe(2)
  await expect(app.call(Ledger, "keys").refuse("first", { idempotencyKey: "refused" })).rejects.toThrow("first")
  await expect(app.call(Ledger, "keys").note("other", { idempotencyKey: "called" })).rejects.toThrow("another payload")
}

const retryPausedInboxes = async (app: Application, url: string): Promise<void> => {
  await Scripts.until(() => mailboxesOf(app), { sent: ["before"], delayed: ["after an hour"] })
  await app.send(Mailbox, "keyed").deliver("paused", { idempotencyKey: "paused" })
  const body = JSON.stringify({ type: "Mailbox" })
  const response = await Token.fetch(`${url}/v1/actors/retry-failed`, { method: "POST", body })
  expect(await response.json()).toMatchObject({ messages: 3 })
  await Scripts.until(() => mailboxesOf(app), {
    sent: ["before", "paused", "behind"],
    keyed: ["paused"],
    timer: ["tick"],
    delayed: ["after an hour"]
  })
}

beforeEach(resetTurns)

it(
  "the runs, messages and schedules that the serve of 7cf7d7e4 has stored finish exactly once",
  () =>
    Opening.finishAll(new URL("data.json.br", import.meta.url), fixtureOf(scenarios), {
      observeMore,
      beforeScripts: repeatWithKeys,
      async afterScripts(app, url) {
        await expectReports(scenarios, app)
        await retryPausedInboxes(app, url)
        await Ledgers.expectFirst(app, ledgers)
      },
      later: (app) => Ledgers.expectLater(app, ledgers)
    }),
  900_000
)
