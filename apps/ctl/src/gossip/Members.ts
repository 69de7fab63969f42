/** The state of a gossip member, and its synchronization with another one. */
import type { Sessions } from "@dkv/gossip"
import { hex } from "@dkv/gossip/client"
import { Address } from "@dkv/protocol"
import { Effect } from "effect"
import * as Answer from "../Answer.ts"
import { ExitCode } from "../ExitCode.ts"
import { Failure } from "../Failure.ts"
import type { Screen } from "../Screen.ts"
import type { Format } from "../Settings.ts"
import type { Connection } from "./Connection.ts"
import { printable, table, wrong } from "./Output.ts"

export const list = Effect.fnUntraced(function*({ format, status: { members } }: Connection) {
  if (members.length === 0) yield* Effect.logWarning("this member has gossip turned off, so it has no list of members")
  const rows = members.map((
    { address, distanceMillis: millis, name, state }
  ) => [name, address, state, millis === undefined ? "" : `${millis.toFixed(1)} ms`])
  yield* Answer.print(format, table(["name", "address", "state", "round trip"], rows, { members }))
})

export const status = ({ format, status: { digests, keyCount, members, name, root, ruleCount } }: Connection) => {
  const json = {
    name,
    root: hex(root),
    keyCount,
    ruleCount,
    aliveCount: members.filter(({ state }) => state === "alive").length,
    valuesDigest: hex(digests.values),
    rulesDigest: hex(digests.rules)
  }
  return Answer.print(format, table(["field", "value"], Object.entries(json).map((row) => row.map(String)), json))
}

export const sync = Effect.fnUntraced(function*({ client, format }: Connection, peer: string) {
  const address = Address.fromText(peer, 9021)
  if (!address?.port) return yield* wrong(`"${peer}" is no address: write HOST:PORT, for example 127.0.0.1:9021`)
  yield* report(format, yield* client.sync(Address.format({ ...address, host: address.host || "127.0.0.1" })))
})

/** Fails if items were refused, because the two members may then still differ. */
export const report: (format: Format, report: Sessions.Report) => Effect.Effect<void, Failure, Screen> = Effect
  .fnUntraced(function*(format, json) {
    const { receivedCount, refusal, refusedCount, sentCount } = json
    yield* Answer.printChange(format, {
      ...table(["received", "sent", "refused"], [[receivedCount, sentCount, refusedCount].map(String)], json),
      simple: `received ${receivedCount}, sent ${sentCount}, refused ${refusedCount}\n`
    })
    if (refusedCount === 0) return
    return yield* Failure.of(
      ExitCode.unknown,
      `the two may still differ: ${printable(refusal ?? "the peer refused items")}`
    )
  })
