/** What the commands that change users, roles and authorization have in common. */
import type { Admin } from "@dkv/protocol"
import { Effect } from "effect"
import * as Answer from "../Answer.ts"
import * as Params from "../Params.ts"
import * as Session from "../Session.ts"

export const role = Params.argument("role", "The name of the role")

/** Makes a change, and prints what is the case now. */
export const change = (wanted: Admin.AccessChange, done: string) =>
  Session.run(Effect.fnUntraced(function*({ format }, cluster) {
    yield* cluster.changeAccess(wanted)
    yield* Answer.printChange(format, { simple: `${done}\n`, json: { done }, head: ["done"], rows: [[done]] })
  }))
