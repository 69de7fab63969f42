/** Adds a member with addresses as an HTTP client has typed them. */
import type { Status } from "@dkv/http2"
import { Address } from "@dkv/protocol"
import type { Admin } from "@dkv/protocol"
import { Effect, Option } from "effect"
import type * as Backend from "../backend/Backend.ts"
import * as Limits from "../Limits.ts"
import { invalid } from "./Failures.ts"
import * as HttpCalls from "./HttpCalls.ts"

export interface Options {
  readonly name: string
  readonly peerAddress: string
  readonly clientAddress?: string
  readonly id?: string
  readonly learnerOnly?: boolean
  readonly witness?: boolean
}

export const join = Effect.fnUntraced(function*(
  { members }: Backend.Calls,
  { clientAddress, id, learnerOnly = false, name, peerAddress, witness = false }: Options
): Effect.fn.Return<Admin.MemberView, Status.Status> {
  return yield* HttpCalls.orAdminStatus(members.join({
    name,
    id: Option.fromUndefinedOr(id),
    peerAddress: yield* addressOf(peerAddress),
    clientAddress: clientAddress ? yield* addressOf(clientAddress) : "",
    learnerOnly,
    witness
  }))
})

const addressOf = (text: string): Effect.Effect<string, Status.Status> => {
  const address = text.length > Limits.nameBytesMax ? undefined : Address.fromText(text, 0)
  return address === undefined || address.host === "" || (address.port === 0 && !Address.isPath(address.host))
    ? Effect.fail(invalid(`"${text.slice(0, 100)}" is no address: write HOST:PORT`))
    : Effect.succeed(Address.format(address))
}
