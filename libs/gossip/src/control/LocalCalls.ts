/** The calls of the member in this process. */
import { Effect, Layer, Option } from "effect"
import { Members } from "../members/Members.ts"
import { Sessions } from "../sync/Sessions.ts"
import { Replica } from "../tree/Replica.ts"
import { Wire } from "../wire/Wire.ts"
import { Calls } from "./Calls.ts"
import * as LocalReads from "./LocalReads.ts"
import * as LocalWrites from "./LocalWrites.ts"

/** It lists `Members`, if that service is there. */
export const layer: Layer.Layer<Calls, never, Replica | Sessions | Wire> = Layer.effect(
  Calls,
  Effect.gen(function*() {
    const replica = yield* Replica
    const { self } = yield* Wire
    const { sync } = yield* Sessions
    const members = yield* Effect.serviceOption(Members)
    const { authority, rules, values } = replica.content
    const status = Effect.gen(function*() {
      const found = {
        name: self.name,
        root: authority.root.id,
        digests: replica.digests(),
        ruleCount: rules.entries.size,
        keyCount: values.entries.size,
        members: Option.isSome(members) ? yield* members.value.list : []
      }
      // A read after this call must find all that the digests cover.
      yield* replica.stored
      return found
    })
    return { ...LocalReads.make(replica), ...LocalWrites.make(replica), status, sync }
  })
)
