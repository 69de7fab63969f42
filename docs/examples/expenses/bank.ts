/** A mock of a bank that fails two times out of three. Put your own service here. */
import { setTimeout } from "node:timers/promises"

export const bank = {
  /** Returns a receipt. A real bank pays once for each idempotency key, however often it gets that key. */
  async pay(cents: number, idempotencyKey: string, signal: AbortSignal): Promise<string> {
    await setTimeout(700, undefined, { signal })
    if (Math.random() < 2 / 3) {
      console.log("bank: 503 Service Unavailable")
      throw new Error("the bank has answered 503")
    }
    console.log(`bank: paid ${cents} cents`)
    return idempotencyKey.slice(-6).toUpperCase()
  },

  async cancel(receipt: string): Promise<void> {
    console.log(`bank: cancelled ${receipt}`)
  }
}
