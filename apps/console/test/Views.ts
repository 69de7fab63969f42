/** Every view of the shop, with a text that shows that it has loaded. */

export const all = [
  ["cluster", "cluster", "3 of 3 voters up"],
  ["folder", "keys?prefix=config/", "log-level"],
  ["key", "keys?key=config/checkout", "sandbox"],
  ["history", "keys?key=config/checkout&view=history", "Version 3"],
  ["new-key", "keys?prefix=config/&view=new", "Save"],
  ["locks", "coordination", "Waiting 2"],
  ["leases", "coordination?view=leases", "services/web/web-3"],
  ["lease", "coordination?view=leases&lease=2", "jobs/backup/2"],
  ["kubernetes", "keys?key=/registry/deployments/shop/web", "shop/web:1.4"],
  ["overview", "actors?prefix=shop/", "Latest runs"],
  ["runners", "actors?prefix=shop/&view=runners", "Shards by owner"],
  ["states", "actors?prefix=shop/&view=states", "coffee"],
  ["actor", "actors?prefix=shop/&view=states&type=Stock&id=tea", `{"count": 50}`],
  ["workflows", "workflows?prefix=shop/&name=Order", "coffee"],
  ["workflow", "actors?prefix=shop/&view=workflows&name=Order&id=order-18", "Waiting for the event"],
  ["queue", "workflows?prefix=shop/&label=topic=tea", "for the limit advisers"],
  ["queued-run", "workflows?prefix=shop/&name=Advice&id=chat-2", "Waiting for the limit"],
  ["stream", "workflows?prefix=shop/&name=Advice&id=chat-1", "Failed attempt"],
  ["failed", "actors?prefix=shop/&view=failed", "the scanner does not answer"],
  ["gossip", "gossip", "Alive"],
  ["signed-value", "gossip?view=values&key=/shop/prices/tea", "/shop/prices/*"],
  ["users", "users", "keys that begin with"]
].map(([name, address, text]) => ({ name: name!, address: address!, text: text! }))

export const screens = [
  { name: "wide-light", viewport: { width: 1280, height: 800 }, colorScheme: "light" },
  { name: "wide-dark", viewport: { width: 1280, height: 800 }, colorScheme: "dark" },
  { name: "phone-light", viewport: { width: 375, height: 740 }, colorScheme: "light" },
  { name: "phone-dark", viewport: { width: 375, height: 740 }, colorScheme: "dark" }
] as const
