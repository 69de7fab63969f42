import { expect, it } from "@effect/vitest"
import { readFileSync } from "node:fs"
import * as Runtimes from "../src/Runtimes.ts"

it("a runner needs the Node of the root's manifest, and its refusal names those versions", () => {
  const { engines } = JSON.parse(readFileSync(new URL("../../../package.json", import.meta.url), "utf8"))
  expect(Runtimes.nodeRange).toBe(engines.node)
  const advice = Runtimes.refusalOfRunner({ node: "20.0.0" })!.split("Run this")[1]!
  expect(advice.match(/\d+\.\d+/g)).toEqual(engines.node.match(/\d+\.\d+/g))
})

it.each(["20.20.2", "21.7.3", "22.9.0", "22.21.1", "23.11.1", "24.2.0", "24.12.0", "25.2.1"])(
  "Node %s cannot be a runner",
  (node) => expect(Runtimes.refusalOfRunner({ node })).toContain(`Node ${node} cannot run actors and workflows`)
)

it.each(["22.22.0", "22.100.0", "24.13.0", "25.3.0", "26.0.0", "100.0.0"])(
  "Node %s can be a runner",
  (node) => expect(Runtimes.refusalOfRunner({ node })).toBeUndefined()
)

it("Bun and Deno can be runners, whichever Node they imitate", () => {
  expect(Runtimes.refusalOfRunner({ node: "24.3.0", bun: "1.5.0" })).toBeUndefined()
  expect(Runtimes.refusalOfRunner({ node: "24.2.0", deno: "2.5.0" })).toBeUndefined()
})
