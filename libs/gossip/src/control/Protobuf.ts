/** Converts between the messages of gRPC and the types of this library. The readers throw `Malformed`. */
import type { MessageInitShape } from "@bufbuild/protobuf"
import type { Status } from "@dkv/http2"
import { Result } from "effect"
import { attempt, bufferOf, empty, type Hash, Malformed } from "../Bytes.ts"
import * as Pb from "../gen/ctl/control_pb.ts"
import type { Reason } from "../GossipError.ts"
import * as Entity from "../grants/Entity.ts"
import type { Proven } from "../grants/Proof.ts"
import * as Rule from "../grants/Rule.ts"
import { checkTime, Kind } from "../grants/Signed.ts"
import * as Value from "../grants/Value.ts"
import * as Limits from "../Limits.ts"
import type { Member } from "../members/Members.ts"

type Verification = Pick<Proven, "signature" | "signerKey" | "signer" | "grants" | "time">
type Content = Pick<Pb.Transaction, "key" | "value" | "transactionType">

const { TRANSACTION_DELETE, TRANSACTION_SET } = Pb.Transaction_TransactionType

export const codes: Readonly<Record<Reason, Status.Code>> = {
  Invalid: "InvalidArgument",
  Denied: "PermissionDenied",
  Ahead: "OutOfRange",
  Outdated: "Aborted",
  Busy: "ResourceExhausted",
  Full: "FailedPrecondition",
  Unauthenticated: "Unauthenticated",
  Untrusted: "DataLoss",
  Unavailable: "Unavailable",
  Unknown: "Unknown"
}

/** By their numbers. */
export const states: ReadonlyArray<Member["state"]> = ["alive", "suspect", "dead", "left"]

export const required = <A>(name: string, field: A | undefined): A => {
  if (field === undefined) throw new Malformed(`the field ${name} is missing`)
  return field
}

export const readHash = (bytes: Uint8Array): Hash => bufferOf(bytes).toString("latin1")

export const writeRule = ({ _tag, body, signature }: Rule.Rule): MessageInitShape<typeof Pb.SignedDataSchema> => ({
  bodyType: Kind[_tag],
  body,
  signature
})

export const readRule =
  <Tag extends Rule.Rule["_tag"]>(tag: Tag) =>
  ({ body, signature }: Pb.SignedData): Extract<Rule.Rule, { readonly _tag: Tag }> => {
    if (body[0] !== Kind[tag]) throw new Malformed(`the body is no ${tag}: its first byte must be ${Kind[tag]}`)
    return Rule.parse(body, signature) as Extract<Rule.Rule, { readonly _tag: Tag }>
  }

export const readPool = (pool: Pb.GrantAuthorizationPool | undefined): ReadonlyArray<Pb.SignedData> => {
  const grants = pool?.signedGrants ?? []
  if (grants.length <= Limits.transactionGrantsMax) return grants
  throw new Malformed(`the pool has ${grants.length} grants, and the limit is ${Limits.transactionGrantsMax}`)
}

export const writeContent = ({ key, value }: Omit<Value.Write, "time">): Content => ({
  key,
  value: value ?? empty,
  transactionType: value === undefined ? TRANSACTION_DELETE : TRANSACTION_SET
})

export const readContent = ({ key, transactionType, value }: Content): Omit<Value.Write, "time"> => {
  if (transactionType === TRANSACTION_SET) return { key, value }
  if (transactionType === TRANSACTION_DELETE && value.length === 0) return { key, value: undefined }
  throw new Malformed("a transaction is TRANSACTION_SET, or TRANSACTION_DELETE without a value")
}

export const writeVerification = (
  { grants, signature, signerKey, time }: Omit<Verification, "signer">
): MessageInitShape<typeof Pb.TransactionVerificationSchema> => ({
  valueSignature: signature,
  signerPublicKey: signerKey.der,
  grant: { signedGrants: grants.map(writeRule) },
  timestamp: BigInt(time)
})

/** Leaves out malformed grants, because the others may still form a chain. */
export const readVerification = (message: Pb.TransactionVerification | undefined): Verification => {
  const { grant, signerPublicKey, timestamp, valueSignature } = required("verification", message)
  const signerKey = Entity.publicFromBytes(signerPublicKey)
  const grants = readPool(grant).flatMap((data) => Result.getOrUndefined(attempt(() => readRule("Grant")(data))) ?? [])
  return { signature: valueSignature, signerKey, signer: signerKey.id, grants, time: checkTime(Number(timestamp)) }
}

export const writeTransaction = (proven: Proven): MessageInitShape<typeof Pb.TransactionSchema> => ({
  ...writeContent({ key: proven.key, value: proven.isDeleted ? undefined : proven.value }),
  verification: writeVerification(proven)
})

export const readTransaction = (message: Pb.Transaction): Proven => {
  const { grants, signature, signer, signerKey, time } = readVerification(message.verification)
  return { ...Value.make({ ...readContent(message), time }, signer, signature), signerKey, grants }
}
