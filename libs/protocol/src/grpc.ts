/** The gRPC services of dkv, generated from `proto/`, and a fast codec for their most frequent messages. */
export * as PairCodec from "./codec/PairCodec.ts"
export * as V0 from "./gen/dkv/v0/dkv_pb.ts"
export * as V1 from "./gen/dkv/v1/dkv_pb.ts"
