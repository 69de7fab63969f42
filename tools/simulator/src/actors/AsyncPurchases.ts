/** The scenario of the `async` shop: its load, and the rules that compare the results of purchases with the bank and the stock. */
// @effect-diagnostics asyncFunction:off
import type { AsyncScenario, World } from "@dkv/hosting/simulation"
import { Prng } from "@dkv/world/Prng"
import { Clock, Context, Effect, Random } from "effect"
import * as Shop from "./AsyncShop.ts"
import type { Bank } from "./Bank.ts"
import type { Ledger } from "./Ledger.ts"

/** A purchase of the load. `load` notes when its start is acknowledged, and whether it may fail. */
interface Purchase extends Shop.Payload {
  isStarted: boolean
  mayFail: boolean
}

export interface Setting {
  readonly ledger: Ledger
  readonly bank: Bank
  readonly isDeployed: boolean
}

export const scenario = (world: World, setting: Setting): AsyncScenario => {
  const prng = new Prng(world.random() * 2 ** 32)
  const payments = paymentsOf(world, prng, setting.bank)
  const { Purchase, ...first } = Shop.release(payments, "first")
  const all: Array<Purchase> = []
  return {
    ...first,
    ...setting.isDeployed && { rolledBack: Shop.release(payments, "faulty"), next: Shop.release(payments, "next") },
    async load(app) {
      const parts = prng.shuffled(Shop.parts).slice(0, 2 + prng.below(4))
      const [id, cut] = [`purchase${all.length}`, 1 + prng.below(parts.length)]
      const stages = [parts.slice(0, cut), parts.slice(cut)]
      const purchase = { id, stages, isStarted: false, mayFail: parts.includes("decline") }
      all.push(purchase)
      await app.start(Purchase, { id, stages })
      purchase.isStarted = true
      await world.delay(prng.below(prng.pick([500, 3000])))
      if (prng.chance(0.3)) {
        purchase.mayFail = true
        await app.workflows.repair(Purchase, id, { action: "interrupt" }).catch((error) => {
          // It may have ended already.
          if (error.reason !== "Refused") throw error
        })
      } else if (prng.chance(0.5)) {
        await app.emit(Purchase, id, Shop.Approval).catch((error) => {
          if (error.reason !== "Ended") throw error
        })
      }
    },
    async always(app) {
      const stock = await app.state(Shop.Stock, "one")
      setting.ledger.check("twice", new Set(stock).size === stock.length, () => stock.join())
    },
    async eventually(app) {
      const stock = await app.state(Shop.Stock, "one")
      const { items } = await app.workflows.list({ name: "AsyncPurchase" })
      for (const purchase of all) {
        const { id, stages } = purchase
        const run = items.find(({ key }) => key === id)
        setting.ledger.check("lost", run !== undefined || !purchase.isStarted, () => `${id} is not listed`)
        if (run === undefined) continue
        const title = `${id} ${JSON.stringify(stages)} is ${JSON.stringify(run)}`
        setting.ledger.check("workflow", run.status === "completed" || run.status === "failed", () => title)
        setting.ledger.check("survives", run.status === "completed" || purchase.mayFail, () => title)
        const kept = run.status === "completed" ? await app.execute(Purchase, { id, stages }) : undefined
        check(setting, purchase, { kept, stock, title })
      }
    }
  }
}

interface Ending {
  /** The receipts of a purchase that has succeeded. */
  readonly kept: ReadonlyArray<string> | undefined
  readonly stock: ReadonlyArray<string>
  readonly title: string
}

const check = (
  { bank: { payments }, ledger }: Setting,
  { id, stages }: Purchase,
  { kept, stock, title }: Ending
): void => {
  const made = [...payments.keys()].filter((purpose) => purpose.startsWith(`${id}.`))
  for (const purpose of new Set([...made, ...kept ?? []])) {
    const [charges, refunds] = [payments.get(purpose)?.charges.size, payments.get(purpose)?.refunds.size]
    const isOwed = kept !== undefined && (kept.includes(purpose) || purpose === `${id}.fee`)
    ledger.check(
      "money",
      charges === 1 && refunds === Number(!isOwed),
      () => `${purpose} has ${charges} charges and ${refunds} refunds, and ${title}`
    )
  }
  const taken = Number(stock.includes(`${id}.stock`)) - Number(stock.includes(`${id}.stock back`))
  const owed = Number(kept !== undefined && stages.flat().includes("stock"))
  ledger.check("undone", taken === owed, () => `${taken} of the stock is taken, and ${title}`)
}

/** The bank as a mock: a request goes on after its step has timed out, or its runner is killed. */
const paymentsOf = (world: World, prng: Prng, bank: Bank): Shop.Payments => {
  const sleep: Clock.Clock["sleep"] = (time) => Effect.promise(() => world.delay(time))
  const clock = { ...Clock.Clock.defaultValue(), sleep }
  const run = Effect.runPromiseWith(Context.add(Context.make(Clock.Clock, clock), Random.Random, prng.service))
  return {
    charge: (key, purpose) => run(bank.charge(key, purpose)),
    refund: (key, receipt) => run(bank.refund(key, receipt))
  }
}
