import { need } from "@dkv/testing/Programs"
import { assert, describe, it } from "@effect/vitest"
import { afterAll, beforeEach, expect } from "vitest"
import { eventually } from "./Eventually.ts"
import * as Machines from "./Machines.ts"
import * as Monitoring from "./Monitoring.ts"

let machines: Machines.Machines
let installation: Promise<void> | undefined

/** Follows the page. */
const install = async (): Promise<void> => {
  machines = await Machines.make()
  for (const { commands, machines: names } of Machines.blocks) {
    for (const name of names) await machines.run(name, commands)
  }
}

/** Returns the labels of each series in the result. Fails if Prometheus refuses the query. */
const query = async (expression: string): Promise<ReadonlyArray<Machines.Labels>> => {
  const url = `http://${machines.addressOf("monitor", 9090)}/api/v1/query?query=${encodeURIComponent(expression)}`
  const answer = await (await fetch(url)).json() as {
    error?: string
    data: { result: Array<{ metric: Machines.Labels }> }
  }
  assert.isUndefined(answer.error, expression)
  return answer.data.result.map(({ metric }) => metric)
}

// Other systems have only one loopback address.
describe.skipIf(process.platform !== "linux")("the commands of docs/guides/operations/production.md", () => {
  // The tests share one cluster, and each leaves all members running.
  beforeEach(async (context) => {
    need(context, "prometheus", "promtool")
    context.onTestFailed(() => void process.stderr.write(machines.log()))
    await (installation ??= install())
    await eventually(async () => assert.lengthOf(await query("etcd_server_has_leader == 1"), 3))
  }, 300_000)
  afterAll(() => installation && machines.close())

  it("lead to a cluster with TLS, users and backups, whose members reload and stop", async () => {
    const { run, serviceOf } = machines
    assert.strictEqual(await run(Machines.own, "dkvctl --certs-dir certs/shop get shop/greeting"), "hello")
    await expect(run(Machines.own, "dkvctl --certs-dir certs/shop set other 1")).rejects.toThrow(/permission/)
    await expect(run("db1", "dkvctl --endpoint db1.example.org:3000 get shop/greeting")).rejects.toThrow(/TLS/)
    for (const name of Machines.members) {
      await eventually(() => run(name, "set -- /var/backups/dkv/*.dkv; dkvctl backup verify $1"))
      assert.include(serviceOf(name).log(), `/${name}/var/lib/dkv,`)
    }

    await run("db1", "echo DKV_LOG_LEVEL=debug >> /etc/dkv/.env; systemctl reload dkv")
    await eventually(() => assert.include(serviceOf("db1").log(), "the log level is debug"))
    assert.strictEqual(await serviceOf("db1").ended("SIGTERM"), 0)
    await run("db1", "systemctl start dkv")
    await eventually(() => assert.include(serviceOf("db1").log(), "serving clients"))
  })

  it("lead to a Prometheus that alerts when a member is killed, until it is back", async () => {
    // A busy machine can cause other alerts, such as that for a slow disk.
    const lost = (): Array<string> =>
      machines.alerts().filter(({ alertname }) => ["DkvMemberDown", "DkvMemberLost"].includes(alertname!))
        .map(({ alertname, instance, member }) => `${alertname} ${member ?? instance}`)
    await eventually(async () => assert.lengthOf(await query("dkv_peer_active == 1"), 2))
    await eventually(() => assert.isEmpty(lost()))

    const [leader] = await query("etcd_server_is_leader == 1")
    const name = Machines.members.find((each) => machines.addressOf(each, 8080) === leader!.instance)!
    await machines.serviceOf(name).ended("SIGKILL")
    await eventually(() => assert.sameMembers(lost(), [`DkvMemberDown ${leader!.instance}`, `DkvMemberLost ${name}`]))

    await machines.run(name, "systemctl start dkv")
    await eventually(() => assert.isEmpty(lost()))
  })

  it("lead to members that export every series of the dashboard and of the alert rules", async () => {
    await expect(machines.run(Machines.own, "dkvctl --certs-dir certs/shop set other 1")).rejects.toThrow()
    await eventually(async () => {
      const exported = (await query(`count by (__name__) ({job="dkv"})`)).map(({ __name__ }) => __name__)
      // The tests of the runtime check the series of runners, and those of dkvctl that of a continuous backup.
      const ofMembers = Monitoring.seriesOf(Monitoring.expressions).filter((name) =>
        !/^dkv_(actors|schedules|workflows|backup_lag)_/.test(name)
      )
      const missing = ofMembers.filter((name) => !exported.includes(name))
      assert.strictEqual(missing.join(" "), "")
    })
    for (const { expr, legendFormat = "" } of Monitoring.queries) {
      await eventually(async () => {
        const result = await query(expr.replaceAll("$job", "dkv").replaceAll("$__rate_interval", "1m"))
        assert.isNotEmpty(result, expr)
        for (const [label] of legendFormat.matchAll(/(?<=\{\{)\w+/g)) assert.property(result[0], label, expr)
      })
    }
  })
})
