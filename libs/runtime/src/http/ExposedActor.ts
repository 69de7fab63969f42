/** The schemas and the operations of an exposed actor. */
import { ClientError } from "@dkv/client"
import { Effect, Exit } from "effect"
import { ClusterError } from "effect/cluster"
import * as ActorClient from "../actors/ActorClient.ts"
import type { Known } from "../actors/ActorDefinitions.ts"
import { ActorError } from "@dkv/shards/base/errors/ActorError"
import * as Codecs from "@dkv/shards/storage/encoding/Codecs"
import * as State from "@dkv/shards/storage/encoding/State"
import type * as Catalog from "@dkv/shards/delivery/relay/Catalog"
import { type RelayedOperation, preparedOf } from "@dkv/shards/delivery/relay/RelayedOperation"
import * as Problem from "@dkv/shards/delivery/relay/Problem"
import type { Actors } from "../actors/ActorsService.ts"
import * as Disclosure from "./Disclosure.ts"
import * as HttpValues from "./HttpValues.ts"
import type { DurableStream } from "../DurableStream.ts"
import { isOn } from "@dkv/shards/base/OptionChecks"

export interface ExposedActor {
  readonly entry: Catalog.Actor
  /** Its group of shards. */
  readonly group: string
  readonly perform: (operation: RelayedOperation) => Effect.Effect<unknown, Problem.Problem, Actors>
}

export interface Selection {
  /** The calls that external callers may make. */
  readonly calls: ReadonlyArray<string>
  /** Whether the state can be read and followed. Default false. */
  readonly state?: boolean | undefined
  /** Default: none. */
  readonly streams?: ReadonlyArray<DurableStream> | undefined
}

export const make = Effect.fnUntraced(
  function*(type: string, { calls, definition, group }: Known, selection: Selection): Effect.fn.Return<ExposedActor> {
    const names = selection.calls
    if (!Array.isArray(names)) return yield* Effect.die(noList(type, [...calls.keys()]))
    const missing = names.find((name) => !calls.has(name))
    if (missing !== undefined) {
      return yield* Effect.die(
        new Error(`${type} has no call ${missing} to expose: give some of ${[...calls.keys()].join(", ")}`)
      )
    }
    const rpcs = names.map((name) => calls.get(name)!.rpc)
    const validators = new Map(
      rpcs.map(({ _tag, payloadSchema }) => [_tag, HttpValues.validatorOfPart("call", type, _tag, payloadSchema)])
    )
    const preparers = new Map(rpcs.map(({ _tag, payloadSchema }) => [_tag, HttpValues.preparerOf(_tag, payloadSchema)]))
    const [state, { encode }] = [State.make(type, definition), Codecs.of(definition.state)]
    // It need not pass the checks of its schema. A request for it then gets that defect.
    const initial = yield* Effect.exit(encode(definition.initial))

    const perform: ExposedActor["perform"] = (operation) => {
      const { delayMillis: delay, id, idempotencyKey, kind, name = "", payload, timeoutMillis: timeout } = operation
      if (kind === "state") {
        const stored = payload === undefined ? undefined : { value: Buffer.from(JSON.stringify(payload)) }
        return Effect.flatMap(state.decode(stored), encode)
      }
      if (operation.isPreview === true) return Effect.flatMap(validators.get(name)!(payload, id), preparers.get(name)!)
      if (timeout <= 0) {
        return Effect.fail(Problem.make("invalid_argument", "a call needs time for its result: use send"))
      }
      const prepared = preparedOf(operation)
      const fingerprint = idempotencyKey !== undefined ? HttpValues.fingerprintOf(name, payload) : undefined
      const target = { entityType: type, entityId: id, group, codecs: calls.get(name)!, fingerprint }
      return Effect.flatMap(
        prepared ? Effect.succeed(prepared.input) : validators.get(name)!(payload, id),
        (input) =>
          kind === "send"
            ? Effect.mapError(ActorClient.send(target, input, { idempotencyKey, delay }), problemOf)
            : Effect.matchEffect(ActorClient.call(target, input, { idempotencyKey, timeout }), {
              onSuccess: target.codecs.success.encode,
              onFailure: (error) =>
                error instanceof ActorError
                  ? Effect.fail(problemOf(error))
                  : error instanceof ActorClient.KeyIsUsed
                  ? Effect.fail(keyIsUsed)
                  : Effect.flatMap(target.codecs.error.encode(error), (json) => Effect.fail(Problem.failed(name, json)))
            })
      )
    }

    const entry: Catalog.Actor = {
      name: type,
      calls: rpcs.map((rpc) => HttpValues.describeCall(rpc)),
      ...HttpValues.describeStreams(selection.streams),
      ...isOn(`state of the exposed ${type}`, selection.state ?? false) && {
        state: {
          schema: HttpValues.describe(definition.state, "output"),
          version: definition.version ?? 1,
          ...Exit.isSuccess(initial) && { initial: HttpValues.shown(initial.value) }
        }
      }
    }
    return { entry, group, perform }
  }
)

const noList = (type: string, calls: ReadonlyArray<string>): Error =>
  new Error(
    `expose is wrong: it does not list the calls of ${type}, and some may be meant only for your own code. ` +
      `Write { actor: ${type}, calls: […] } with the public ones of [${
        calls.join(", ")
      }]. Add state: true to show the state`
  )

const keyIsUsed = Problem.make(
  "aborted",
  "the call has not run, because another request has used its idempotency key: give each request a new key"
)

/** A refusal of the runtime has no cause. A send is one write, so its outcome is that of the write. */
const problemOf = (error: ActorError | ActorClient.KeyIsUsed): Problem.Problem => {
  if (error instanceof ActorClient.KeyIsUsed) return keyIsUsed
  const { cause, message } = error
  if (cause instanceof ClusterError.PersistenceError && cause.cause instanceof ClientError) {
    return Problem.ofClient(cause.cause)
  }
  const outcome = cause === undefined ? "was refused, and has had no effect" : "may or may not have taken effect"
  return Disclosure.withPublicMessage(
    Problem.make(cause === undefined ? "unavailable" : "deadline_exceeded", message),
    `the request ${outcome}: see the log of the application, and dkvctl status`
  )
}
