/** Opens and serves the links of a runner (`LinkFrames.ts`). It opens them only when it is invited, so an idle runner has none. */
import { Tunnels } from "@dkv/client/internal"
import { Deferred, Effect, FiberMap, type Scope } from "effect"
import * as Limits from "../../base/Limits.ts"
import * as Frames from "../../network/Frames.ts"
import type { Store } from "../../storage/Store.ts"
import * as LinkFrames from "./LinkFrames.ts"

export interface LinkDialer {
  /** Opens the missing links. */
  readonly invited: Effect.Effect<void>
  /** Asks the members to send no more requests, and waits until they have all replies. */
  readonly drain: Effect.Effect<void>
}

/** Starts the work on a request of this size. `reply` takes a `LinkFrames.Answer` as JSON. */
export type Receive = (request: LinkFrames.Request, bytes: number, reply: (text: string) => void) => void

const decodeRequests = Frames.decoder(LinkFrames.Requests)

export const make = Effect.fnUntraced(function*(
  { client }: Store,
  hello: LinkFrames.Hello,
  receive: Receive,
  unsentLengthMax: number
): Effect.fn.Return<LinkDialer, never, Scope.Scope> {
  const tunnels = Tunnels.of(client)
  const fibers = yield* FiberMap.make<string, void, never>()
  /** By endpoint, of the open links. */
  const outboxes = new Map<string, Frames.Outbox<string>>()
  let isStopping = false

  const serve = Effect.fnUntraced(function*(endpoint: string) {
    const lines = yield* Frames.open(yield* Effect.timeout(tunnels!.open(endpoint), Limits.handshakeMillis))
    const outbox = new Frames.Outbox<string>()
    yield* Effect.acquireRelease(
      Effect.sync(() => outboxes.set(endpoint, outbox)),
      () => Effect.sync(() => outboxes.delete(endpoint))
    )
    yield* lines.write(JSON.stringify(hello))
    const overfull = Deferred.makeUnsafe<never, Frames.Broken>()
    let unsentLength = 0
    const reply = (text: string): void => {
      if (outboxes.get(endpoint) !== outbox) return
      unsentLength += text.length
      if (unsentLength <= unsentLengthMax) outbox.push(text)
      else Deferred.doneUnsafe(overfull, Effect.fail(new Frames.Broken({ message: "the member reads no replies" })))
    }
    const take = (text: string): string => {
      unsentLength -= text.length
      return text
    }
    const read = Effect.flatMap(lines.read, (line) =>
      Effect.map(decodeRequests(line), ({ items }) => {
        if (items.length === 0) outbox.flush()
        for (const request of items) receive(request, line.length / items.length, reply)
      }))
    return yield* Effect.raceAllFirst([
      outbox.run(lines, () => ({ isStopping }), take),
      Effect.forever(read, { disableYield: true }),
      Deferred.await(overfull)
    ])
  }, Effect.scoped)

  const dial = (endpoint: string): Effect.Effect<unknown> => {
    // If the machine of the member has restarted, only a write shows that the connection is gone.
    outboxes.get(endpoint)?.flush()
    const link = Effect.catch(
      serve(endpoint),
      ({ message }) => Effect.logDebug(`there is no link to ${endpoint}, so its requests use the store: ${message}`)
    )
    return FiberMap.run(fibers, endpoint, link, { onlyIfMissing: true })
  }

  return {
    invited: Effect.suspend(() => Effect.forEach(isStopping ? [] : tunnels?.endpoints ?? [], dial, { discard: true })),
    drain: Effect.suspend(() => {
      isStopping = true
      for (const outbox of outboxes.values()) outbox.flush()
      const unopened = [...fibers].filter(([endpoint]) => !outboxes.has(endpoint))
      return Effect.andThen(
        Effect.forEach(unopened, ([endpoint]) => FiberMap.remove(fibers, endpoint)),
        FiberMap.awaitEmpty(fibers)
      )
    })
  }
})
