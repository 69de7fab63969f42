import { need } from "@dkv/testing/Programs"
import { assert, describe, it } from "@effect/vitest"
import * as Yaml from "yaml"
import { read } from "./Files.ts"
import * as Monitoring from "./Monitoring.ts"
import * as Programs from "./Programs.ts"

interface Case {
  readonly input_series: ReadonlyArray<{ readonly series: string }>
  readonly alert_rule_test?: ReadonlyArray<{ readonly alertname: string; readonly exp_alerts: ReadonlyArray<unknown> }>
}

const names = Monitoring.rules.map(({ alert }) => alert)

describe("the alert rules", () => {
  it("pass their cases in promtool", (context) => {
    need(context, "promtool")
    assert.include(Programs.output("promtool", "test", "rules", "prometheus/alerts.test.yml"), "SUCCESS")
  })

  it("each have a case that fires, and all their series in the case of a sound cluster", () => {
    const [sound, ...others]: ReadonlyArray<Case> = Yaml.parse(read("prometheus/alerts.test.yml")).tests
    const firing = others.flatMap((each) => each.alert_rule_test!).filter((each) => each.exp_alerts.length > 0)
    assert.sameMembers(firing.map(({ alertname }) => alertname), names)
    assert.sameMembers(
      [...Monitoring.seriesOf(sound!.input_series.map(({ series }) => series))],
      [...Monitoring.seriesOf(Monitoring.rules.map(({ expr }) => expr))]
    )
  })

  it("each link to their own section of the manual", () => {
    assert.deepStrictEqual(read("../../docs/alerts.md").match(/(?<=^## ).*/gm), names)
    for (const { alert, annotations } of Monitoring.rules) {
      assert.strictEqual(annotations.runbook_url, `docs/alerts.md#${alert.toLowerCase()}`)
    }
  })

  it("and the dashboard use only series that the manual lists", () => {
    const listed = read("../../docs/reference/metrics.md").match(/(?<=`)\w+(?=[`{])/g)!
    const used = Monitoring.seriesOf(Monitoring.expressions).map((name) => name.replace(/_bucket$/, ""))
    assert.includeMembers(used, ["dkv_peer_active", "dkv_raft_term", "dkv_limit_items"])
    assert.deepStrictEqual(used.filter((name) => !listed.includes(name)), [])
  })
})
