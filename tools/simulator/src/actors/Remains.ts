/** The rules for the keys that are left when all work has ended. */
import { Client } from "@dkv/client"
import { Effect, Stream } from "effect"
import type { Ledger, rules } from "./Ledger.ts"

export const isEmpty = Effect.fnUntraced(function*(ledger: Ledger, rule: keyof typeof rules, folder: string) {
  const { kvs } = yield* (yield* Client.Client).page({ prefix: `actors/${folder}/`, limit: 1, keysOnly: true })
  ledger.check(rule, kvs.length === 0, () => Client.text(kvs[0]!.key))
})

/** The mark of a removed run stays for days, and so does the key that lists it. */
export const areOnlyMarksListed = Effect.fnUntraced(function*(ledger: Ledger) {
  const all = yield* Stream.runCollect((yield* Client.Client).stream({ prefix: "actors/finished/" }))
  const other = all.find(({ value }) => !Client.text(value).includes(`"removed/`))
  ledger.check("removed", other === undefined, () => Client.keyText(other!.key))
})

/** Each run has one key in the listing or one place in a shared list, which shows it as finished. */
export const areListed = Effect.fnUntraced(function*(ledger: Ledger) {
  const statuses = new Map<string, Array<string>>()
  for (const [type, id, tag] of yield* keysBelow("request/Workflow%2F")) {
    if (tag === "run") statuses.set(`Workflow%2F${type}/${id}`, [])
  }
  const list = (run: string, status: string): void => {
    ledger.check("listed", statuses.has(run), () => `${run} is listed, and does not exist`)
    statuses.get(run)!.push(status)
  }
  for (const [status, type, , id] of yield* keysBelow("run/")) list(`${type}/${id}`, status!)
  for (
    const { key, value } of yield* Stream.runCollect((yield* Client.Client).stream({ prefix: "actors/completed/" }))
  ) {
    const [, , type, , , count] = Client.keyText(key).split("/")
    const { runs }: { readonly runs: ReadonlyArray<readonly [id: string]> } = JSON.parse(Client.text(value))
    ledger.check("listed", runs.length === Number(count), () => `${Client.keyText(key)} has ${runs.length} runs`)
    for (const [id] of runs) list(`${type}/${id}`, "completed")
  }
  for (const [run, all] of statuses) {
    ledger.check("listed", ["completed", "failed"].includes(all.join()), () => `${run} is listed as [${all.join()}]`)
  }
})

/** The parts of each key after the prefix. */
const keysBelow = Effect.fnUntraced(function*(start: string) {
  const prefix = `actors/${start}`
  const all = yield* Stream.runCollect((yield* Client.Client).stream({ prefix, keysOnly: true }))
  return all.map(({ key }) => Client.keyText(key).slice(prefix.length).split("/"))
})
