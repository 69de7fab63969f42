import { need } from "@dkv/testing/Programs"
import { assert, describe, it } from "@effect/vitest"
import * as Files from "./Files.ts"
import * as Programs from "./Programs.ts"
import { setting } from "./Unit.ts"

const path = "systemd/dkv.service"

describe("the systemd unit", () => {
  it("passes systemd-analyze verify without a remark", (context) => {
    need(context, "systemd-analyze")
    // The program also remarks on other units of the machine.
    assert.notInclude(Programs.output("systemd-analyze", "verify", path), "dkv.service")
  })

  it("has an exposure of at most 1.5 of 10", (context) => {
    need(context, "systemd-analyze")
    const report = Programs.output("systemd-analyze", "security", "--offline=true", path)
    assert.isAtMost(Number(/exposure level for dkv.service: ([\d.]+)/.exec(report)![1]), 1.5)
  })

  it("gives a member what the manual asks for", () => {
    const unit = Files.read(path)
    const manual = Files.read("../../docs/guides/operations/service.md")
    assert.include(manual, `\`RestartPreventExitStatus=${setting(unit, "RestartPreventExitStatus")}\``)
    assert.isAtLeast(Number(setting(unit, "LimitNOFILE")), Number(/Allow (\d+) open files/.exec(manual)![1]))
    assert.isAbove(Number(setting(unit, "TimeoutStopSec")), Files.stopSecondsMax)
  })
})
