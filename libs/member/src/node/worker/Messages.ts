/** What a program and the thread or process of its member send each other. Errors cross as JSON, so that they keep their classes. */
import { LogStore, MembershipError, MemberStopped, type RaftNode, StateMachine, Transport } from "@dkv/raft"
import { ClientPortError } from "@dkv/server"
import { DataDirectory, Disk, Storage } from "@dkv/storage"
import { Schema } from "effect"
import type { Cause, LogLevel } from "effect"
import type { DkvError } from "../../DkvError.ts"
import { MemberRecordError } from "../../identity/MemberRecord.ts"
import type { NodePartsError } from "../NodeParts.ts"
import type { Packet } from "./Connections.ts"

/** The first message to the member. */
export interface Start {
  readonly _tag: "Start"
  readonly options: object
  readonly programPid: number
  /** The program is an application. */
  readonly hasRunner: boolean
  readonly logLevel: LogLevel.LogLevel
  /** The modules with further sections of REST. */
  readonly sections: ReadonlyArray<string>
}

export type ToMember =
  | Start
  /** A connection of the client. */
  | { readonly _tag: "Connect"; readonly id: number }
  | Packet
  /** The program has received a `Log`. */
  | { readonly _tag: "LogReceived" }
  /** Each is answered with one `Status`, in order. */
  | { readonly _tag: "AskStatus" }
  /** It is answered with a `Pong`. */
  | { readonly _tag: "Ping"; readonly isRunnerReady: boolean }
  | { readonly _tag: "Stop" }

export type ToProgram =
  | {
    readonly _tag: "Ready"
    readonly name: string
    readonly memberId: string
    readonly clusterId: string
    readonly hasFounded: boolean
  }
  | { readonly _tag: "Pong" }
  | { readonly _tag: "NewId"; readonly memberId: string }
  | Packet
  | Status
  | Log
  /** The member has to stop. It still answers questions. */
  | { readonly _tag: "Stopped"; readonly error: unknown }
  /** The member could not start, or its layer could not close. */
  | { readonly _tag: "Failed"; readonly cause: unknown }

export interface Status {
  readonly _tag: "Status"
  readonly status: Omit<RaftNode.Status, "leader">
  readonly leader: string | undefined
  readonly fenced: string | undefined
}

export interface Log {
  readonly _tag: "Log"
  readonly logLevel: LogLevel.LogLevel
  readonly date: Date
  readonly content: unknown
}

export type StartError = DkvError | NodePartsError

export interface Codec<A> {
  readonly encode: (value: A) => unknown
  readonly decode: (json: unknown) => A
}

const codecOf = <A>(schema: Schema.Codec<A, unknown>): Codec<A> => {
  const json = Schema.toCodecJson(schema)
  return { encode: Schema.encodeSync(json), decode: Schema.decodeUnknownSync(json) }
}

export interface Codecs {
  readonly stopped: Codec<MemberStopped>
  readonly failure: Codec<Cause.Cause<StartError>>
  readonly log: Codec<{
    readonly message: ReadonlyArray<unknown>
    readonly cause: Cause.Cause<unknown>
    readonly annotations: Readonly<Record<string, unknown>>
  }>
}

/** A function, so that programs whose member runs in their own thread build no schemas. */
export const makeCodecs = (): Codecs => {
  const anything = Schema.Defect({ includeStack: true })
  const startError = Schema.Union([
    ClientPortError,
    DataDirectory.DataDirectoryError,
    Disk.DiskError,
    LogStore.LogStoreError,
    MemberRecordError,
    MembershipError,
    MemberStopped,
    StateMachine.StateMachineError,
    Storage.StorageError,
    Transport.TransportError
  ])
  return {
    stopped: codecOf(MemberStopped),
    failure: codecOf<Cause.Cause<StartError>>(Schema.Cause(startError, anything)),
    log: codecOf(Schema.Struct({
      message: Schema.Array(anything),
      cause: Schema.Cause(anything, anything),
      annotations: Schema.Record(Schema.String, anything)
    }))
  }
}
