/** An actor that gets its messages over HTTP, from a user whom `authorize` has allowed. Its stored results have fingerprints. */
import { actor, type Application } from "@dkv/hosting/promise"
import assert from "node:assert"
import { z } from "zod"

export const Till = actor("Till", {
  initial: [] as Array<string>,
  payloads: { pay: z.number(), refund: z.number() },
  calls: {
    pay: (self, cents: number) => self.state.push(`pay ${cents} by ${self.caller}`),
    refund: (self, cents: number) => self.state.push(`refund ${cents} by ${self.caller}`)
  }
})

/** Deploy 2 sends these. Both calls have one key, so the second one has a result of its own. */
export const sendRequests = async (app: Application): Promise<void> => {
  assert.strictEqual(await post(app, "call/Till/one/pay", 5), "200 1")
  assert.strictEqual(await post(app, "call/Till/one/refund", 5), "200 2")
  assert.strictEqual(await post(app, "send/Till/delayed/pay?delay=1h", 7), "202 {}")
}

/** The same requests get the stored results, and another payload is refused. */
export const repeatRequests = async (app: Application): Promise<void> => {
  await sendRequests(app)
  assert.match(await post(app, "call/Till/one/pay", 6), /^409 /)
}

/** The states once the delayed message has come. */
export const states = { one: ["pay 5 by ann", "refund 5 by ann"], delayed: ["pay 7 by ann"] }

const headers = {
  "idempotency-key": "key",
  "traceparent": `00-${"1".repeat(32)}-${"2".repeat(16)}-01`,
  "tracestate": "shop=17"
}

const post = async (app: Application, path: string, cents: number): Promise<string> => {
  const request = new Request(`http://localhost/${path}`, { method: "POST", headers, body: String(cents) })
  const response = await app.fetch(request, { authorize: () => "ann" })
  return `${response.status} ${(await response.text()).trim()}`
}
