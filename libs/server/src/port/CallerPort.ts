/** Lets a handler use the client library with the rights of its caller. */
import { Loopback } from "@dkv/protocol"
import { Effect, Option } from "effect"
import type { Scope } from "effect"
import { type Caller, needsLogin, userOf } from "../auth/Caller.ts"
import { Identity } from "../auth/Identity.ts"
import { ofOtherMachine } from "../auth/PortAccess.ts"
import type { Gateways } from "../Gateways.ts"
import { peekSocket } from "./Peek.ts"

export const address = "this member"

/** A port within the process at `address`, until the scope closes. Its connections belong to the user of `caller`. */
export const open = Effect.fnUntraced(function*(
  gateways: Gateways["Service"],
  caller: Caller
): Effect.fn.Return<Loopback.Loopback["Service"], never, Scope.Scope> {
  const loopback = Loopback.make()
  const { remote } = caller
  const guard = needsLogin(caller) ? ofOtherMachine : undefined
  const identity = new Identity(userOf(caller), () => gateways.logins?.(), remote, guard)
  yield* loopback.serve(address, (connected) =>
    Effect.matchEffect(peekSocket(connected), {
      // The client has closed the connection before its first bytes.
      onFailure: () => Effect.void,
      onSuccess: ({ protocol, socket }) => {
        const gateway = protocol === "unknown" ? undefined : gateways.find(protocol)
        return gateway?.({ remote, socket, raw: Option.none(), closing: Effect.never, identity }) ?? Effect.void
      }
    }))
  return loopback
})
