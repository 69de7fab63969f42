/**
 * Keeps one connection for all watches of a client, while there are any. If the member fails, or does not confirm any more
 * that it follows the cluster, all watches continue on the next endpoint, each from its next revision.
 */
import { Frame, Limits as WireLimits, Signal, WatchCodec } from "@dkv/protocol"
import type { Watch as Wire } from "@dkv/protocol"
import { Deferred, Effect, Random } from "effect"
import type { Scope } from "effect"
import type { Socket } from "effect/socket"
import { ClientError, unavailable } from "../ClientError.ts"
import type { Greeter } from "../connection/Greeter.ts"
import type { Greeted } from "../connection/Greeting.ts"
import * as Limits from "../Limits.ts"
import { OpenWatch } from "./OpenWatch.ts"
import { ReceivedChange } from "./ReceivedChange.ts"
import { describe } from "../connection/SocketTrouble.ts"
import { Compacted } from "./Watch.ts"

export interface Watches {
  /** Begins a watch, which ends with the scope. Fails if no member serves it in time. */
  readonly open: (
    request: Omit<Wire.Watch, "id">,
    times: { readonly timeoutMillis: number; readonly silenceMillisMax: number }
  ) => Effect.Effect<OpenWatch, ClientError | Compacted, Scope.Scope>
}

/** `endpoint` is the one that calls use, where the first connection goes. */
export const make = Effect.fnUntraced(function*(
  endpoints: ReadonlyArray<string>,
  endpoint: () => string,
  greeter: Greeter,
  now: () => number
): Effect.fn.Return<Watches, never, Scope.Scope> {
  /** Those that the member serves, or has to serve, by id. */
  const served = new Map<number, OpenWatch>()
  /** These, and those whose program has to take what waits first. */
  const all = new Set<OpenWatch>()
  /** Those that fail if no member confirms them, with the time after which they do. */
  const impatient = new Map<OpenWatch, number>()
  const impatientAdded = new Signal()
  const wanted = new Signal()
  const written = new Signal()
  /** Undefined without a connection. */
  let outgoing: Array<Uint8Array> | undefined
  let nextId = 1
  let trouble = "no member has answered"
  let isClosed = false

  const send = (frame: Uint8Array): void => {
    if (outgoing === undefined) return
    outgoing.push(frame)
    written.raise()
  }

  /** Asks a member to serve the watch from its next revision on. */
  const begin = (watch: OpenWatch): void => {
    if (isClosed) return watch.fail(unavailable("the client is closed"))
    watch.id = nextId
    nextId = nextId === 0xffff_ffff ? 1 : nextId + 1
    watch.isParked = false
    watch.confirmedAt = now()
    served.set(watch.id, watch)
    send(WatchCodec.encodeBegin(watch.wanted))
    wanted.raise()
  }

  const end = (watch: OpenWatch): void => {
    if (served.delete(watch.id)) send(WatchCodec.encodeEnd(watch.id))
  }

  const finish = (watch: OpenWatch, error: ClientError | Compacted): void => {
    served.delete(watch.id)
    watch.fail(error)
  }

  /** The cluster of the last connection. */
  let cluster: string | undefined
  const join = (name: string): void => {
    const isOther = cluster !== undefined && cluster !== name
    cluster = name
    if (!isOther) return
    const message = "another cluster answers now, or one with new data: read the keys again, and watch from there"
    for (const watch of all) if (watch.next > 0) finish(watch, new Compacted({ message, afterRevision: 0 }))
  }

  const receive = (delivery: Wire.Delivery): void => {
    if (delivery._tag === "Cluster") return join(delivery.name)
    if (delivery._tag === "Progress") {
      const except = new Set(delivery.except)
      const at = now()
      for (const [id, watch] of served) {
        if (watch.isServed) watch.confirmedAt = at
        if (watch.isServed && !except.has(id)) watch.reach(delivery.revision)
      }
      return
    }
    if (delivery._tag === "Changes") return receiveChanges(delivery)
    const watch = served.get(delivery.id)
    if (watch === undefined) return
    switch (delivery._tag) {
      case "Begun":
        return watch.begin(delivery.revision)
      case "Refused":
        return finish(watch, new ClientError({ reason: "Invalid", message: delivery.message }))
      case "Denied":
        return finish(
          watch,
          new ClientError({ reason: "Invalid", message: delivery.message, detail: "PermissionDenied" })
        )
      case "Compacted":
        return finish(
          watch,
          new Compacted({
            message: `the changes from revision ${watch.next} on are compacted up to revision ${delivery.revision}: ` +
              "read the keys again, and watch from there",
            afterRevision: delivery.revision - 1
          })
        )
    }
  }

  /** Watches with changes of the revision that comes in parts. */
  const partial = new Set<OpenWatch>()
  const receiveChanges = ({ changes, more, revision }: Extract<Wire.Delivery, { readonly _tag: "Changes" }>): void => {
    for (const change of changes) {
      const received = new ReceivedChange(change)
      for (const id of change.ids) {
        const watch = served.get(id)
        if (watch === undefined) continue
        watch.add(received)
        partial.add(watch)
      }
    }
    if (more) return
    for (const watch of partial) {
      watch.reach(revision)
      if (!watch.isFull) continue
      end(watch)
      watch.isParked = true
    }
    partial.clear()
  }

  const read = Effect.fnUntraced(function*(pull: Greeted["pull"], heard: () => void, answered: () => void) {
    const decoder = new Frame.Decoder(WireLimits.replyBytesMax)
    let ended: string | undefined
    while (ended === undefined) {
      const chunks = yield* pull
      heard()
      for (const chunk of chunks) {
        const violation = decoder.push(chunk, (frame) => {
          const delivery = WatchCodec.decode(frame)
          if ("code" in delivery) ended ??= delivery.message
          else {
            answered()
            receive(delivery)
          }
        })
        ended ??= violation?.message
      }
    }
    return yield* unavailable(ended)
  })

  const write = (writer: Socket.Writer): Effect.Effect<never, Socket.SocketError> =>
    Effect.suspend(() => {
      const [first, ...rest] = outgoing ?? []
      if (first === undefined) return Effect.andThen(written.wait, Effect.yieldNow)
      outgoing = []
      return writer.writeAll([first, ...rest])
    }).pipe(Effect.forever)

  /** Serves all watches on one connection, until it fails or there are no watches. */
  const serve = Effect.fnUntraced(function*(to: string, answered: () => void) {
    const { pull, writer } = yield* greeter.open(to, "watch")
    let heardAt = now()
    let usedAt = now()
    outgoing = Array.from(served.values(), (watch) => WatchCodec.encodeBegin(watch.wanted))
    partial.clear()
    const check = Effect.gen(function*() {
      while (true) {
        yield* Effect.sleep(Limits.watchSilenceMillis / 5)
        if (served.size > 0) usedAt = now()
        else if (now() - usedAt > Limits.watchIdleMillis) return
        if (now() - heardAt > Limits.watchSilenceMillis) {
          return yield* unavailable(`the member has not confirmed its watches for ${Limits.watchSilenceMillis} ms`)
        }
      }
    })
    yield* Effect.raceAllFirst([
      read(pull, () => void (heardAt = now()), answered),
      write(writer),
      check
    ]).pipe(Effect.catchTag("SocketError", (error) => Effect.fail(unavailable(describe(error)))))
  }, Effect.scoped)

  const untilWanted: Effect.Effect<void> = Effect.suspend(() =>
    served.size > 0 ? Effect.void : Effect.andThen(wanted.wait, untilWanted)
  )

  const run = Effect.gen(function*() {
    /** Undefined for the endpoint that calls use. */
    let position: number | undefined
    let failures = 0
    let refusals = 0
    while (true) {
      yield* untilWanted
      position ??= Math.max(0, endpoints.indexOf(endpoint()))
      const to = endpoints[position]!
      const result = yield* serve(to, () => {
        failures = 0
        refusals = 0
      }).pipe(
        Effect.catchDefect((defect) => Effect.fail(unavailable(`the connection broke: ${String(defect)}`))),
        Effect.result
      )
      outgoing = undefined
      if (result._tag === "Success") {
        position = undefined
        continue
      }
      trouble = `${to}: ${result.failure.message}`
      position = (position + 1) % endpoints.length
      refusals = result.failure.reason === "Incompatible" ? refusals + 1 : 0
      if (refusals >= endpoints.length) {
        const { detail } = result.failure
        const message = detail === undefined ? `${trouble}: this member may be too old for watches` : trouble
        const error = new ClientError({ reason: "Incompatible", message, ...detail !== undefined && { detail } })
        // A member that has served a watch knows watches. What answers in its place now is not ready, or will be replaced.
        for (const watch of [...served.values()]) if (detail !== undefined || !watch.hasBegun) finish(watch, error)
      }
      const doublings = Math.floor(failures++ / endpoints.length)
      const waitMillis = Math.min(Limits.backoffMinMillis * 2 ** doublings, Limits.backoffMaxMillis)
      yield* Effect.sleep(Math.ceil(waitMillis * (0.5 + 0.5 * (yield* Random.next))))
    }
  })

  const endUnconfirmed = Effect.gen(function*() {
    while (impatient.size === 0) yield* impatientAdded.wait
    yield* Effect.sleep(Limits.watchCheckMillis)
    const at = now()
    for (const [watch, millis] of [...impatient]) {
      if (!served.has(watch.id) || at - watch.confirmedAt <= millis) continue
      end(watch)
      watch.fail(unavailable(`no member has confirmed the watch for ${millis} ms (last failure: ${trouble})`))
    }
  })

  yield* Effect.addFinalizer(() =>
    Effect.sync(() => {
      isClosed = true
      for (const watch of all) watch.fail(unavailable("the client was closed"))
    })
  )
  yield* Effect.forkScoped(run)
  yield* Effect.forkScoped(Effect.forever(endUnconfirmed))

  return {
    open: (request, { silenceMillisMax, timeoutMillis }) =>
      Effect.gen(function*() {
        if (isClosed) return yield* unavailable("the client is closed")
        const watch = yield* Effect.acquireRelease(
          Effect.sync(() => {
            const watch = new OpenWatch(request, begin)
            all.add(watch)
            begin(watch)
            if (silenceMillisMax < Infinity) {
              impatient.set(watch, silenceMillisMax)
              impatientAdded.raise()
            }
            return watch
          }),
          (watch) =>
            Effect.sync(() => {
              all.delete(watch)
              impatient.delete(watch)
              end(watch)
            })
        )
        yield* Effect.timeoutOrElse(Deferred.await(watch.begun), {
          duration: timeoutMillis,
          orElse: () => Effect.fail(unavailable(`the watch has not begun within ${timeoutMillis} ms: ${trouble}`))
        })
        return watch
      })
  }
})
