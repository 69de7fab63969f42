/** `nodeListener` on HTTP/2, and behind a parser of bodies. */
import { once } from "node:events"
import { connect, createServer } from "node:http2"
import type { AddressInfo } from "node:net"
import { json, text } from "node:stream/consumers"
import { expect, it, onTestFinished, vi } from "vitest"
import { nodeListener } from "../../src/promise.ts"
import { open } from "../promise/Programs.ts"
import { Cart, program } from "./Shop.ts"

it.each([["none", undefined], ["JSON", json], ["text", text]])(
  "a payload keeps its type with the parser %s",
  async (_, parse) => {
    const listener = nodeListener((await open(program)).fetch, { allowHosts: ["127.0.0.1"] })
    const server = createServer(async (request, response) =>
      listener(
        Object.assign(request, { body: request.method === "POST" ? await parse?.(request) : undefined }),
        response
      )
    )
    await once(server.listen(0, "127.0.0.1"), "listening")
    const session = connect(`http://127.0.0.1:${(server.address() as AddressInfo).port}`)
    onTestFinished(() => void [session.destroy(), server.close()])
    for (const value of ["5", 5, { a: "ü" }]) {
      const body = Buffer.from(JSON.stringify(value))
      const headers = {
        ":method": "POST",
        ":path": "/call/Cart/one/echo",
        "content-type": "application/json",
        "content-length": body.length
      }
      expect(await json(session.request(headers).end(body))).toEqual(value)
    }
    expect(String(await once(session.request({ ":path": "/changes/Cart/one" }), "data"))).toBe(`data: {"total":0}\n\n`)
  }
)

it("changes on the server warns that it takes no signal", async () => {
  const app = await open(program)
  using warn = vi.spyOn(process, "emitWarning").mockImplementation(() => {})
  Reflect.apply(app.changes, undefined, [Cart, "one", { signal: AbortSignal.abort() }])
  expect(warn.mock.calls.join()).toContain("changes takes no options")
})
