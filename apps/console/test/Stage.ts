/** Three real members with authorization, gossip and the shop, and a browser. */
import { Entity, GossipClient } from "@dkv/gossip/client"
import * as ProcessCluster from "@dkv/fixtures/ProcessCluster"
import * as ProcessDriver from "@dkv/fixtures/ProcessDriver"
import * as Chromium from "@dkv/testing/Chromium"
import { webOf } from "@dkv/testing/Web"
import { Effect, Scope } from "effect"
import * as Fs from "node:fs"
import type { BrowserContextOptions, Page } from "playwright-core"
import * as Orders from "./Orders.ts"
import * as Shop from "./Shop.ts"

export interface Tab {
  readonly page: Page
  /** Errors of the page, violations of its policy, requests to other hosts, and dialogs of the browser. */
  readonly faults: Array<string>
  /** Opens an address such as `keys?key=a`. */
  readonly go: (address: string) => Promise<unknown>
  readonly logIn: (user?: string, password?: string) => Promise<void>
}

export type Stage = Effect.Success<typeof start>

export const start = Effect.gen(function*() {
  // In a scope of their own, members that a test has restarted also outlast the runners.
  const cluster = yield* Scope.provide(ProcessCluster.make({ members: 3 }), yield* Scope.fork(yield* Effect.scope))
  const root = Entity.generate()
  const rootKey = `${cluster.directory}/root_key.pem`
  Fs.writeFileSync(rootKey, Entity.publicToPem(root.publicKey))
  const ports = yield* ProcessCluster.freePorts(6)
  const addresses = ports.map((port) => `127.0.0.1:${port}`)
  const startMember = (seat: ProcessCluster.Seat) => {
    const at = cluster.seats.indexOf(seat)
    return cluster.start(seat, [
      "--gossip",
      `--gossip-root-key=${rootKey}`,
      `--gossip-listen-address=${addresses[at]}`,
      `--gossip-control-address=${addresses[3 + at]}`,
      `--gossip-join=${addresses.slice(0, 3)}`
    ])
  }
  yield* Effect.forEach(cluster.seats, startMember)
  yield* ProcessDriver.leaderOf(cluster)
  const home = cluster.seats[0]!
  yield* Effect.provide(
    GossipClient.GossipClient.use((tree) => Shop.sign(tree, root)),
    GossipClient.layer({ root: root.publicKey, endpoints: [{ host: "127.0.0.1", port: ports[3]! }] })
  )
  const webs = yield* Effect.forEach(cluster.seats, ({ clientAddress }) => webOf(clientAddress))
  const web = webs[0]!
  let token = ""
  const logInAgain = async (): Promise<void> => {
    token = (await web.ok("POST /v1/login", { user: "root", password: "root-secret" })).token
  }
  yield* Effect.promise(async () => {
    await Shop.fill(web.ok)
    await web.ok("PATCH /v1/access", { enabled: true }, { authorization: `Basic ${btoa("root:root-secret")}` })
    await logInAgain()
  })
  const { say, shipped } = yield* Orders.run(cluster.seats.map(({ clientAddress }) => clientAddress))
  const browser = yield* Chromium.launch

  /** With `isLoggedIn`, the tab begins with a token of root. */
  const open = async (
    { isLoggedIn = true, seat = home, ...options }: BrowserContextOptions & {
      isLoggedIn?: boolean
      seat?: ProcessCluster.Seat
    } = {}
  ): Promise<Tab> => {
    const page = await browser.newPage(options)
    const origin = `http://${seat.clientAddress}`
    const faults: Array<string> = []
    page.setDefaultTimeout(45_000)
    page.on("pageerror", ({ message }) => faults.push(message))
    page.on("dialog", (dialog) => (faults.push(dialog.message()), void dialog.dismiss()))
    page.on("request", (request) => request.url().startsWith(origin) || faults.push(request.url()))
    page.on(
      "console",
      (line) => line.type() === "error" && !line.text().startsWith("Failed to load") && faults.push(line.text())
    )
    if (isLoggedIn) await page.addInitScript(`sessionStorage.setItem("dkv.token", "${token}")`)
    return {
      page,
      faults,
      go: (address) => page.goto(`${origin}/ui/#/${address}`),
      logIn: async (user = "root", password = `${user}-secret`) => {
        await page.getByLabel("User", { exact: true }).fill(user)
        await page.getByLabel("Password").fill(password)
        await page.keyboard.press("Enter")
      }
    }
  }

  /** Another client, with the role root. */
  const rest: Shop.Rest = (line, json) => web.ok(line, json, { authorization: `Bearer ${token}` })
  const put = (member: number, key: string): Promise<unknown> =>
    webs[member]!.ok(`PUT /v1/kv/${key}`, { value: "x".repeat(100) }, { authorization: `Bearer ${token}` })
  return { cluster, home, logInAgain, open, put, rest, say, shipped, startMember, web }
})
