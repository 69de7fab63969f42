/**
 * The record of a member as a file in its data directory: one line of JSON and a line with its checksum. People can
 * read it, and damage is detected.
 */
import { AtomicFile, Disk } from "@dkv/storage"
import { Effect, Layer, Option, Result, Schema } from "effect"
import * as ControlMessage from "../control/ControlMessage.ts"
import { recordBytesMax } from "../Limits.ts"
import { Continued, MemberRecord, MemberRecordError } from "../identity/MemberRecord.ts"
import type { Record } from "../identity/MemberRecord.ts"

/**
 * Changes when an older program could misread the file and must refuse it. The record of a full member is still written
 * as format 1, from before there were witnesses.
 */
export const formatVersion = 2

export const fileName = "member.json"

/** A file that is there while a backup is restored into the directory. */
export const restoringName = "restoring"

const Id = Schema.String.check(Schema.isPattern(/^[0-9a-f]{16}$/))

const Damage = Schema.OptionFromNullOr(Schema.Struct({ memberId: Id, reason: Schema.String }))

/** The fields from `rebuild` on are newer. A file without them is valid. */
const Body = Schema.fromJsonString(Schema.Struct({
  memberId: Id,
  name: Schema.String,
  witness: Schema.optionalKey(Schema.Boolean),
  clusterId: Schema.OptionFromNullOr(Id),
  founding: Schema.OptionFromNullOr(ControlMessage.Configuration),
  pending: Schema.Array(Schema.String),
  contacts: Schema.Array(Schema.Struct({ id: Id, peerAddress: Schema.String })),
  hasLog: Schema.Boolean,
  rebuild: Damage.pipe(Schema.withDecodingDefaultKey(Effect.succeed(null))),
  damaged: Damage.pipe(Schema.withDecodingDefaultKey(Effect.succeed(null))),
  takeOver: Schema.OptionFromNullOr(Id).pipe(Schema.withDecodingDefaultKey(Effect.succeed(null))),
  formerClusters: Schema.Array(Id).pipe(Schema.withDecodingDefaultKey(Effect.succeed([]))),
  restored: ControlMessage.Initialised.fields.restored,
  diverged: Schema.optionalKey(Schema.String),
  rivalCluster: Schema.optionalKey(Schema.String),
  successor: Schema.optionalKey(Schema.String),
  isRestoring: Schema.optionalKey(Schema.Boolean),
  continues: Schema.optionalKey(Continued),
  backedUpAt: Schema.optionalKey(Schema.Finite),
  hasDisabledAuth: Schema.optionalKey(Schema.Boolean)
}))

const Envelope = Schema.fromJsonString(Schema.Struct({ format: Schema.Int }))

const decodeBody = Schema.decodeUnknownResult(Body)
const encodeBody = Schema.encodeSync(Body)
const decodeEnvelope = Schema.decodeUnknownResult(Envelope)

/** FNV-1a, 32 bits: enough to detect a wrong character in a line that people may edit. */
const checksum = (text: string): string => {
  let hash = 0x811c9dc5
  for (const byte of new TextEncoder().encode(text)) hash = Math.imul(hash ^ byte, 0x01000193) >>> 0
  return hash.toString(16).padStart(8, "0")
}

const sealed = (line: string): string => `${line}\n${checksum(line)}\n`

/** Returns the bytes of the file. */
export const encode = (record: Record): Uint8Array => {
  const { witness, ...rest } = record
  const line = witness
    ? `{"format":2,${encodeBody({ ...rest, witness }).slice(1)}`
    : `{"format":1,${encodeBody(rest).slice(1)}`
  return new TextEncoder().encode(sealed(line))
}

/**
 * The condition is a leader and not a majority of the others: with an even number of members, such a majority is not a
 * quorum.
 */
const ifNotNeeded = "if the others have a leader without this one (dkvctl status on them shows it)"

/** Returns the record, or what is wrong with the bytes. */
export const decode = (bytes: Uint8Array): Result.Result<Record, string> => {
  const text = new TextDecoder().decode(bytes)
  const [line = ""] = text.split("\n", 1)
  const envelope = decodeEnvelope(line)
  if (Result.isSuccess(envelope) && (envelope.success.format < 1 || envelope.success.format > formatVersion)) {
    return Result.fail(
      `has format ${envelope.success.format}, this program knows up to ${formatVersion}: run the release that wrote it, or a newer one`
    )
  }
  if (text !== sealed(line)) {
    return Result.fail(
      `is damaged: restore it from a backup. Only ${ifNotNeeded}, you can remove the data directory instead: the member then gets its data from them`
    )
  }
  return decodeBody(line).pipe(
    Result.mapBoth({
      onFailure: (error) => `does not make sense (${error.message})`,
      onSuccess: (body) => ({ ...body, witness: body.witness ?? false })
    })
  )
}

const missing = "is missing, although the directory has data: restore it from a backup. " +
  `Only ${ifNotNeeded}, you can move the data directory away and start with an empty one: the member then gets its data from them`

const interrupted = "is missing, because a restore into this directory was interrupted: run dkv restore again"

/**
 * What has happened to a record that should be there. The record is written before log and state are created, and stays while damaged ones
 * are moved away, so a crash never leaves log or state without it. A new identity on the old data would ignore the
 * votes and acknowledgements of the former one.
 */
const lossIn = Effect.fnUntraced(function*(directory: string) {
  const disk = yield* Disk.Disk
  const names = yield* disk.list(directory)
  if (!names.includes("log") && !names.includes("state")) return undefined
  return names.includes(restoringName) ? interrupted : missing
})

/**
 * The record in `directory`, which must exist and belong to this process alone. Log and state are in the same
 * directory.
 */
export const layer = (options: { readonly directory: string }): Layer.Layer<MemberRecord, never, Disk.Disk> =>
  Layer.effect(
    MemberRecord,
    Effect.gen(function*() {
      const disk = yield* Disk.Disk
      const path = `${options.directory}/${fileName}`
      // The record is the last step of a restore. A crash after it may have left the mark.
      const names = yield* Effect.orElseSucceed(disk.list(options.directory), (): ReadonlyArray<string> => [])
      if (names.includes(fileName) && names.includes(restoringName)) {
        yield* Effect.ignore(disk.remove(`${options.directory}/${restoringName}`))
      }
      const fromDisk = (cause: Disk.DiskError) => new MemberRecordError({ message: `${path}: ${cause.message}`, cause })
      const none = Effect.flatMap(
        Effect.mapError(lossIn(options.directory), fromDisk),
        (loss) =>
          loss === undefined ? Effect.succeedNone : Effect.fail(new MemberRecordError({ message: `${path} ${loss}` }))
      )
      return MemberRecord.of({
        load: AtomicFile.read(path, recordBytesMax).pipe(
          Effect.map((bytes) =>
            bytes.length > recordBytesMax ? Result.fail("is damaged: it is too long") : decode(bytes)
          ),
          Effect.flatMap(Result.match({
            onFailure: (why) => Effect.fail(new MemberRecordError({ message: `${path} ${why}` })),
            onSuccess: (record) => Effect.succeed(Option.some(record))
          })),
          Effect.catchTag(
            "DiskError",
            (error) => error.reason === "NotFound" ? none : Effect.fail(fromDisk(error))
          ),
          Effect.provideService(Disk.Disk, disk)
        ),
        save: (record) =>
          AtomicFile.write(path, encode(record)).pipe(
            Effect.mapError(fromDisk),
            Effect.provideService(Disk.Disk, disk)
          )
      })
    })
  )
