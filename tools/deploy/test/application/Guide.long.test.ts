import { need } from "@dkv/testing/Programs"
import { assert, expect, it } from "@effect/vitest"
import * as Fs from "node:fs"
import { eventually } from "../Eventually.ts"
import type * as Processes from "../Processes.ts"
import * as Programs from "../Programs.ts"
import { setting } from "../Unit.ts"
import * as Guide from "./Guide.ts"
import * as Site from "./Site.ts"

const hosts = ["app0", "app1", "app2"].map((name) => `${name}.example.org`)

const caller = `
import { actor, connect } from "dkv/actors/promise"
const Counter = actor("Counter", { initial: { total: 0 }, calls: { add: async () => 0 } })
const app = await connect()
console.log(await app.call(Counter, "/visits").add(), app.isReady())
await app.close()
console.log(app.isReady())
`

/** Runs the sections of the guide, and takes the place of systemd. */
const follower = (site: Site.Site): (heading: string) => Promise<void> => {
  const services = new Map<string, Processes.Process>()
  const systemctl = async (host: string, verb: string): Promise<void> => {
    const unit = Fs.readFileSync(site.pathOf(host, ".config/systemd/user/app.service"), "utf8")
    if (verb === "disable") {
      return assert.strictEqual(await services.get(host)!.ended(), Number(setting(unit, "RestartPreventExitStatus")))
    }
    if (verb === "stop" || verb === "restart") assert.strictEqual(await services.get(host)!.ended("SIGTERM"), 0)
    if (verb !== "stop") services.set(host, site.start(host, setting(unit, "ExecStart").split(" ")))
  }
  const runBlock = async (host: string, block: string): Promise<void> => {
    for (const command of Guide.commandsOf(block)) {
      const verb = /^systemctl --user (\w+)/.exec(command)?.[1]
      await (verb === undefined ? site.run(host, command) : systemctl(host, verb))
    }
  }
  return async (heading) => {
    for (const block of Guide.blocksOf(heading)) {
      const named = block.split("\n")[0]!.match(/app\d/g)?.map((name) => `${name}.example.org`) ?? [Site.own]
      const rounds = heading === "Deploy" ? named.map((host) => [host]) : [named]
      for (const round of rounds) await Promise.all(round.map((host) => runBlock(host, block)))
    }
  }
}

it("the guide needs at most ten commands for three replicas", () => {
  assert.isAtMost(Guide.blocksOf("Three replicas").flatMap(Guide.commandsOf).length, 10)
})

it("the unit of a replica passes systemd-analyze verify without a remark", (context) => {
  need(context, "systemd-analyze")
  assert.notInclude(Programs.output("systemd-analyze", "verify", "application/app.service"), "app.service")
})

// Other systems have only one loopback address.
it.skipIf(process.platform !== "linux")(
  "the counters keep their totals through all commands of the guide",
  async (context) => {
    need(context, "curl")
    const site = await Site.make(hosts)
    await context.annotate(`the machines are ${site.kind}`)
    const follow = follower(site)
    const run = (command: string): Promise<string> => site.run(Site.own, command)
    /** So many actors are on all runners. */
    const countsTo = async (total: number, at: number): Promise<void> =>
      assert.strictEqual(await run(`curl --fail "http://${hosts[at]}:8080/[1-20]"`), `${total}\n`.repeat(20))
    const hasThreeVoters = (): Promise<void> =>
      eventually(async () =>
        expect((await run("dkvctl member-list")).match(/voter|learner/g)).toEqual(hosts.map(() => "voter"))
      )

    // A project of `dkv init` has several files.
    Fs.writeFileSync(site.pathOf(Site.own, "team.ts"), "")
    Fs.appendFileSync(site.pathOf(Site.own, "main.ts"), `import "./team.ts"\n`)
    await follow("Three replicas")
    await countsTo(1, 0)
    Fs.writeFileSync(site.pathOf(Site.own, "web.ts"), caller)
    assert.match(await run(Guide.blocksOf("A process that only calls")[0]!), /^2 true\n(?:.*\n)*false$/m)

    await follow("Deploy")
    await countsTo(2, 1)
    await follow("A lost disk")
    await countsTo(3, 2)
    await hasThreeVoters()

    const revision = Number(/revision (\d+)/.exec(await run("dkvctl backup save now.dkv"))![1])
    for (const name of ["app0", "app1", "app2"]) {
      await eventually(async () => {
        const report = await run(`dkvctl backup verify "$(ls -t /mnt/backups/${name}-*.dkv | head -n 1)"`)
        assert.isAtLeast(Number(/revision (\d+)/.exec(report)![1]), revision)
      })
    }
    await follow("Restore")
    await follow("After a restore")
    await countsTo(4, 1)
    await hasThreeVoters()

    await follow("Back to one")
    await countsTo(5, 0)
    assert.notMatch(site.log(), /in plain text|plain connections|DKV_|onBackup has failed/)
  },
  600_000
)
