/** What the actors, streams and labels of the stored application must come to, and what retention must leave. */
import type { Application } from "@dkv/hosting/promise"
import { Client } from "@dkv/client"
import * as Token from "@dkv/testing/Token"
import { expect } from "@effect/vitest"
import { Effect, Stream } from "effect"
import * as Ledgers from "../b9ff28db/Ledgers.ts"
import type * as Opening from "../serve/Opening.ts"
import * as Scripts from "../serve/Scripts.ts"
import { Diary, longId } from "./Actors.ts"
import { printer } from "./Parcel.ts"
import * as Reports from "./Reports.ts"
import { Say, type Scenarios } from "./Scenario.ts"

/** The states of actors, by their ids. */
type Lines = Readonly<Record<string, ReadonlyArray<string>>>

const ledgers = {
  "calls behind promises": ["first", "second"],
  "half an undoing behind promises": ["refund a", "refund b"],
  "half an undoing behind promises that new code lacks": ["refund a", "refund b"],
  "in a step": ["once"]
}

const diaries = {
  "streams": ["version 4", "a", "b", "c", "d by ann"],
  [longId]: ["version 4", "stored", "sent"],
  "set aside": ["retried"],
  "blocked": ["unblocked"],
  "Effect: a call that succeeds late": ["version 4", "paid", "refunded"]
}

/** What the further scenarios of a later release leave. */
export interface More {
  readonly ledgers?: Lines
  readonly diaries?: Lines
}

export const make = (scenarios: Scenarios, more: More = {}): Opening.Checks => {
  const allLedgers = { ...ledgers, ...more.ledgers }
  const allDiaries = { ...diaries, ...more.diaries }
  return {
    observeMore: (app, before) => Reports.observe(scenarios, app, before),
    beforeScripts: Ledgers.repeatWithKeys,
    async afterScripts(app, url) {
      await Ledgers.expectFirst(app, allLedgers)
      await expectReports(scenarios, app)
      await retrySetAside(`${url}/v1/actors`)
      await Scripts.until(() => diariesOf(app), allDiaries)
      expect(Reports.describe(await Reports.read(app, Diary, "streams"))).toBe("a, b, c, d by ann | c, d by ann")
    },
    async later(app, url) {
      await Ledgers.expectLater(app, allLedgers)
      await Scripts.until(() => diariesOf(app), { ...allDiaries, cron: ["Monday"] })
      await expectRemoved(scenarios, app, url)
      // The tests of several releases share it.
      await Effect.runPromise(printer.close)
    }
  }
}

/** Each run has its streams and its labels, and each label finds it. */
export const expectReports = async (scenarios: Scenarios, app: Application): Promise<void> => {
  for (const [id, scenario] of Object.entries(scenarios)) {
    const { labels, streams } = scenario
    if (streams !== undefined) expect(Reports.describe(await Reports.streamsOf(app, id, scenario)), id).toBe(streams)
    if (labels === undefined) continue
    expect((await Scripts.show(app, id, scenario))?.labels, id).toEqual(labels)
    expect(await Reports.keysOf(app, { labels }), id).toContain(id)
  }
}

const retrySetAside = async (base: string): Promise<void> => {
  const cause = { message: "no answer", code: "ECONNRESET", status: 502, statusCode: 504 }
  const defect = { message: "a bug", cause, errors: [{ name: "RangeError", message: "too many" }] }
  expect(await (await Token.fetch(`${base}/failed?type=Diary`)).json()).toMatchObject({
    items: [{ id: "set aside", name: "crash", payload: "retried", defect }]
  })
  await Token.fetch(`${base}/retry-failed`, { method: "POST", body: JSON.stringify({ type: "Diary" }) })
}

/** Retention has left no key of a removed run, but for the mark that refuses its late events. */
const expectRemoved = async (scenarios: Scenarios, app: Application, url: string): Promise<void> => {
  const { items } = await app.workflows.list({ limit: 1000 })
  const isOfRemovedRun = (key: string): boolean => {
    const id = /^actors\/(?:request|label|run)\/.*\/([\da-f]{32})(?:\/|$)/.exec(key)?.[1]
    return id !== undefined && !items.some((run) => run.id === id)
  }
  const leftovers = async () => {
    const keys = await Effect.runPromise(Effect.provide(allKeys, Client.layer({ endpoints: [new URL(url).host] })))
    const streams = new Set(keys.flatMap((key) => /^actors\/stream\/Workflow[^/]+\/[^/]+/.exec(key) ?? []))
    return { keys: keys.filter(isOfRemovedRun), runsWithStreams: streams.size }
  }
  const runsWithStreams = items.filter(({ key }) => scenarios[key!]?.streams !== undefined).length
  await Scripts.until(leftovers, { keys: [], runsWithStreams })
  for (const id of ["failed", "folded with a label and a stream"]) {
    await expect(app.emit(Scripts.definitionOf("Order"), id, Say, "late")).rejects.toThrow("has finished")
  }
}

const allKeys = Client.Client.use((client) =>
  Stream.runCollect(Stream.map(client.stream({ keysOnly: true, timeout: 60_000 }), ({ key }) => Client.keyText(key)))
)

const diariesOf = async (app: Application): Promise<Lines> =>
  Object.fromEntries((await Array.fromAsync(app.list(Diary))).map(({ id, state }) => [id, state]))
