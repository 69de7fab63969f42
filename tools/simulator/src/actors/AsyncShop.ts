/** A shop of `async` functions. A purchase runs its stages one after the other, and the parts of a stage together. */
// @effect-diagnostics asyncFunction:off
import { actor, event, Failure, type Run, workflow } from "@dkv/runtime/promise"

export const parts = ["pay", "twice", "race", "caught", "child", "stock", "wait", "rest", "decline"] as const

export type Part = (typeof parts)[number]

/** The faulty one lacks the workflow of the children. */
export type Release = "first" | "next" | "faulty"

export interface Payload {
  readonly id: string
  readonly stages: ReadonlyArray<ReadonlyArray<Part>>
}

/** Both return the receipt, which is the purpose. */
export type Payments = Readonly<Record<"charge" | "refund", (key: string, purpose: string) => Promise<string>>>

export const Approval = event("Approval")

export const Stock = actor("AsyncStock", {
  initial: [] as Array<string>,
  calls: {
    async take(self, id: string) {
      await Promise.resolve()
      self.state.push(id)
    },
    async giveBack(self, id: string) {
      self.state.push(`${id} back`)
    }
  }
})

/** An interrupt need not wait for the outcome of a quote. */
const quoting = { timeout: 1000, retry: { then: "fail" } } as const

/** A purchase returns the receipts of all payments that it keeps, except for the fee that the next release adds. */
export const release = (bank: Payments, name: Release) => {
  const pay = async (run: Run, purpose: string, step = "pay"): Promise<Array<string>> => {
    const receipt = await run.step(step, ({ key }) => bank.charge(key, purpose), {
      timeout: "1 second",
      undo: (paid, { key }) => bank.refund(key, paid)
    })
    // All branches use one name, so a replay in another order would swap their results.
    if (receipt !== purpose) throw new Error(`${purpose} has got the receipt of ${receipt}`)
    return [receipt]
  }
  const decline = (run: Run): Promise<never> => run.step("check", () => Promise.reject(new Failure("declined")))

  const Delivery = workflow("AsyncDelivery", {
    key: ({ purpose }: { purpose: string }) => purpose,
    async run(run, { purpose }) {
      await run.sleep("pack", 300)
      return await pay(run, purpose)
    }
  })

  const work: Record<Part, (run: Run, purpose: string) => Promise<Array<string>>> = {
    pay,
    decline,
    twice: async (run, purpose) => [...await pay(run, `${purpose}.1`), ...await pay(run, `${purpose}.2`)],
    async race(run, purpose) {
      const winner = await Promise.race([
        run.step("quote", () => bank.charge(purpose, `quote of ${purpose}`), quoting).then(() => "quote"),
        run.sleep("patience", 150).then(() => "list")
      ])
      return await pay(run, `${purpose}.${winner}`)
    },
    async caught(run, purpose) {
      try {
        return await decline(run)
      } catch {
        return await pay(run, purpose)
      }
    },
    async child(run, purpose) {
      const receipts = await run.execute(Delivery, { purpose })
      // Only the real result leads to the compensation.
      if (JSON.stringify(receipts) !== JSON.stringify([purpose])) return []
      run.undo(() => run.step("recall", ({ key }) => bank.refund(key, purpose), { timeout: "1 second" }))
      return receipts
    },
    async stock(run, purpose) {
      await run.call(Stock, "one").take(purpose)
      run.undo(() => run.call(Stock, "one").giveBack(purpose))
      return []
    },
    async wait(run, purpose) {
      await run.wait(Approval, { timeout: "3 days" })
      return await pay(run, purpose)
    },
    async rest(run, purpose) {
      await run.sleep("cool off", "20 days")
      return await pay(run, purpose)
    }
  }

  const Purchase = workflow("AsyncPurchase", {
    key: ({ id }: Payload) => id,
    onInterrupt: "undo",
    async run(run, { id, stages }) {
      const receipts: Array<string> = []
      for (const stage of stages) {
        receipts.push(...(await Promise.all(stage.map((part) => work[part](run, `${id}.${part}`)))).flat())
        if (name === "next" && stage === stages[0] && await run.since("fee")) await pay(run, `${id}.fee`, "fee")
      }
      return receipts
    }
  })
  return { actors: [Stock], workflows: name === "faulty" ? [Purchase] : [Purchase, Delivery], Purchase }
}
