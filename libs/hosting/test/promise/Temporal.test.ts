/** Node 24 lacks `Temporal`, so this has a model of the parts that dkv uses. */
import { expect, it, onTestFinished, vi } from "vitest"
import { flowOf, open } from "./Programs.ts"

const Temporal = {
  Instant: {
    fromEpochMilliseconds: (millis: number) => ({
      toZonedDateTimeISO: (zone: string) => ({ toInstant: () => millis, toPlainDate: () => `${millis} in ${zone}` })
    })
  },
  Now: { timeZoneId: () => "UTC", instant: (): unknown => "real", plainDateISO: (zone?: string): unknown => zone }
}

it("Temporal.Now shows the time of the test in a step, and that of its turn in a body", async () => {
  vi.stubGlobal("Temporal", Temporal)
  onTestFinished(() => void vi.unstubAllGlobals())
  const Flow = flowOf(async (run) => {
    const before = Temporal.Now.instant()
    await run.sleep("rest", 5000)
    return [
      before,
      await run.step("read", () => [Temporal.Now.plainDateISO(), Temporal.Now.plainDateISO("Asia/Tokyo")])
    ]
  })
  const app = await open({ workflows: [Flow], now: new Date(1000) })
  expect(await app.execute(Flow, { id: "a" })).toEqual([1000, ["6000 in UTC", "6000 in Asia/Tokyo"]])
  expect(Temporal.Now.instant()).toBe("real")
})
