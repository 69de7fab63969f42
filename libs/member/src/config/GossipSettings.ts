/** The settings of gossip in a member. */
import { Address } from "@dkv/protocol"
import { Result, Schema } from "effect"
import { isSet, wrong } from "./GivenSettings.ts"
import type { Given, MemberConfigError } from "./GivenSettings.ts"
import { keys } from "./MemberSettings.ts"

export const defaultPort = 9021
export const defaultControlPort = 9022

export const Gossip = Schema.Struct({
  root: Schema.String,
  listenAddress: Schema.String,
  advertiseAddress: Schema.optionalKey(Schema.String),
  controlAddress: Schema.String,
  join: Schema.Array(Schema.String),
  keyRingFile: Schema.optionalKey(Schema.String)
})
export type Gossip = typeof Gossip.Type

export const read = (given: Given): Result.Result<{ readonly gossip?: Gossip }, MemberConfigError> =>
  Result.gen(function*() {
    if (!(yield* isSet(given, "gossip"))) {
      const idle = keys.find((key) => given.has(key) && given.from(key).startsWith("--gossip-"))
      return idle === undefined || given.has("gossip") ? {} : yield* wrong(`${given.from(idle)} needs --gossip: add it`)
    }
    const typed = (key: typeof keys[number], text = given.text(key)) => ({ text, from: given.from(key) })
    const hasRing = given.has("gossipKeyringFile")
    const listen = typed("gossipListenAddress")
    const listenAddress = yield* addressOf(listen, defaultPort, hasRing ? "" : undefined)
    const controlAddress = yield* addressOf(typed("gossipControlAddress"), defaultControlPort)
    const join = yield* Result.all(
      given.items("gossipJoin").map((text) => addressOf(typed("gossipJoin", text), defaultPort))
    )
    return {
      gossip: {
        root: given.text("gossipRootKey"),
        listenAddress,
        controlAddress,
        join,
        ...given.has("gossipAdvertiseAddress") && { advertiseAddress: given.text("gossipAdvertiseAddress") },
        ...hasRing && { keyRingFile: given.text("gossipKeyringFile") }
      }
    }
  })

/** `HOST:PORT` from an address as typed, in which either may be missing. */
export const addressOf = (
  { from, text }: { readonly from: string; readonly text: string },
  port: number,
  host = "127.0.0.1"
): Result.Result<string, MemberConfigError> => {
  const address = Address.fromText(text, port)
  return address === undefined || address.port === 0
    ? wrong(`${from} "${text}" is no address: write HOST:PORT, for example 127.0.0.1:${port}`)
    : Result.succeed(Address.format({ ...address, host: address.host || host }))
}

/** The variables that give the same configuration. */
export const toVariables = (gossip: Gossip): Readonly<Record<string, string>> => ({
  DKV_GOSSIP: "true",
  DKV_GOSSIP_ROOT_KEY: gossip.root,
  DKV_GOSSIP_LISTEN_ADDRESS: gossip.listenAddress,
  DKV_GOSSIP_CONTROL_ADDRESS: gossip.controlAddress,
  ...gossip.join.length > 0 && { DKV_GOSSIP_JOIN: gossip.join.join(",") },
  ...gossip.advertiseAddress !== undefined && { DKV_GOSSIP_ADVERTISE_ADDRESS: gossip.advertiseAddress },
  ...gossip.keyRingFile !== undefined && { DKV_GOSSIP_KEYRING_FILE: gossip.keyRingFile }
})
