import { Client } from "@dkv/client"
import type { Application } from "@dkv/hosting/promise"
import { Effect, Record, Stream } from "effect"
import assert from "node:assert"
import * as Scripts from "../serve/Scripts.ts"
import type { Scenarios } from "./Scenario.ts"

/** Fails unless the crash has left the young runs as their scenarios say. */
export const checkLines = async (scenarios: Scenarios, app: Application, endpoints: string): Promise<void> => {
  const all = await Client.Client.use((client) => Stream.runCollect(client.stream({ prefix: "actors/" }))).pipe(
    Effect.provide(Client.layer({ endpoints: [endpoints] })),
    Effect.runPromise
  )
  const keys = all.map(({ key }) => Client.keyText(key))
  const lines = all.filter((_, at) => keys[at]!.startsWith("actors/journal/")).map(({ value }) => Client.text(value))
  const young = Record.filter(scenarios, ({ lines }) => lines !== undefined)
  const found = await Scripts.forAll(young, async (key, scenario) => {
    const { id } = (await Scripts.show(app, key, scenario))!
    const own = keys.filter((one) => one.includes(id))
    if (!lines.some((line) => line.includes(id)) || own.some((one) => /\/(?:journal|activity)\//.test(one))) {
      return "keys"
    }
    const inbox = all.filter((_, at) => keys[at]!.includes("/inbox/") && keys[at]!.includes(id))
    return inbox.some(({ value }) => JSON.parse(Client.text(value)).envelope.tag === "run") ? "started" : "direct"
  })
  assert.deepStrictEqual(found, Record.map(young, ({ lines }) => lines))
}
