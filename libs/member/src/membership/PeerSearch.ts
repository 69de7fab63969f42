/** Finds the members of this cluster among some addresses. */
import type { Control } from "@dkv/transport"
import { Effect, Option } from "effect"
import * as ControlMessage from "../control/ControlMessage.ts"
import type { Initialised } from "../control/ControlMessage.ts"
import * as Limits from "../Limits.ts"
import type { MemberIdentity } from "../identity/MemberIdentity.ts"
import { ask } from "../control/Peers.ts"

/** A member of this cluster, and an address at which it answers. */
export interface Found {
  readonly address: string
  readonly answer: Initialised
}

/** Asks at each address which member answers there, and returns those that belong to this cluster. */
export const find = Effect.fnUntraced(function*(self: MemberIdentity, addresses: Iterable<string>): Effect.fn.Return<
  ReadonlyArray<Found>,
  never,
  Control.Control
> {
  const { clusterId, memberId } = self.record()
  const request = { _tag: "Probe", version: ControlMessage.version, name: self.options.name, memberId } as const
  const answers = yield* Effect.forEach(
    addresses,
    (address) =>
      Effect.map(Effect.option(ask(address, request, Limits.probeTimeoutMillis)), (answer) => ({ address, answer })),
    { concurrency: "unbounded" }
  )
  return answers.flatMap(({ address, answer }) =>
    Option.isSome(answer) && answer.value._tag === "Initialised" &&
      answer.value.clusterId === Option.getOrUndefined(clusterId)
      ? [{ address, answer: answer.value }]
      : []
  )
})
