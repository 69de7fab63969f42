/** A body sends no HTTP request. Its log and its traces may. */
import { context, createContextKey } from "@opentelemetry/api"
import { AsyncLocalStorageContextManager } from "@opentelemetry/context-async-hooks"
import { once } from "node:events"
import { createServer, get } from "node:http"
import type { AddressInfo } from "node:net"
import { expect, it, onTestFinished, vi } from "vitest"
import { Failure } from "../../src/promise.ts"
import { flowOf, open } from "./Programs.ts"

const listen = async () => {
  const requests = vi.fn()
  const server = createServer((_, response) => (requests(), response.end())).listen(0, "127.0.0.1")
  onTestFinished(() => void server.close().closeAllConnections())
  await once(server, "listening")
  return { requests, url: `http://127.0.0.1:${(server.address() as AddressInfo).port}` }
}

const clients: Record<string, (url: string) => Promise<unknown>> = {
  fetch: (url) => fetch(url),
  "node:http": (url) => new Promise((done, fail) => get(url, (answer) => done(answer.resume())).on("error", fail))
}

for (const [name, send] of Object.entries(clients)) {
  it.each(["the body", "an undo"])(
    `${name} in %s sends nothing, fails in each retry, and takes no step`,
    async (place) => {
      const { requests, url } = await listen()
      const ended = Promise.withResolvers<unknown>()
      const fallback = vi.fn()
      const Flow = flowOf(async (run) => {
        await run.step("works", async () => void await send(url))
        const pay = () =>
          send(url).catch(() => send(url)).catch((error) => {
            ended.resolve(error)
            return run.step("fallback", () => fallback())
          })
        if (place === "the body") await pay()
        run.undo(pay)
        throw new Failure("no")
      })
      const error = await (await open({ workflows: [Flow] })).execute(Flow, { id: "a" }).catch(String)
      expect(error).toMatch(/is paused: \S*Requests.test.ts:\d+: .*Nothing was sent/)
      expect(String(await ended.promise)).toContain("dkv has refused this request")
      expect([requests.mock.calls.length, fallback.mock.calls.length]).toEqual([1, 0])
    }
  )

  it(`console and an exporter of traces may use ${name} in a body`, async () => {
    const { requests, url } = await listen()
    const sent: Array<Promise<unknown>> = []
    const info = vi.spyOn(console, "info").mockImplementation(() => void sent.push(send(url)))
    context.setGlobalContextManager(new AsyncLocalStorageContextManager().enable())
    onTestFinished(() => (info.mockRestore(), context.disable()))
    const suppressed = context.active().setValue(
      createContextKey("OpenTelemetry SDK Context Key SUPPRESS_TRACING"),
      true
    )
    const Flow = flowOf(async () => {
      console.info("a line")
      context.with(suppressed, () => sent.push(send(url)))
    })
    await (await open({ workflows: [Flow], strict: false })).execute(Flow, { id: "a" })
    await Promise.all(sent)
    expect(requests).toHaveBeenCalledTimes(2)
  })
}
