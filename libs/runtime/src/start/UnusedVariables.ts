/**
 * Refuses variables that would have no effect: mistyped ones, and those in a `.env` that the program has not loaded. Without them, a
 * process could serve without TLS, or found a cluster of its own. A library must not load that file, because it may hold the settings
 * of the program `dkv`, with another data directory.
 */
// @effect-diagnostics processEnv:off processEnvInEffect:off
import * as TextFile from "@dkv/base/TextFile"
import { DotEnv, Environment, Quotes, UnknownVariables } from "@dkv/cli/internal"
import { ClientConfig } from "@dkv/client/internal"
import { type Config, ConfigProvider, Effect, Result } from "effect"
import * as Fs from "node:fs/promises"
import { ActorsError } from "@dkv/shards/base/errors/ActorsError"
import * as Options from "../Options.ts"
import * as ClusterTls from "./ClusterTls.ts"

type Check = Effect.Effect<void, ActorsError | Config.ConfigError>

/** Checks the variables that each runner reads. */
export const checkRunner: Check = Effect.gen(function*() {
  const known = yield* runnerNames
  yield* checkNames("runner", known)
  yield* checkFiles(known)
})

/** Checks the variables of the connection to a remote cluster. In a `.env`, they may be meant for `dkvctl`. */
export const checkClient: Check = Effect.gen(function*() {
  yield* checkNames("client", yield* namesOf(ClientConfig.config))
})

/** A caller often runs in the directory of a runner, and needs only a part of its `.env`. */
export const checkCaller: Check = Effect.gen(function*() {
  const known = yield* runnerNames
  yield* checkNames("runner", known)
  yield* checkClient
  yield* checkFiles(known.filter((name) => !/_(?:ADDRESS$|RETAIN_|LEASE_)/.test(name)))
})

/** Checks the variables of a member before it starts. `known` are the names that it reads. */
export const checkMember = (known: ReadonlyArray<string>): Check =>
  Effect.andThen(checkNames("member", known), checkFiles(known))

/** For a runner on a remote cluster. Its user would believe in a backup that no process makes. */
export const checkWithoutData: (hasHook: boolean) => Check = Effect.fnUntraced(function*(hasHook) {
  const variables = yield* Effect.filter(
    ["DKV_BACKUP_URL", "DKV_BACKUP_INTERVAL", "DKV_BACKUP_DIR"],
    (name) => Effect.map(Options.variable(name), (value) => value !== undefined && value !== "0")
  )
  const name = hasHook ? "onBackup" : variables[0]
  if (name === undefined) return
  return yield* new ActorsError({
    message: `${name} has no effect here, because this process uses a remote cluster and holds no data: ` +
      "back up the members of that cluster, and remove it here"
  })
})

/** What other programs call the list of members. */
const strayLists = ["DKV_CLUSTER", "DKV_PEERS", "DKV_MEMBERS", "DKV_ENDPOINTS"]

/** For a member without a list. A cluster that is founded by mistake takes writes, and can never join the right one. */
export const checkFounding = Effect.fnUntraced(
  function*(dataDirectory: string): Effect.fn.Return<void, ActorsError | Config.ConfigError> {
    const files = yield* Effect.orElseSucceed(Effect.tryPromise(() => Fs.readdir(dataDirectory)), () => [])
    if (files.some((file) => file !== "lost+found")) return
    const stray = strayLists.find((name) => present().has(name))
    if (stray !== undefined) {
      return yield* new ActorsError({
        message: `the variable ${stray} is unknown, so this process would found a cluster of its own: ` +
          "write DKV_INITIAL_CLUSTER for a replica, or DKV_ACTORS_ENDPOINTS for a remote cluster"
      })
    }
    if ((yield* Options.variable("DKV_NAME")) === undefined) return
    return yield* new ActorsError({
      message: "this process has DKV_NAME but no DKV_INITIAL_CLUSTER, so it would found a cluster of its own: " +
        "set DKV_INITIAL_CLUSTER for a replica, or remove DKV_NAME for a single process"
    })
  }
)

const present = (): ReadonlyMap<string, Environment.Variable> =>
  new Map(Object.entries(process.env).flatMap(([name, value]) => value ? [[name, { value, file: "" }]] : []))

/** All names that a configuration asks for. */
const namesOf = (config: Config.Config<unknown>): Effect.Effect<ReadonlyArray<string>, Config.ConfigError> =>
  Effect.suspend(() => {
    const names = new Set<string>()
    const recorder = ConfigProvider.make((path) => Effect.sync(() => void names.add(path.join("_"))))
    return Effect.map(config.parse(recorder), () => [...names])
  })

const runnerNames: Effect.Effect<ReadonlyArray<string>, Config.ConfigError> = Effect.map(
  namesOf(Options.config),
  (names) => ["DKV_ACTORS_ENDPOINTS", ClusterTls.variable, ...names.filter((name) => name.startsWith("DKV_ACTORS_"))]
)

const checkNames = Effect.fnUntraced(function*(
  reader: UnknownVariables.Reader,
  known: ReadonlyArray<string>
): Effect.fn.Return<void, ActorsError | Config.ConfigError> {
  const variables = present()
  const { refusal, warnings } = UnknownVariables.check(variables, reader, known)
  const message = refusal ?? known.flatMap((name) => Quotes.refusalOf(name, variables.get(name)?.value ?? "") ?? [])[0]
  if (message !== undefined) return yield* new ActorsError({ message })
  const quoted = known.flatMap((name) =>
    Quotes.warningsOf(name, Quotes.valueOf(name, variables.get(name)?.value ?? ""))
  )
  // `dkvctl` has more variables than a client.
  for (const line of [...reader === "client" ? [] : warnings, ...quoted]) yield* Effect.logWarning(line)
})

/** Without these, a process is as safe, and has the same data. */
const harmless = /^DKV_(?:LOG_LEVEL|LOG_FORMAT|OTLP_ENDPOINT)$/

const checkFiles = Effect.fnUntraced(
  function*(known: ReadonlyArray<string>): Effect.fn.Return<void, ActorsError | Config.ConfigError> {
    for (const file of Environment.files) {
      const { faults, values } = DotEnv.parseAsNode(yield* textOf(file))
      const unset: Array<string> = []
      const names = [...known, ...UnknownVariables.ofAll].filter((name) => !harmless.test(name))
      for (const name of names.filter((name) => faults.has(name) || values.get(name))) {
        // An empty variable says that this process is meant to run without it.
        const given = process.env[name] ?? (yield* Options.variable(name))
        if (faults.has(name) && (given === undefined || given === values.get(name))) {
          return yield* new ActorsError({ message: `in ${file}, ${faults.get(name)}` })
        }
        if (given === undefined) unset.push(name)
      }
      if (unset.length === 0) continue
      return yield* new ActorsError({
        message: `${file} has ${unset.join(", ")}, but this process has not loaded it: ` +
          `start it with node --env-file=${file}. If the file is for another program, set these variables to an empty value`
      })
    }
  }
)

/** A file that the process may not read is not meant for it, nor is one without the letters of a variable. A pipe would block the start. */
const textOf = Effect.fnUntraced(function*(file: string): Effect.fn.Return<string, ActorsError> {
  const bytes = yield* Effect.orElseSucceed(
    Effect.tryPromise(() => Fs.stat(file).then((found) => found.isFile() ? Fs.readFile(file) : undefined)),
    () => undefined
  )
  if (bytes === undefined || !Buffer.from(bytes.filter((byte) => byte !== 0)).includes("DKV")) return ""
  const text = TextFile.ofSettings(bytes)
  return Result.isSuccess(text) ? text.success : yield* new ActorsError({ message: `in ${file}, ${text.failure}` })
})
