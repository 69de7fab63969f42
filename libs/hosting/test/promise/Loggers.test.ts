/** The logger of a program, in a test. */
import { expect, it, vi } from "vitest"
import { flowOf, open } from "./Programs.ts"

const loggerOf = (log: (text: string, fields: object) => unknown) => ({ debug: log, info: log, warn: log, error: log })

const Flow = flowOf(async (run) => {
  const request = {}
  run.log.error("the bank is down", Object.assign(new Error("503"), { request: Object.assign(request, { request }) }))
  return "done"
})

it("a logger that throws at a circular error gets the line again", async () => {
  const lines: Array<string> = []
  const logger = loggerOf((text, fields) => lines.push(`${text} ${JSON.stringify(fields)}`))
  expect(await (await open({ workflows: [Flow], logger })).execute(Flow, { id: "a" })).toBe("done")
  expect(lines.filter((line) => /the bank is down.*Error: 503/.test(line))).toHaveLength(1)
})

it("the lines of a logger that always throws go to the console", async () => {
  using log = vi.spyOn(console, "log").mockReturnValue()
  const logger = loggerOf(() => {
    throw new Error("disk full")
  })
  expect(await (await open({ workflows: [Flow], logger })).execute(Flow, { id: "a" })).toBe("done")
  expect(log.mock.calls.join()).toMatch(/the logger has thrown.*disk full.*the bank is down/s)
})
