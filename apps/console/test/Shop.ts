/** What the tests and the screenshots show: keys, locks, users, and signed values. */
import { Entity, type GossipClient } from "@dkv/gossip/client"
import { Effect } from "effect"
import * as Fs from "node:fs"

/** `line` is the method and the path. */
export type Rest = (line: string, json?: unknown) => Promise<any>

export const settings = { currency: "EUR", retries: 3, payment: { provider: "sandbox", timeoutMillis: 2500 } }

export const fill = async (rest: Rest): Promise<void> => {
  const put = (key: string, value: string, more = {}) => rest(`PUT /v1/kv/${key}`, { value, ...more })
  for (const retries of [1, 2, 3]) await put("config/checkout", JSON.stringify({ ...settings, retries }))
  for (const name of ["banner", "features/search", "features/wishlist", "limits", "log-level"]) {
    await put(`config/${name}`, "on")
  }
  const objects = JSON.parse(Fs.readFileSync(new URL("kubernetes.json", import.meta.url), "utf8"))
  await rest("POST /v1/txn", {
    then: Object.entries(objects).map(([key, valueBase64]) => ({ put: { key, valueBase64 } }))
  })
  for (const id of [1, 2, 3]) {
    await rest("POST /v1/leases", { id, ttl: `${id}h` })
    await put(`services/web/web-${id}`, `10.0.0.${id}:8080`, { lease: id })
    await put(`scheduler/${id}`, `web-${id}`, { lease: id })
  }
  await rest("POST /v1/locks/jobs/backup", { lease: 2 })
  for (const name of ["root", "reader"]) await rest("POST /v1/users", { name, password: `${name}-secret` })
  await rest("POST /v1/roles", { name: "config" })
  await rest("POST /v1/roles/config/grant", { kind: "read", prefix: "config/" })
  await rest("PUT /v1/users/reader/roles/config")
  await rest("PUT /v1/users/root/roles/root")
}

export const sign = Effect.fnUntraced(function*(tree: GossipClient.GossipClient["Service"], root: Entity.Entity) {
  const [team, service] = [Entity.generate(), Entity.generate()]
  yield* tree.grant(root, { holder: team.publicKey, pattern: "/shop/**", mayPassOn: true })
  yield* tree.grant(team, { holder: service.publicKey, pattern: "/shop/prices/*", lifetime: "30 days" })
  yield* tree.set(service, "/shop/prices/tea", `{"cents":350}`)
  yield* tree.set(team, "/shop/open", "yes")
})
