/** What the commands that change users, roles and authorization have in common. */
import type { Admin } from "@dkv/protocol"
import { Effect } from "effect"
import { Argument } from "effect/cli"
import * as Answer from "../Answer.ts"
import * as Session from "../Session.ts"
import { UsageError } from "../Settings.ts"

export const role = Argument.String("role").pipe(Argument.withDescription("The name of the role"))

export const wrong = (message: string) => Effect.fail(new UsageError({ message }))

/** Makes a change, and prints what is the case now. */
export const change = (wanted: Admin.AccessChange, done: string) =>
  Session.run(Effect.fnUntraced(function*({ format }, cluster) {
    yield* cluster.changeAccess(wanted)
    yield* Answer.printChange(format, { simple: `${done}\n`, json: { done }, head: ["done"], rows: [[done]] })
  }))
