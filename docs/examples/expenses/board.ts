/** Sends the budget and the claims of a team as server-sent events. One connection carries all, because a browser has only six. */
import type { Application } from "dkv/actors/promise"
import { Budget, Claim, Expense } from "./expenses.ts"

export function followBoard(app: Application, name: string | null): Response {
  const team = Claim.shape.team.safeParse(name).data
  if (team === undefined) return new Response("Give a team of 1 to 64 characters", { status: 400 })
  const { readable, writable } = new TextEncoderStream()
  const page = writable.getWriter()
  const send = (event: string, data: unknown) => page.write(`event: ${event}\ndata: ${JSON.stringify(data)}\n\n`)

  /** Shows each change until the page closes. An error ends the response, and the page connects again. */
  async function follow<A>(changes: AsyncIterable<A>, show: (value: A) => Promise<void>): Promise<void> {
    const iterator = changes[Symbol.asyncIterator]()
    page.closed.catch(() => iterator.return?.())
    try {
      for (let next = await iterator.next(); !next.done; next = await iterator.next()) await show(next.value)
    } catch (error) {
      await page.abort(error)
    }
  }

  const shown = new Set<string>()
  // The budget counts the claims, so it changes with each new one.
  void follow(app.changes(Budget, team), async (budget) => {
    await send("budget", budget)
    const newest = await app.workflows.list({ name: "Expense", labels: { team }, limit: 50 })
    const waiting = await app.workflows.list({ name: "Expense", labels: { team, stage: "waiting" }, limit: 1000 })
    for (const { payload, startedMillis } of [...newest.items, ...waiting.items]) {
      const claim = Claim.parse(payload)
      if (shown.has(claim.id)) continue
      shown.add(claim.id)
      void follow(app.changes(Expense, claim.id), ({ labels }) => send("claim", { ...claim, ...labels, startedMillis }))
    }
  })
  return new Response(readable, { headers: { "content-type": "text/event-stream" } })
}
