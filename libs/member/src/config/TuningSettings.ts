/** The settings that tune a member: backups, timeouts, the size of its Raft log, the etcd API, its log, and its collector. */
import { MemoryShare } from "@dkv/base"
import { Limits as KvLimits } from "@dkv/kv"
import { SizeText, TimeText } from "@dkv/protocol"
import { Result, Schema } from "effect"
import * as Limits from "../Limits.ts"
import { type Given, type MemberConfigError, wrong } from "./GivenSettings.ts"
import { logFormats, logLevels, settings } from "./MemberSettings.ts"
import type { Setting, SettingKey } from "./MemberSettings.ts"

const electionTimeoutMillisMax = 60_000
const logMaxBytesMin = 64 * 1024

type LogLevelName = (typeof logLevels)[number]

/** Only those that were given. */
export const Etcd = Schema.Struct({
  transactionOperationsMax: Schema.optionalKey(Schema.Number),
  requestBytesMax: Schema.optionalKey(Schema.Number),
  progressMillis: Schema.optionalKey(Schema.Number)
})

export interface Tuning {
  readonly backupInterval?: number
  readonly backupDirectory?: string
  readonly electionTimeoutMillis: number
  readonly heartbeatMillis: number
  readonly logMaxBytes: number
  readonly logRetainEntries: number
  readonly memoryBytes?: number
  readonly etcd?: typeof Etcd.Type
  readonly logLevel: LogLevelName
  readonly logFormat?: (typeof logFormats)[number]
  readonly otlpEndpoint?: string
}

export const read = (given: Given): Result.Result<Tuning, MemberConfigError> =>
  Result.gen(function*() {
    return {
      ...yield* backups(given),
      ...yield* timeouts(given),
      logMaxBytes: yield* size(given, "logMaxBytes", logMaxBytesMin),
      logRetainEntries: yield* count(given, "logRetainEntries", 0),
      ...given.has("memory") && { memoryBytes: yield* size(given, "memory", MemoryShare.bytesMin, "512MiB") },
      ...yield* etcd(given),
      logLevel: yield* logLevel(given),
      ...yield* logFormat(given),
      ...yield* otlpEndpoint(given)
    }
  })

/**
 * etcd has these two flags, and takes a number alone for milliseconds. Below these numbers, it was rather meant in seconds. All other
 * times need their unit.
 */
const bareMillisMin: { readonly [Key in SettingKey]?: number } = { electionTimeout: 100, heartbeatInterval: 10 }

const time = (
  given: Given,
  key: SettingKey,
  example = (settings[key] as Setting).default
): Result.Result<number, MemberConfigError> => {
  const text = given.text(key)
  const parsed = TimeText.parse(text)
  if (parsed === undefined) return wrong(`${given.from(key)} "${text}" is no time: write for example ${example}`)
  return parsed.hasUnit || parsed.millis === 0 || parsed.millis >= (bareMillisMin[key] ?? Infinity)
    ? Result.succeed(parsed.millis)
    : wrong(TimeText.withoutUnit(given.from(key), parsed.millis))
}

const count = (given: Given, key: SettingKey, min: number): Result.Result<number, MemberConfigError> => {
  const text = given.text(key)
  const value = Number(text)
  return /^\d{1,12}$/.test(text) && value >= min
    ? Result.succeed(value)
    : wrong(
      `${given.from(key)} "${text}" is no number from ${min} up: write for example ${
        (settings[key] as Setting).default
      }`
    )
}

const size = (
  given: Given,
  key: SettingKey,
  min: number,
  example = "64MiB"
): Result.Result<number, MemberConfigError> => {
  const text = given.text(key)
  const bytes = SizeText.parse(text)
  return bytes !== undefined && bytes >= min
    ? Result.succeed(bytes)
    : wrong(`${given.from(key)} "${text}" is no size from ${min} bytes up: write for example ${example} or 1GB`)
}

const backups = (
  given: Given
): Result.Result<Pick<Tuning, "backupInterval" | "backupDirectory">, MemberConfigError> =>
  Result.gen(function*() {
    const [from, text] = [given.from("backupInterval"), given.text("backupInterval")]
    if (!given.has("backupInterval") && given.has("backupDir")) {
      const interval = given.from("backupDir").startsWith("--") ? "--backup-interval" : "DKV_BACKUP_INTERVAL"
      return yield* wrong(`${given.from("backupDir")} needs ${interval}, or no backup is saved: give for example 1h`)
    }
    const backupInterval = yield* time(given, "backupInterval", "1h, or 0 for no backups")
    if (backupInterval === 0) return {}
    if (backupInterval < Limits.backupIntervalMillisMin) {
      return yield* wrong(
        `${from} "${text}" is no time from ${Limits.backupIntervalMillisMin} ms up: write for example 1h, or 0 for no backups`
      )
    }
    return { backupInterval, ...given.has("backupDir") && { backupDirectory: given.text("backupDir") } }
  })

const timeouts = (
  given: Given
): Result.Result<Pick<Tuning, "electionTimeoutMillis" | "heartbeatMillis">, MemberConfigError> =>
  Result.gen(function*() {
    const electionTimeoutMillis = yield* time(given, "electionTimeout")
    const heartbeatMillis = yield* time(given, "heartbeatInterval")
    const [election, heartbeat] = [given.from("electionTimeout"), given.from("heartbeatInterval")]
    if (heartbeatMillis < 1) return yield* wrong(`${heartbeat} ${heartbeatMillis} is too short: at least 1 ms`)
    if (electionTimeoutMillis < 5 * heartbeatMillis) {
      return yield* wrong(
        `${election} ${electionTimeoutMillis} ms is too short for ${heartbeat} ${heartbeatMillis} ms: at least 5 times as long`
      )
    }
    if (electionTimeoutMillis > electionTimeoutMillisMax) {
      return yield* wrong(
        `${election} ${electionTimeoutMillis} ms is too long: at most ${electionTimeoutMillisMax} ms`
      )
    }
    return { electionTimeoutMillis, heartbeatMillis }
  })

const etcd = (given: Given): Result.Result<Pick<Tuning, "etcd">, MemberConfigError> =>
  Result.gen(function*() {
    const transactionOperationsMax = yield* count(given, "maxTxnOps", 1)
    if (transactionOperationsMax > KvLimits.transactionOperationsMax) {
      return yield* wrong(
        `${
          given.from("maxTxnOps")
        } ${transactionOperationsMax} is too large: at most ${KvLimits.transactionOperationsMax}`
      )
    }
    const progressMillis = yield* time(given, "watchProgressNotifyInterval")
    const found = {
      ...given.has("maxTxnOps") && { transactionOperationsMax },
      ...given.has("maxRequestBytes") && { requestBytesMax: yield* size(given, "maxRequestBytes", 1) },
      // As in etcd, 0 means the default.
      ...given.has("watchProgressNotifyInterval") && progressMillis > 0 &&
        { progressMillis: Math.max(progressMillis, Limits.progressMillisMin) }
    }
    return Object.keys(found).length === 0 ? {} : { etcd: found }
  })

/** Names that other programs use for the same levels. */
const levelNames: Readonly<Record<string, LogLevelName>> = {
  all: "trace",
  information: "info",
  warning: "warn",
  err: "error",
  fatal: "error",
  panic: "error",
  off: "none",
  silent: "none"
}

const logLevel = (given: Given): Result.Result<LogLevelName, MemberConfigError> => {
  const text = given.text("logLevel")
  const name = text.toLowerCase()
  const level = logLevels.find((each) => each === name) ?? levelNames[name]
  return level === undefined
    ? wrong(`${given.from("logLevel")} "${text}" is unknown: it is one of ${logLevels.join(", ")}`)
    : Result.succeed(level)
}

const logFormat = (given: Given): Result.Result<Pick<Tuning, "logFormat">, MemberConfigError> => {
  if (!given.has("logFormat")) return Result.succeed({})
  const text = given.text("logFormat")
  const format = logFormats.find((each) => each === text.toLowerCase())
  return format === undefined
    ? wrong(`${given.from("logFormat")} "${text}" is unknown: it is one of ${logFormats.join(", ")}`)
    : Result.succeed({ logFormat: format })
}

/** `HOST:PORT` alone means plain HTTP. */
const otlpEndpoint = (given: Given): Result.Result<Pick<Tuning, "otlpEndpoint">, MemberConfigError> => {
  if (!given.has("otlpEndpoint")) return Result.succeed({})
  const text = given.text("otlpEndpoint")
  const url = URL.parse(text.includes("://") ? text : `http://${text}`)
  const from = given.from("otlpEndpoint")
  if (url === null || !/^https?:$/.test(url.protocol)) {
    return wrong(`${from} is no URL of a collector: write it as http://HOST:4318. dkv sends OTLP over HTTP, not gRPC`)
  }
  if (url.username !== "" || url.password !== "") {
    return wrong(`${from} has a login: put that into OTEL_EXPORTER_OTLP_HEADERS`)
  }
  // The path of one signal is often pasted for the whole collector.
  url.pathname = url.pathname.replace(/\/v1\/(traces|metrics)\/?$/, "")
  return Result.succeed({ otlpEndpoint: url.href })
}
