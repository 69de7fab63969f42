import { assert, describe, expect, it } from "@effect/vitest"
import { readFileSync } from "node:fs"
import { join } from "node:path"
import * as Chart from "../src/Chart.ts"
import type { Operation } from "../src/load/Workload.ts"
import { systems } from "../src/Options.ts"

const docs = join(import.meta.dirname, "../../../docs/reference")

const operationOf: Record<string, Operation> = { puts: "put", reads: "get", transactions: "txn" }

/** The medians in the first table of the page. Its columns are the operation, the callers, and the systems. */
const documentedBars = (): ReadonlyArray<Chart.Bar> =>
  [...readFileSync(join(docs, "benchmarks.md"), "utf8").matchAll(/^\| (puts|reads|transactions) +\| +(\d+) \|(.*)/gm)]
    .flatMap(([, name, callers, cells]) =>
      systems.flatMap((system, column) => {
        const median = cells!.split("|")[column]!.replace(/\[.*/, "").replaceAll(" ", "")
        return median === ""
          ? []
          : [{ system, operation: operationOf[name!]!, callers: Number(callers), perSecond: Number(median) }]
      })
    )

const widths = (svg: string, system: string): ReadonlyArray<number> =>
  Array.from(svg.matchAll(new RegExp(`<rect class="${system}".* width="(\\d+)"`, "g")), ([, width]) => Number(width))

describe("Chart", () => {
  it("docs/reference/benchmarks.svg shows the figures of the table in docs/reference/benchmarks.md", async () => {
    assert.isNotEmpty(documentedBars())
    await expect(Chart.render(documentedBars())).toMatchFileSnapshot(join(docs, "benchmarks.svg"))
  })

  it("draws bars in proportion to their figures, with a scale for each operation", () => {
    const svg = Chart.render([
      { system: "dkv", operation: "put", callers: 1, perSecond: 1000 },
      { system: "dkv", operation: "put", callers: 10, perSecond: 4000 },
      { system: "dkv", operation: "get", callers: 10, perSecond: 90_000 }
    ])
    const [_legend, fewPuts, manyPuts, reads] = widths(svg, "dkv")
    assert.strictEqual(manyPuts, 4 * fewPuts!)
    assert.strictEqual(reads, manyPuts)
    assert.include(svg, ">90 000<")
  })

  it("leaves out the systems and operations that were not measured", () => {
    const svg = Chart.render([{ system: "dkv", operation: "get", callers: 1, perSecond: 100 }])
    assert.isEmpty(widths(svg, "etcd"))
    assert.notInclude(svg, "puts")
  })

  it("does not depend on the order of the measurements", () =>
    assert.strictEqual(Chart.render(documentedBars().toReversed()), Chart.render(documentedBars())))
})
