/** What lists, readers and operators get besides the pages of the runs. */
import type { Application } from "@dkv/hosting/promise"
import { Record } from "effect"
import * as Reports from "../ae2da538/Reports.ts"
import * as Scripts from "../serve/Scripts.ts"
import type { Scenarios } from "./Scenario.ts"

export const observe = async (scenarios: Scenarios, app: Application): Promise<object> => ({
  all: Object.fromEntries((await app.workflows.list({ limit: 1000 })).items.map((run) => [run.key, run])),
  labelled: await Reports.keysOf(app, { labels: { team: "a/b" } }),
  queued: await Reports.keysOf(app, { waitsFor: "encode" }),
  streams: await Scripts.forAll(
    Record.filter(scenarios, ({ streams }) => streams !== undefined),
    async (id, scenario) => Reports.describe(await Reports.streamsOf(app, id, scenario))
  ),
  holds: await app.workflows.holds(),
  schedules: await app.schedules.list()
})
