/**
 * Sends the load to dkv through `@dkv/client`, as a normal program does: one client with the addresses of all members,
 * and one fiber per caller.
 */
import { Client, Transaction } from "@dkv/client"
import type { ClientError } from "@dkv/client"
import { Context, Effect, Fiber, Layer, Option } from "effect"
import { performance } from "node:perf_hooks"
import { keys } from "../Limits.ts"
import type { Driver } from "./Driver.ts"
import { DriverError } from "./Driver.ts"
import type { Meter } from "./Meter.ts"
import type { DkvOperation } from "./Workload.ts"
import { keyOf, secondPrefix, value } from "./Workload.ts"

type Member = Client.Client["Service"]

/** What the transactions of one driver remember from call to call. Mutable. */
interface Memory {
  /** The last known revision of each key that is updated. 0: there is no such key yet. */
  readonly revisions: Float64Array
  clearedRanges: number
}

/** Updates have keys of their own, so that no put changes their revisions. */
const updatedPrefix = Buffer.from("u")

const failed = (message: string, cause?: unknown): DriverError => new DriverError({ message, cause })

/** A call has as few steps as possible, because the generator shares the processors with the members. */
const once = (
  client: Member,
  operation: DkvOperation,
  sequence: number,
  memory: Memory
): Effect.Effect<unknown, DriverError> => {
  const key = keyOf(sequence)
  switch (operation) {
    case "put":
      return Effect.mapError(client.put(key, value), asDriverError)
    case "get":
      return Effect.flatMap(
        Effect.mapError(client.get(key), asDriverError),
        (found) => Option.isSome(found) && found.value.value.length === value.length ? Effect.void : notFound
      )
    case "txn": {
      const second = Buffer.concat([secondPrefix, key])
      const steps = { first: Transaction.put(key, value), second: Transaction.put(second, value) }
      return Effect.flatMap(
        Effect.mapError(client.transact({ if: [Transaction.version(key, ">", 0)], then: steps }), asDriverError),
        ({ succeeded }) => succeeded ? Effect.void : notFound
      )
    }
    case "update": {
      const at = sequence % keys
      const updated = Buffer.concat([updatedPrefix, key])
      const transaction = client.transact({
        if: [Transaction.modRevision(updated, "=", memory.revisions[at]!)],
        then: { put: Transaction.put(updated, value) },
        else: { found: Transaction.get(updated) }
      })
      return Effect.mapBoth(transaction, {
        onFailure: asDriverError,
        onSuccess: (outcome) => {
          memory.revisions[at] = outcome.succeeded
            ? outcome.revision
            : Option.getOrThrow(outcome.results.found).modRevision
        }
      })
    }
    case "clear": {
      const clear = Transaction.removeRange({ prefix: `r/${memory.clearedRanges++}/` })
      return Effect.mapError(client.transact({ then: { put: Transaction.put(key, value), clear } }), asDriverError)
    }
  }
}

const asDriverError = (error: ClientError): DriverError => failed(error.message, error)

const notFound = Effect.fail(failed("a call did not find its key"))

const caller = Effect.fnUntraced(function*(client: Member, operation: DkvOperation, meter: Meter, memory: Memory) {
  while (meter.start()) {
    const startedMillis = performance.now()
    yield* once(client, operation, meter.sequence, memory)
    meter.finish(startedMillis, performance.now())
  }
})

/**
 * Makes a driver with this number of clients, which stay open until the scope closes. Each client gets all `endpoints`
 * (`host:port`, the leader first), but starts with another one. The first client starts with a follower, so it has to
 * find the leader.
 */
export const make = Effect.fnUntraced(function*(endpoints: ReadonlyArray<string>, count: number) {
  const clients = yield* Effect.forEach(
    Array.from({ length: count }, (_, number) => (number + 1) % endpoints.length),
    (first) =>
      Layer.build(Client.layer({ endpoints: [...endpoints.slice(first), ...endpoints.slice(0, first)] })).pipe(
        Effect.map((context) => Context.get(context, Client.Client)),
        Effect.mapError((error) => failed(error.message, error))
      )
  )
  const memory: Memory = { revisions: new Float64Array(keys), clearedRanges: 0 }
  return {
    run: ({ callers, meter, operation }) =>
      Effect.gen(function*() {
        const fibers = yield* Effect.forEach(
          Array.from({ length: callers }, (_, slot) => clients[slot % clients.length]!),
          (client) => Effect.forkScoped(caller(client, operation, meter, memory))
        )
        yield* Fiber.joinAll(fibers)
      })
  } satisfies Driver<DkvOperation>
})
