/** Spreads user events and queries. A large one is only announced, and each member fetches it before it passes it on. */
import { Monotonic } from "@dkv/base"
import { Clock, Effect, FiberSet, Result, Semaphore } from "effect"
import type { Scope } from "effect"
import { GossipError, invalid } from "../GossipError.ts"
import * as Names from "../wire/Names.ts"
import { remember } from "../wire/Maps.ts"
import * as Warn from "../wire/Warn.ts"
import { Wire } from "../wire/Wire.ts"
import * as Calls from "./Calls.ts"
import * as Limits from "./Limits.ts"
import { encode, type Notice } from "./Message.ts"
import { Rumors } from "./Rumors.ts"

export interface Complete extends Notice {
  readonly payload: Uint8Array
}

export interface Notices {
  readonly rumors: Rumors<number>
  readonly publish: (notice: Omit<Complete, "origin">) => Effect.Effect<void, GossipError>
  /** `source` is the address of the member that has sent it. */
  readonly receive: (source: string, notice: Notice) => void
  /** The answer to a fetch. */
  readonly find: (id: number) => Calls.Messages
  readonly tick: () => void
}

export const make: (deliver: (notice: Complete) => void) => Effect.Effect<Notices, never, Wire | Scope.Scope> = Effect
  .fnUntraced(function*(deliver) {
    const wire = yield* Wire
    const clock = yield* Clock.Clock
    const warn = yield* Warn.make
    const run = yield* FiberSet.makeRuntime()
    const calls = yield* Semaphore.make(Limits.callsMax)
    const rumors = new Rumors<number>()
    const seen = new Map<number, true>()
    const held = new Map<number, { readonly notice: Complete; readonly untilMillis: number }>()
    /** The addresses that have announced each missing payload. */
    const missing = new Map<number, Set<string>>()
    let heldBytes = 0

    const drop = (id: number): void => {
      heldBytes -= held.get(id)!.notice.payload.length
      held.delete(id)
      rumors.remove(id)
    }
    const current = (id: number): Complete => {
      const { notice, untilMillis } = held.get(id)!
      return { ...notice, millis: Math.max(0, Math.floor(untilMillis - Monotonic.millis(clock))) }
    }
    const rumorOf = (id: number): Uint8Array => {
      const notice = current(id)
      return encode([notice.payload.length > Limits.inlineBytesMax ? { ...notice, payload: undefined } : notice])
    }

    const accept = (notice: Complete): void => {
      if (seen.has(notice.id) || held.has(notice.id)) return
      remember(seen, notice.id, true, Limits.seenNoticesMax)
      held.set(notice.id, { notice, untilMillis: Monotonic.millis(clock) + notice.millis })
      heldBytes += notice.payload.length
      rumors.add(notice.id, rumorOf(notice.id))
      while (held.size > Limits.noticesMax || heldBytes > Limits.noticesBytesMax) drop(held.keys().next().value!)
      deliver({ ...notice, payload: new Uint8Array(notice.payload) })
    }

    const fetch = Effect.fnUntraced(function*({ id, kind, name }: Notice, sources: ReadonlySet<string>) {
      let cause = "its senders no longer have it"
      for (const source of sources) {
        const result = yield* Effect.result(Calls.call(wire, source, [{ kind: "fetch", id }]))
        if (Result.isFailure(result)) cause = result.failure.message
        else {
          const [found] = result.success.answer
          if (found?.kind === kind && found.id === id && isComplete(found)) return accept(found)
        }
      }
      warn(`The gossip ${kind} "${name}" was not fetched: ${cause}`)
    })

    return {
      rumors,
      publish: Effect.fnUntraced(function*(notice) {
        const { kind, name, payload } = notice
        if (!Names.isName(name)) return yield* invalid(`The name of the ${kind} is not valid: ${Names.nameRule}`)
        if (payload.length > Limits.payloadBytesMax) {
          return yield* invalid(`The ${kind} has ${payload.length} bytes, and the limit is ${Limits.payloadBytesMax}`)
        }
        if (rumors.size >= Limits.waitingNoticesMax) {
          return yield* new GossipError({
            reason: "Busy",
            message: "Too many events and queries wait: try again later"
          })
        }
        accept({ ...notice, origin: wire.self, payload: new Uint8Array(payload) })
      }),
      receive: (source, notice) => {
        if (seen.has(notice.id)) return
        if (isComplete(notice)) return accept(notice)
        const sources = missing.get(notice.id) ?? new Set()
        if (sources.size < Limits.sourcesMax) sources.add(source)
        if (missing.has(notice.id) || missing.size === Limits.noticesMax) return
        missing.set(notice.id, sources)
        run(Effect.ensuring(calls.withPermit(fetch(notice, sources)), Effect.sync(() => missing.delete(notice.id))))
      },
      find: (id) => held.has(id) ? [current(id)] : [],
      tick: () => {
        if (held.size === 0) return
        const now = Monotonic.millis(clock)
        for (const [id, { untilMillis }] of held) if (untilMillis <= now) drop(id)
        rumors.update(rumorOf)
      }
    }
  })

const isComplete = (notice: Notice): notice is Complete => notice.payload !== undefined
