/** Every view of the shop, with a text that shows that it has loaded. */
import type { Stage } from "./Stage.ts"

export const of = async ({ rest }: Stage): Promise<ReadonlyArray<{ name: string; address: string; text: string }>> => {
  const { items } = await rest("GET /v1/actors/workflows?prefix=shop/")
  const { id } = items.find(({ payload }: any) => payload.item === "tea")
  return [
    ["cluster", "cluster", "3 of 3 voters up"],
    ["folder", "keys?prefix=config/", "log-level"],
    ["key", "keys?key=config/checkout", "sandbox"],
    ["history", "keys?key=config/checkout&view=history", "Version 3"],
    ["new-key", "keys?prefix=config/&view=new", "Save"],
    ["locks", "coordination", "Waiting 2"],
    ["leases", "coordination?view=leases", "services/web/web-3"],
    ["lease", "coordination?view=leases&lease=2", "jobs/backup/2"],
    ["runners", "actors?prefix=shop/", "Shards by owner"],
    ["states", "actors?prefix=shop/&view=states", "coffee"],
    ["actor", "actors?prefix=shop/&view=states&type=Stock&id=tea", `{"count":50}`],
    ["workflows", "actors?prefix=shop/&view=workflows", "coffee"],
    ["workflow", `actors?prefix=shop/&view=workflows&name=Order&id=${id}`, "packing"],
    ["failed", "actors?prefix=shop/&view=failed", "the scanner does not answer"],
    ["gossip", "gossip", "Alive"],
    ["signed-value", "gossip?view=values&key=/shop/prices/tea", "/shop/prices/*"],
    ["users", "users", "keys that begin with"]
  ].map(([name, address, text]) => ({ name: name!, address: address!, text: text! }))
}

export const screens = [
  { name: "wide-light", viewport: { width: 1280, height: 800 }, colorScheme: "light" },
  { name: "wide-dark", viewport: { width: 1280, height: 800 }, colorScheme: "dark" },
  { name: "phone-light", viewport: { width: 375, height: 740 }, colorScheme: "light" },
  { name: "phone-dark", viewport: { width: 375, height: 740 }, colorScheme: "dark" }
] as const
