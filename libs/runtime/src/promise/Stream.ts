/** Streams for async functions. `docs/guides/applications/streams.md` is the manual. */
import { Effect, Schema } from "effect"
import * as DurableStream from "../DurableStream.ts"
import type { Appended } from "@dkv/shards/storage/Changes"
import { Mistake } from "@dkv/workflows/body/Task"
import * as Appends from "@dkv/workflows/steps/Appends"
import * as OriginalPayload from "@dkv/workflows/steps/OriginalPayload"
import type { Perform } from "./Bridge.ts"
import * as DefinitionChecks from "./checks/DefinitionChecks.ts"
import * as ErrorValues from "@dkv/shards/base/errors/ErrorValues"
import * as Schemas from "./Schemas.ts"

export interface StreamType<Input = never, Output = unknown> {
  /** The same definition, for programs with Effect. */
  readonly effect: DurableStream.DurableStream<Schema.Codec<Output, unknown>>
  readonly parse: (input: Input) => Output
}

/** A value that does not fit the stream is an error of the handler, the body or the attempt. */
export type Append = <Input>(stream: StreamType<Input>, value: NoInfer<Input>) => Promise<void>

interface Options {
  /** It keeps only so many of its newest entries. Default: all. */
  readonly keep?: number | undefined
}

const checkOptions = DefinitionChecks.known("keep")

/** Defines a stream. Each actor and each run has its own of this name. The schema checks what is appended, and may be left out. */
export const stream = <Input = unknown, Output = Input>(
  name: string,
  schema?: Schemas.Standard<Input, Output> | Options,
  options?: Options
): StreamType<Input, Output> => {
  if (Schemas.areOptions<Options>(schema)) return stream(name, undefined, schema)
  checkOptions(`the stream ${name}`, options)
  // An entry is stored as the output of its schema. So it can be read after that schema has changed.
  const value = Schemas.of<Output>().annotate({
    "dkv/jsonSchema": Schema.resolveAnnotations(Schemas.of(schema))?.["dkv/jsonSchema"]
  })
  return { effect: DurableStream.make(name, { ...options, value }), parse: (input) => Schemas.parse(schema, input) }
}

export const entryOf = <Input>(stream: StreamType<Input>, value: Input): Appended => {
  if (stream?.effect?.keep === undefined) {
    throw new Mistake("append needs a stream and a value: write append(Tokens, value)")
  }
  const { keep, name } = stream.effect
  try {
    return { name, keep, json: JSON.stringify(ErrorValues.encode(stream.parse(value))) }
  } catch (cause) {
    throw new Mistake(`a value does not fit the stream ${name}: ${(cause as Error).message}`)
  }
}

export const appendWith = (perform: Perform): Append => (stream, value) =>
  perform(OriginalPayload.provide(Appends.append(entryOf(stream, value)), Effect.succeed([value])), "message")
