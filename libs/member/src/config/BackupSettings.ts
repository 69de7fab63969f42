/** The settings of a continuous backup. No message has the key. */
import { TimeText } from "@dkv/protocol"
import { Redacted, Result, Schema } from "effect"
import * as Path from "node:path"
import * as BucketUrl from "../archive/buckets/BucketUrl.ts"
import { type Given, type MemberConfigError, wrong } from "./GivenSettings.ts"

export const fields = {
  /** Absent without a continuous backup. */
  backupUrl: Schema.optionalKey(Schema.String),
  backupKey: Schema.optionalKey(Schema.Redacted(Schema.String)),
  backupKeyFile: Schema.optionalKey(Schema.String),
  /** In milliseconds. Absent for the default. */
  backupWindow: Schema.optionalKey(Schema.Number)
}

export type BackupSettings = Schema.Struct<typeof fields>["Type"]

type Key = keyof BackupSettings

/** A key is used as it is, without a slow hash, so it must be too long to guess. */
const keyLengthMin = 32

const windowMillisMin = 3_600_000

/** `dataDirectory` is undefined for a program that only reads the backup. */
export const read = (
  given: Given,
  dataDirectory: string | undefined
): Result.Result<BackupSettings, MemberConfigError> =>
  Result.gen(function*() {
    if (given.has("backupKey") && given.from("backupKey").startsWith("--")) {
      return yield* wrong(
        "--backup-key would show the key to all users of this machine: set DKV_BACKUP_KEY, or give --backup-key-file"
      )
    }
    if (given.text("backupDir").startsWith("s3://")) {
      return yield* wrong(`${given.from("backupDir")} takes only a directory: write that URL in DKV_BACKUP_URL`)
    }
    const time = TimeText.parse(given.text("backupWindow"))
    const settings = {
      ...given.has("backupUrl") && { backupUrl: given.text("backupUrl") },
      ...given.has("backupKey") && { backupKey: Redacted.make(given.text("backupKey")) },
      ...given.has("backupKeyFile") && { backupKeyFile: given.text("backupKeyFile") },
      ...given.has("backupWindow") && { backupWindow: time?.hasUnit === true ? time.millis : NaN }
    }
    const place = yield* Result.orElse(check(settings, dataDirectory, (key) => given.from(key)), wrong)
    return place === undefined ? {} : { ...settings, backupUrl: place.url }
  })

/** Returns the place of the backup, if there is one. `nameOf` gives what messages call a setting. */
export const check = (
  settings: { readonly [Name in Key]?: BackupSettings[Name] | undefined },
  dataDirectory: string | undefined,
  nameOf: (key: Key) => string
): Result.Result<BucketUrl.BucketUrl | undefined, string> =>
  Result.gen(function*() {
    const { backupKey, backupKeyFile, backupUrl, backupWindow = windowMillisMin } = settings
    if (backupUrl === undefined) {
      const unused = (["backupKey", "backupKeyFile", "backupWindow"] as const).find((key) =>
        settings[key] !== undefined
      )
      if (unused === undefined) return undefined
      const name = nameOf(unused)
      return yield* Result.fail(
        `${name} has no effect without ${name.startsWith("DKV_") ? "DKV_BACKUP_URL" : nameOf("backupUrl")}, ` +
          `so there would be no continuous backup: give that URL, or remove ${name}`
      )
    }
    const place = yield* Result.mapError(BucketUrl.parse(backupUrl), (why) => `${nameOf("backupUrl")} ${why}`)
    if (place._tag === "Directory" && dataDirectory !== undefined) yield* checkApart(place.path, dataDirectory)
    if (backupKey !== undefined && backupKeyFile !== undefined) {
      return yield* Result.fail(`${nameOf("backupKey")} and ${nameOf("backupKeyFile")} both give a key: remove one`)
    }
    if (backupKey !== undefined) yield* checkKey(Redacted.value(backupKey), nameOf("backupKey"))
    return backupWindow >= windowMillisMin && Number.isFinite(backupWindow)
      ? place
      : yield* Result.fail(`${nameOf("backupWindow")} is no time from 1 hour up: write for example "7 days"`)
  })

export const checkKey = (key: string, name: string): Result.Result<void, string> =>
  key.length >= keyLengthMin ? Result.void : Result.fail(
    `${name} has fewer than ${keyLengthMin} characters, so it could be guessed: make a key with openssl rand -hex 32`
  )

export const checkApart = (backup: string, dataDirectory: string): Result.Result<void, string> =>
  Path.relative(dataDirectory, backup).split(Path.sep)[0] === ".." ? Result.void : Result.fail(
    `the backup in ${backup} would be lost with the data directory, because it is inside it: choose another disk`
  )

export const toVariables = (settings: BackupSettings): Readonly<Record<string, string>> => ({
  ...settings.backupUrl !== undefined && { DKV_BACKUP_URL: settings.backupUrl },
  ...settings.backupKey !== undefined && { DKV_BACKUP_KEY: Redacted.value(settings.backupKey) },
  ...settings.backupKeyFile !== undefined && { DKV_BACKUP_KEY_FILE: settings.backupKeyFile },
  ...settings.backupWindow !== undefined && { DKV_BACKUP_WINDOW: `${settings.backupWindow}ms` }
})
