/** `Calls` as the gRPC service `ctl.ControlService`. */
import type { DescMessage, MessageInitShape, MessageShape } from "@bufbuild/protobuf"
import { GrpcServer, type Message, Status } from "@dkv/http2"
import { Effect, Semaphore, Stream } from "effect"
import { empty, ofHash } from "../Bytes.ts"
import * as Pb from "../gen/ctl/control_pb.ts"
import { type GossipError, parsed } from "../GossipError.ts"
import * as Entity from "../grants/Entity.ts"
import * as Limits from "../Limits.ts"
import { Caller, type Calls } from "./Calls.ts"
import * as Protobuf from "./Protobuf.ts"

export interface Admitted {
  /** Whose budget of signatures the call uses: a user, or else a connection. */
  readonly caller: string
  /** Fails when the login has ended. That ends a stream. */
  readonly ended?: Effect.Effect<never, Status.Status> | undefined
}

/** `Sync` makes the member dial an address, so it needs an administrator. */
export type Admit<Peer> = (
  call: GrpcServer.Call<Peer>,
  needs: "login" | "administrator"
) => Effect.Effect<Admitted, Status.Status>

const { method } = Pb.ControlService
const { LIST_KEYS_INITIAL_SET, LIST_KEYS_TAIL } = Pb.ListKeysResponse_State

const statusOf = ({ message, reason }: GossipError): Status.Status => Status.make(Protobuf.codes[reason], message)

export const methods = <Peer>(calls: Calls["Service"], admit: Admit<Peer>): ReadonlyArray<GrpcServer.Method<Peer>> => {
  const unary = <I extends DescMessage, O extends DescMessage>(
    descriptor: Message.Described<I, O>,
    answer: (request: MessageShape<I>) => Effect.Effect<MessageInitShape<NoInfer<O>>, GossipError>,
    needs: "login" | "administrator" = "login"
  ) =>
    GrpcServer.unary<I, O, Peer>(
      descriptor,
      (request, call) =>
        Effect.flatMap(admit(call, needs), ({ caller }) =>
          Effect.flatten(parsed(() => answer(request))).pipe(
            Effect.provideService(Caller, `client ${caller}`),
            Effect.mapError(statusOf)
          ))
    )

  const streaming = <I extends DescMessage, O extends DescMessage>(
    descriptor: Message.Described<I, O>,
    answer: (request: MessageShape<I>) => Stream.Stream<MessageInitShape<NoInfer<O>>, GossipError>
  ) =>
    GrpcServer.streaming<I, O, Peer>(
      descriptor,
      (requests, call) =>
        Stream.unwrap(Effect.map(admit(call, "login"), ({ ended }) => {
          const answers = Stream.flatMap(requests, (request) => Stream.mapError(answer(request), statusOf))
          return ended === undefined ? answers : Stream.interruptWhen(answers, ended)
        }))
    )

  // All subscribers of a key fetch it at once. Encoding a large value for each would block the process.
  const [reads, largeAnswers] = [Semaphore.makeUnsafe(Limits.controlReadsMax), Semaphore.makeUnsafe(1)]
  const getKey = (key: string) =>
    reads.withPermit(Effect.tap(calls.getKey(key), (found) => {
      const millis = Math.floor((found?.value.length ?? 0) / Limits.largeValueBytes)
      return millis === 0 ? Effect.void : largeAnswers.withPermit(Effect.sleep(millis))
    }))

  return [
    unary(
      method.getKey,
      ({ key }) =>
        Effect.map(
          getKey(key),
          (found) => found === undefined ? {} : { transaction: Protobuf.writeTransaction(found) }
        )
    ),

    streaming(
      method.listKeys,
      ({ filter, maxKeys, watch }) =>
        Stream.map(calls.listKeys({ filters: filter, keysMax: maxKeys, watch }), ({ hash, isTail, key }) => ({
          key,
          hash: Buffer.from(hash, "hex"),
          state: isTail ? LIST_KEYS_TAIL : LIST_KEYS_INITIAL_SET
        }))
    ),

    streaming(
      method.subscribeKeyVer,
      ({ key }) =>
        Stream.map(calls.subscribeKeyVer(key), (head) =>
          head === undefined ? {} : {
            verification: Protobuf.writeVerification(head),
            valueHash: ofHash(head.valueHash),
            isDeleted: head.isDeleted
          })
    ),

    unary(method.buildTransaction, (request) => {
      const signerKey = Entity.publicFromBytes(request.entityPublicKey)
      return Effect.map(calls.buildTransaction(signerKey, Protobuf.readContent(request)), (built) => ({
        transaction: {
          ...Protobuf.writeContent(built),
          verification: Protobuf.writeVerification({ ...built, signerKey, signature: empty })
        },
        revocations: built.revocations.map(Protobuf.writeRule),
        invalid: built.invalid.map(Protobuf.writeRule),
        hasAccess: built.hasAccess,
        rootId: ofHash(built.root)
      }))
    }),

    unary(
      method.putTransaction,
      ({ transaction }) =>
        Effect.as(calls.putTransaction(Protobuf.readTransaction(Protobuf.required("transaction", transaction))), {})
    ),

    unary(method.putGrant, ({ pool }) =>
      Effect.map(
        calls.putGrants(Protobuf.readPool(pool).map(Protobuf.readRule("Grant"))),
        (revocations) => ({ revocations: revocations.map(Protobuf.writeRule) })
      )),

    unary(
      method.putRevocation,
      ({ revocation }) =>
        Effect.as(calls.putRevocation(Protobuf.readRule("Revocation")(Protobuf.required("revocation", revocation))), {})
    ),

    unary(
      method.putCutOff,
      ({ cutOff }) => Effect.as(calls.putCutOff(Protobuf.readRule("CutOff")(Protobuf.required("cut_off", cutOff))), {})
    ),

    unary(method.getGrants, (request) =>
      Effect.map(calls.getGrants(request.ended ? "ended" : "valid"), (all) => {
        const after = Protobuf.readHash(request.after)
        const page = all.filter(({ id }) => id > after).slice(0, Limits.pageGrants)
        return { grants: page.map(Protobuf.writeRule), next: ofHash(page[Limits.pageGrants - 1]?.id ?? "") }
      })),

    streaming(method.preview, ({ body }) => calls.preview(body)),

    unary(method.getStatus, () =>
      Effect.map(calls.status, ({ digests, members, root, ...rest }) => ({
        ...rest,
        rootId: ofHash(root),
        rulesDigest: ofHash(digests.rules),
        valuesDigest: ofHash(digests.values),
        members: members.map((member) => ({
          ...member,
          state: Protobuf.states.indexOf(member.state) as Pb.Member_State
        }))
      }))),

    unary(method.sync, ({ peer }) => calls.sync(peer), "administrator")
  ]
}
