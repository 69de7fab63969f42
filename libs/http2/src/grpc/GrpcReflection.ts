/** Describes the services of a server to tools such as grpcurl (gRPC `doc/server-reflection.md`). */
import { toBinary } from "@bufbuild/protobuf"
import type { DescFile, DescService, MessageInitShape } from "@bufbuild/protobuf"
import { nestedTypes } from "@bufbuild/protobuf/reflect"
import { FileDescriptorProtoSchema } from "@bufbuild/protobuf/wkt"
import { Stream } from "effect"
import { ServerReflection } from "../gen/grpc/reflection/v1/reflection_pb.ts"
import type {
  ServerReflectionRequest,
  ServerReflectionResponseSchema
} from "../gen/grpc/reflection/v1/reflection_pb.ts"
import { ServerReflection as FormerReflection } from "../gen/grpc/reflection/v1alpha/reflection_pb.ts"
import * as GrpcServer from "./GrpcServer.ts"
import * as Status from "../calls/Status.ts"

export { ServerReflection }

type Response = MessageInitShape<typeof ServerReflectionResponseSchema>

export const methods = <Peer>(server: GrpcServer.GrpcServer<Peer>): ReadonlyArray<GrpcServer.Method<Peer>> =>
  [ServerReflection, FormerReflection].map(({ method }) =>
    GrpcServer.streaming(method.serverReflectionInfo, (requests) =>
      Stream.map(requests, (request) => ({
        validHost: request.host,
        originalRequest: request,
        messageResponse: answer(server.services(), request)
      })))
  )

const answer = (
  services: ReadonlyArray<DescService>,
  { messageRequest: asked }: ServerReflectionRequest
): NonNullable<Response["messageResponse"]> => {
  if (asked.case === "listServices") {
    return { case: "listServicesResponse", value: { service: services.map(({ typeName }) => ({ name: typeName })) } }
  }
  const files = services.flatMap(({ file }) => withImports(file))
  const extensionsOf = (file: DescFile, type: string) =>
    [...nestedTypes(file)].flatMap((each) =>
      each.kind === "extension" && each.extendee.typeName === type ? [each.number] : []
    )
  const file = files.find((file) =>
    asked.case === "fileByFilename"
      ? file.proto.name === asked.value
      : asked.case === "fileContainingExtension"
      ? extensionsOf(file, asked.value.containingType).includes(asked.value.extensionNumber)
      : symbolsOf(file).includes(asked.value ?? "")
  )
  if (file === undefined) {
    const value = { errorCode: Status.numberOf("NotFound"), errorMessage: "this server has no such file or symbol" }
    return { case: "errorResponse", value }
  }
  if (asked.case === "allExtensionNumbersOfType") {
    const extensionNumber = [...new Set(files.flatMap((each) => extensionsOf(each, asked.value)))]
    return { case: "allExtensionNumbersResponse", value: { baseTypeName: asked.value, extensionNumber } }
  }
  const fileDescriptorProto = withImports(file).map(({ proto }) => toBinary(FileDescriptorProtoSchema, proto))
  return { case: "fileDescriptorResponse", value: { fileDescriptorProto } }
}

const withImports = (file: DescFile): ReadonlyArray<DescFile> => [
  ...new Set([file, ...file.dependencies.flatMap(withImports)])
]

const symbolsOf = (file: DescFile): ReadonlyArray<string> =>
  [...nestedTypes(file)].flatMap((type) => {
    const parts = type.kind === "service" ? type.methods : type.kind === "message" ? type.fields : []
    return [type.typeName, ...parts.map(({ name }) => `${type.typeName}.${name}`)]
  })
