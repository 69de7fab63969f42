import { assert, it } from "@effect/vitest"
import { Result, Schema } from "effect"
import * as MemberConfig from "../../src/config/MemberConfig.ts"

const decode = Schema.decodeSync(MemberConfig.schema)

it("gossip is off by default, and on loopback when it is turned on", () => {
  assert.isUndefined(decode({ DKV_GOSSIP_JOIN: "a" }).gossip)
  assert.deepEqual(decode({ DKV_GOSSIP: "true" }).gossip, {
    root: "root_key.pem",
    listenAddress: "127.0.0.1:9021",
    controlAddress: "127.0.0.1:9022",
    join: []
  })
})

it("a gossip port alone means all interfaces only with a key ring, and a control port never", () => {
  const ports = { DKV_GOSSIP: "1", DKV_GOSSIP_LISTEN_ADDRESS: "7", DKV_GOSSIP_CONTROL_ADDRESS: ":8" }
  assert.strictEqual(decode(ports).gossip?.listenAddress, "127.0.0.1:7")
  const config = decode({
    ...ports,
    DKV_GOSSIP_KEYRING_FILE: "ring",
    DKV_GOSSIP_JOIN: "a, b:7",
    DKV_GOSSIP_ADVERTISE_ADDRESS: "c"
  })
  assert.deepInclude(config.gossip, { listenAddress: ":7", controlAddress: "127.0.0.1:8", join: ["a:9021", "b:7"] })
  assert.deepEqual(decode(MemberConfig.toVariables(config)).gossip, config.gossip)
})

it("a flag of gossip needs --gossip", () => {
  const result = MemberConfig.fromTyped({ gossipJoin: { text: "a", from: "--gossip-join" } })
  assert.include(Result.getOrThrow(Result.flip(result)).message, "needs --gossip")
})
