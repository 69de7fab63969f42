/** Serves the calls that arrive at a runner on a connection (`Frames.ts`). */
import { Client } from "@dkv/client"
import { Monotonic } from "@dkv/protocol"
import { Deferred, Effect, Option, Random } from "effect"
import type { Socket } from "effect/socket"
import type { Host } from "../host/Host.ts"
import { type Call, putOff } from "../host/Job.ts"
import { CallReceipts } from "@dkv/shards/storage/CallReceipts"
import * as Limits from "@dkv/shards/base/Limits"
import * as Frames from "@dkv/shards/network/Frames"
import type { Handler } from "@dkv/shards/network/Transport"
import { untilAnswered } from "@dkv/shards/base/Retries"
import type { Store } from "@dkv/shards/storage/Store"
import { hashOf } from "./Credential.ts"

const noRight = "the caller has not shown that it may write the keys of the application"

export const make = (store: Store, host: Host, leaseMillis: number, heldBytesMax: number): Handler => {
  /** Of the calls of all connections that have no answer. */
  let heldBytes = 0

  const serve = Effect.fnUntraced(function*(socket: Socket.Socket) {
    const now = yield* Monotonic.reader
    const lines = yield* Frames.open(socket)
    const { created, key, lease, readCredential } = yield* Effect.timeout(
      admit(store, lines, leaseMillis),
      Limits.connectionIdleMillis
    )
    const closed = yield* Deferred.make<void>()
    const receipts = new CallReceipts(key, created, lease, () => Deferred.doneUnsafe(closed, Effect.void))
    yield* Effect.addFinalizer(() => Effect.sync(() => receipts.close()))
    const outbox = new Frames.Outbox<string>()

    /** Checks in a row that found the same credential. None ends during an outage. */
    let [unchanged, revision] = [0, yield* readCredential]
    const check = Effect.gen(function*() {
      const found = yield* Effect.delay(readCredential, Limits.credentialMillis)
      if (found !== revision) unchanged = 0
      // Under an alarm no user can write, and calls that only read go on.
      else if (unchanged === 0 || (yield* untilAnswered(store.client.alarms())).length === 0) unchanged++
      revision = found
    })

    const receive = (line: string): void => {
      const { items, seen } = JSON.parse(line) as Frames.Calls
      const bytes = Math.ceil(line.length / items.length) + Limits.messageOverheadBytes
      receipts.acknowledged = seen
      if (items.length === 0) outbox.flush()
      for (const [number, deadline, , [entityType, entityId, group, id, message, trace, callId]] of items) {
        if ([entityType, entityId, message.name, message.key ?? ""].some((text) => typeof text !== "string")) {
          throw new Error("a call is malformed")
        }
        const call: Call = {
          _tag: "Call",
          id: callId,
          address: { shardId: { group, id }, entityType, entityId },
          trace: trace ?? undefined,
          message,
          deadline,
          receipts,
          number,
          after: 0,
          answer: (json) => {
            heldBytes -= bytes
            if (receipts.isClosed) return
            receipts.answered++
            outbox.push(`[${number},${json}]`)
          }
        }
        heldBytes += bytes
        if (unchanged >= Limits.credentialChecksMax) putOff(call, noRight)
        // With little memory, one large call may be above the limit.
        else if (heldBytes > Math.max(heldBytesMax, bytes)) putOff(call, "the runner has too many calls")
        else host.call(call)
      }
    }

    yield* Effect.raceAllFirst([
      outbox.run(lines, () => ({ now: Math.floor(now()), trouble: host.trouble() }), (json) => json),
      Effect.forever(Effect.map(lines.read, receive), { disableYield: true }),
      Effect.forever(check),
      Deferred.await(closed)
    ])
  }, Effect.scoped)

  return (socket) =>
    serve(socket).pipe(
      // The caller connects again, and reports a lasting cause.
      Effect.catch(({ message }) => Effect.logDebug(`a connection for calls has ended: ${message}`)),
      Effect.catchDefect((defect) => Effect.logWarning("closed a connection for calls", defect))
    )
}

/** The handshake. `readCredential` returns the revision of the caller's credential. */
const admit = Effect.fnUntraced(function*({ client, layout }: Store, lines: Frames.Lines, leaseMillis: number) {
  if ((yield* lines.read) !== Frames.hello) {
    return yield* new Frames.Broken({ message: "the caller has another protocol" })
  }
  const challenge = Math.abs(yield* Random.nextInt).toString(36)
  yield* lines.write(
    JSON.stringify({ challenge, leaseMillis, now: yield* Monotonic.now } satisfies typeof Frames.Welcome.Type)
  )
  const { lease, token } = yield* Frames.expect(lines, Frames.Proof)
  const read = (key: string, value: string) =>
    Effect.flatMap(
      untilAnswered(client.get(key)),
      (found) =>
        Option.isSome(found) && Client.text(found.value.value) === value
          ? Effect.succeed(found.value)
          : Effect.fail(new Frames.Broken({ message: noRight }))
    )
  const key = layout.connection(lease, challenge)
  const readCredential = Effect.map(read(layout.credential(lease), hashOf(token)), ({ modRevision }) => modRevision)
  return { key, lease, created: (yield* read(key, "")).createRevision, readCredential }
})
