/** Ctrl-C reaches the programs that steps have started. */
import * as Shutdown from "@dkv/shards/base/Shutdown"
import { expect, it } from "vitest"
import { flowOf, open } from "./Programs.ts"

it.each([
  ["SIGINT", "encoded"],
  ["SIGKILL", "failed"]
])("after Ctrl-C, a last attempt whose program has ended with %s has %s", async (signal, expected) => {
  const encode = ({ attempt }: { attempt: number }) =>
    attempt === 1 ? Promise.reject(Object.assign(new Error("ffmpeg has ended"), { signal })) : "encoded"
  const Flow = flowOf((run) =>
    run.step("encode", encode, { retry: { attempts: 1, then: "fail" } }).catch(() => "failed")
  )
  const app = await open({ workflows: [Flow] })
  Shutdown.begin("SIGINT")
  expect(await app.execute(Flow, { id: "a" })).toBe(expected)
})
