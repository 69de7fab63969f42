/** Lists the parts of keys below a prefix. */
import { Client, type ClientError } from "@dkv/client"
import { KeyBounds } from "@dkv/protocol"
import { Effect } from "effect"
import * as Limits from "../base/Limits.ts"
import type { Store } from "./Store.ts"

/** What follows a prefix in the keys, up to the next slash. Each name takes one read. */
export const folders = Effect.fnUntraced(
  function*({ client }: Store, prefix: string): Effect.fn.Return<Array<string>, ClientError> {
    const endOf = (prefix: string): Uint8Array => KeyBounds.ofPrefix(Buffer.from(prefix)).end
    const names: Array<string> = []
    for (let from: Uint8Array = Buffer.from(prefix), reads = 0; reads < Limits.listMax; reads++) {
      const [first] = (yield* client.page({ from, to: endOf(prefix), limit: 1, keysOnly: true })).kvs
      if (first === undefined) break
      const name = /^[^/]*(?=\/)/.exec(Client.keyText(first.key).slice(prefix.length))?.[0]
      if (name !== undefined) names.push(name)
      from = name === undefined ? KeyBounds.successor(first.key) : endOf(`${prefix}${name}/`)
    }
    return names
  }
)
