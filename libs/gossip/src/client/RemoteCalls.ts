/** The calls of a member over gRPC. It connects at the first call. */
import type { DescMessage, MessageInitShape, MessageShape } from "@bufbuild/protobuf"
import { GrpcClient, type GrpcError, type Message } from "@dkv/http2"
import { Effect, Option, Record, Scope, Stream } from "effect"
import type { Duration } from "effect"
import { attempt, bufferOf, empty } from "../Bytes.ts"
import type { Calls } from "../control/Calls.ts"
import * as Protobuf from "../control/Protobuf.ts"
import * as Pb from "../gen/ctl/control_pb.ts"
import { GossipError } from "../GossipError.ts"
import * as Limits from "../Limits.ts"

export interface Options extends GrpcClient.Options {
  /** The header `authorization`: `Bearer TOKEN`, or `Basic` with user and password. */
  readonly authorization?: string | undefined
  /** For one call. Default: 5 s. */
  readonly timeout?: Duration.Input | undefined
}

const { method } = Pb.ControlService

export const make = Effect.fnUntraced(
  function*(options: Options): Effect.fn.Return<Calls["Service"], never, Scope.Scope> {
    const { change, streaming, unary } = yield* caller(options)
    const grantsAfter = (ended: boolean) => (after: Uint8Array) =>
      unary(
        method.getGrants,
        { after, ended },
        ({ grants, next }) =>
          [
            grants.map(Protobuf.readRule("Grant")),
            next.length === 0 || grants.length === 0 ? Option.none() : Option.some(next)
          ] as const
      )
    return {
      getKey: (key) =>
        unary(method.getKey, { key }, ({ transaction }) => transaction && Protobuf.readTransaction(transaction)),

      listKeys: ({ filters = [], keysMax = 0, watch = false }) =>
        streaming(method.listKeys, { filter: [...filters], maxKeys: Math.min(keysMax, 2 ** 31), watch }, (answer) => ({
          key: answer.key,
          hash: bufferOf(answer.hash).toString("hex"),
          isTail: answer.state === Pb.ListKeysResponse_State.LIST_KEYS_TAIL
        })),

      subscribeKeyVer: (key) =>
        streaming(
          method.subscribeKeyVer,
          { key },
          ({ isDeleted, valueHash, verification }) =>
            verification &&
            { ...Protobuf.readVerification(verification), key, isDeleted, valueHash: Protobuf.readHash(valueHash) }
        ),

      buildTransaction: (signer, write) =>
        unary(method.buildTransaction, { entityPublicKey: signer.der, ...Protobuf.writeContent(write) }, (answer) => {
          const transaction = Protobuf.required("transaction", answer.transaction)
          const { grants, time } = Protobuf.readVerification(transaction.verification)
          return {
            ...Protobuf.readContent(transaction),
            time,
            grants,
            root: Protobuf.readHash(answer.rootId),
            hasAccess: answer.hasAccess,
            invalid: answer.invalid.map(Protobuf.readRule("Grant")),
            revocations: answer.revocations.map(Protobuf.readRule("Revocation"))
          }
        }),

      putTransaction: (proven) =>
        change(method.putTransaction, { transaction: Protobuf.writeTransaction(proven) }, () => {}),

      putGrants: (grants) =>
        change(
          method.putGrant,
          { pool: { signedGrants: grants.map(Protobuf.writeRule) } },
          ({ revocations }) => revocations.map(Protobuf.readRule("Revocation"))
        ),

      putRevocation: (rule) => change(method.putRevocation, { revocation: Protobuf.writeRule(rule) }, () => {}),

      putCutOff: (rule) => change(method.putCutOff, { cutOff: Protobuf.writeRule(rule) }, () => {}),

      getGrants: (which) =>
        Stream.paginate(empty, grantsAfter(which === "ended")).pipe(
          Stream.take(2 * Limits.rulesMax),
          Stream.runCollect
        ),

      preview: (body) => streaming(method.preview, { body }, ({ isDeleted, key }) => ({ key, isDeleted })),

      status: unary(
        method.getStatus,
        {},
        ({ keyCount, members, name, rootId, ruleCount, rulesDigest, valuesDigest }) => ({
          name,
          root: Protobuf.readHash(rootId),
          digests: { rules: Protobuf.readHash(rulesDigest), values: Protobuf.readHash(valuesDigest) },
          ruleCount,
          keyCount,
          members: members.map(({ address, distanceMillis, name, state }) => ({
            name,
            address,
            distanceMillis,
            state: Protobuf.required("state", Protobuf.states[state])
          }))
        })
      ),

      sync: (peer) =>
        unary(
          method.sync,
          { peer },
          ({ receivedCount, refusal, refusedCount, sentCount }) => ({
            receivedCount,
            sentCount,
            refusedCount,
            refusal
          }),
          Infinity
        )
    }
  }
)

const caller = Effect.fnUntraced(function*(options: Options) {
  const scope = yield* Effect.scope
  const client = yield* GrpcClient.make(options)
  const { authorization, host, port } = options
  const metadata = authorization === undefined ? undefined : { authorization }
  const name = host.includes(":") ? `[${host}]:${port}` : `${host}:${port}`

  const errorOf = (lost: "Unavailable" | "Unknown") => ({ code, message }: GrpcError): GossipError => {
    const reason = Record.keys(Protobuf.codes).find((reason) => Protobuf.codes[reason] === code) ?? lost
    if (reason !== "Unavailable" && reason !== "Unknown") return new GossipError({ reason, message })
    const why = code === "Unimplemented"
      ? "this is not the control address of a gossip member"
      : code === "DeadlineExceeded"
      ? "no answer in time"
      : message
    return new GossipError({ reason: lost, message: `${name}: ${why}` })
  }

  const reading = <M, A>(read: (message: M) => A) => (message: M): Effect.Effect<A, GossipError> =>
    Effect.mapError(
      Effect.fromResult(attempt(() => read(message))),
      (fault) => new GossipError({ reason: "Untrusted", message: `the answer of ${name} is malformed: ${fault}` })
    )

  const calling =
    (lost: "Unavailable" | "Unknown") =>
    <I extends DescMessage, O extends DescMessage, A>(
      descriptor: Message.Described<I, O>,
      request: MessageInitShape<NoInfer<I>>,
      read: (answer: MessageShape<O>) => A,
      timeout: Duration.Input = options.timeout ?? Limits.callMillis
    ): Effect.Effect<A, GossipError> =>
      client.unary(descriptor, request, { metadata, timeout }).pipe(
        Effect.mapError(errorOf(lost)),
        Effect.flatMap(reading(read))
      )

  // Streams last long, and a connection has limited room. So they take a part of it, and further connections.
  const lanes = [{ client, count: 0 }]
  const enterLane = Effect.gen(function*() {
    const lane = lanes.find(({ count }) => count < Limits.connectionStreamsMax) ??
      { client: yield* Scope.provide(GrpcClient.make(options), scope), count: 0 }
    if (!lanes.includes(lane)) lanes.push(lane)
    lane.count++
    return lane
  })

  const streaming = <I extends DescMessage, O extends DescMessage, A>(
    descriptor: Message.Described<I, O>,
    request: MessageInitShape<NoInfer<I>>,
    read: (answer: MessageShape<O>) => A
  ): Stream.Stream<A, GossipError> =>
    Effect.acquireRelease(enterLane, (lane) => Effect.sync(() => lane.count--)).pipe(
      Effect.map((lane) => lane.client.streaming(descriptor, Stream.succeed(request), { metadata })),
      Stream.unwrap,
      Stream.mapError(errorOf("Unavailable")),
      Stream.mapEffect(reading(read))
    )

  return { unary: calling("Unavailable"), change: calling("Unknown"), streaming }
})
