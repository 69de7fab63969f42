/** The npm client `etcd3` on a real member, over TLS and with users. */
import * as ProcessCluster from "@dkv/fixtures/ProcessCluster"
import * as ProcessDriver from "@dkv/fixtures/ProcessDriver"
import { run } from "@dkv/testing/Web"
import { assert, expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { Etcd3, EtcdAuthenticationFailedError, EtcdLockFailedError, EtcdPermissionDeniedError } from "etcd3"
import { once } from "node:events"
import * as Fs from "node:fs"
import { fileURLToPath } from "node:url"

const dkvctl = fileURLToPath(new URL("../../../../apps/ctl/bin/dkvctl.mjs", import.meta.url))

it.live("etcd3 works over TLS, as the user of a certificate and with a password", () =>
  Effect.gen(function*() {
    const cluster = yield* ProcessCluster.make({ members: 1 })
    const [seat, certs] = [cluster.seats[0]!, `${cluster.directory}/certs`]
    yield* Effect.promise(() =>
      run(process.execPath, dkvctl, "cert", "create", `--dir=${certs}`, `${seat.name}=localhost`)
    )
    yield* cluster.start(seat, [`--certs-dir=${certs}/${seat.name}`, "--client-tls=accept", "--client-cert=optional"])
    yield* ProcessDriver.leaderOf(cluster)
    const read = (name: string) => Fs.readFileSync(`${certs}/root/${name}`)
    const connect = (auth?: { username: string; password: string }) =>
      Effect.acquireRelease(
        Effect.sync(() =>
          new Etcd3({
            hosts: `https://localhost:${seat.clientAddress.split(":")[1]}`,
            grpcOptions: { "grpc.enable_http_proxy": 0 },
            credentials: {
              rootCertificate: read("ca.pem"),
              ...auth === undefined && { certChain: read("client.pem"), privateKey: read("client.key") }
            },
            ...auth && { auth }
          })
        ),
        (client) => Effect.sync(() => client.close())
      )
    const root = yield* connect()
    const shop = yield* connect({ username: "shop", password: "secret" })
    const stranger = yield* connect({ username: "shop", password: "wrong" })
    yield* Effect.promise(async () => {
      const role = await root.role("shop").create()
      await role.grant({ permission: "Readwrite", range: root.range({ prefix: "shop/" }) })
      await (await root.user("shop").create("secret")).addRole(role)
      await (await root.user("root").create("other")).addRole("root")
      await root.auth.authEnable()

      const watcher = await shop.watch().prefix("shop/open").withPreviousKV().create()
      const deleted = once(watcher, "delete")
      const lease = shop.lease(60)
      await lease.put("shop/open").value("yes")
      assert.strictEqual((await lease.keepaliveOnce()).TTL, "60")
      assert.strictEqual(await root.get("shop/open").string(), "yes")
      await lease.revoke()
      assert.strictEqual(String((await deleted)[1].value), "yes")
      await watcher.cancel()

      const add = () =>
        shop.stm({ retries: 50 }).transact(async (tx) =>
          tx.put("shop/sum").value((await tx.get("shop/sum").number() ?? 0) + 1)
        )
      await Promise.all(Array.from({ length: 5 }, add))
      assert.strictEqual(await shop.get("shop/sum").number(), 5)
      await shop.lock("shop/lock").do(() =>
        expect(root.lock("shop/lock").acquire()).rejects.toThrow(EtcdLockFailedError)
      )

      await expect(shop.put("other").value("").exec()).rejects.toThrow(EtcdPermissionDeniedError)
      await expect(stranger.get("shop/sum").exec()).rejects.toThrow(EtcdAuthenticationFailedError)
    })
  }), 120_000)
