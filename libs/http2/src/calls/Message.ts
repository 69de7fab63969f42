/** Encodes and decodes messages with their generated descriptions. */
import { create, fromBinary, fromJsonString, toBinary, toJsonString } from "@bufbuild/protobuf"
import type { DescMessage, DescMethod, MessageInitShape, MessageShape } from "@bufbuild/protobuf"
import { Result } from "effect"
import * as JsonText from "./JsonText.ts"
import * as Status from "./Status.ts"

/** A method of a generated service, with the types of its messages. */
export type Described<I extends DescMessage, O extends DescMessage> = Omit<DescMethod, "input" | "output"> & {
  readonly input: I
  readonly output: O
}

export const pathOf = ({ name, parent }: DescMethod): string => `/${parent.typeName}/${name}`

export const encode = <D extends DescMessage>(type: D, message: MessageInitShape<D>): Uint8Array =>
  toBinary(type, create(type, message))

export const decode = <D extends DescMessage>(
  type: D,
  bytes: Uint8Array
): Result.Result<MessageShape<D>, Status.Status> =>
  Result.try({ try: () => fromBinary(type, bytes, { readUnknownFields: false }), catch: malformed(type) })

/** Converts JSON to the binary form. An unknown field is refused, because a mistyped one would count as empty. */
export const fromJson = (type: DescMessage, json: Uint8Array): Result.Result<Uint8Array, Status.Status> =>
  Result.flatMap(JsonText.decode(json), (text) => Result.try({
    try: () => toBinary(type, fromJsonString(type, text)),
    catch: malformed(type)
  }))

export const toJson = (type: DescMessage, bytes: Uint8Array): Uint8Array =>
  Buffer.from(toJsonString(type, fromBinary(type, bytes), { alwaysEmitImplicit: true }))

const malformed = (type: DescMessage) => (cause: unknown): Status.Status =>
  Status.make("InvalidArgument", `the message is no ${type.typeName}: ${(cause as Error).message}`)
