/** The settings of a command line: its flags and variables. */
import { Environment, UnknownVariables } from "@dkv/cli"
import { Quotes } from "@dkv/cli/internal"
import { type MemberConfig, MemberSettings, V0Variables } from "@dkv/member"
import { S3Access } from "@dkv/member/internal/start"
import { Effect } from "effect"
import type { FileSystem } from "effect"
import * as EtcdSettings from "./etcd/EtcdSettings.ts"
import * as EtcdSources from "./etcd/EtcdSources.ts"
import type { Translation } from "./etcd/EtcdUrls.ts"
import { expanded, typedOf } from "./Flags.ts"
import { fromTyped, UsageError } from "./Settings.ts"
import type { Settings } from "./Settings.ts"

const v0Texts: Effect.Effect<V0Variables.Texts> = Effect.map(
  Environment.Variables,
  (variables) => Object.fromEntries(V0Variables.names.map((name) => [name, variables.get(name)?.value]))
)

/** Refuses a mistyped variable, and returns the warnings about other unknown ones. `typed` has the settings that have a value. */
export const checkVariables = Effect.fnUntraced(
  function*(typed: MemberConfig.TypedSettings): Effect.fn.Return<ReadonlyArray<string>, UsageError> {
    const variables = yield* Environment.Variables
    const keys = new Map<string, MemberSettings.SettingKey>(
      MemberSettings.keys.map((key) => [MemberSettings.settings[key].variable, key])
    )
    const known = [
      ...keys.keys(),
      ...S3Access.variables,
      ...V0Variables.areUsed(typed, yield* v0Texts) ? V0Variables.names : []
    ]
    const isGiven = (name: string): boolean =>
      keys.has(name) ? typed[keys.get(name)!] !== undefined : S3Access.variables.includes(name) && variables.has(name)
    const { refusal, warnings } = UnknownVariables.check(variables, "member", known, isGiven)
    if (refusal !== undefined) return yield* new UsageError({ message: refusal })
    return [...warnings, ...known.flatMap((name) => Quotes.warningsOf(name, variables.get(name)?.value))]
  }
)

/** The settings as typed, with those that the variables of dkv.v0, and the flags and variables of etcd, stand for. */
export const translationOf = (
  given: Parameters<typeof typedOf>[0]
): Effect.Effect<Translation, UsageError, FileSystem.FileSystem> =>
  v0Texts.pipe(
    Effect.flatMap((texts) => Effect.fromResult(V0Variables.apply(typedOf(given), texts))),
    // The flags have expanded all other paths.
    Effect.flatMap((typed) =>
      typed.dataDir?.from === "DKV_DB_PATH"
        ? Effect.map(expanded(typed.dataDir), (dataDir) => ({ ...typed, dataDir }))
        : Effect.succeed(typed)
    ),
    Effect.mapError(({ message }) => new UsageError({ message })),
    Effect.flatMap(Effect.fnUntraced(function*(typed) {
      const warnings = yield* checkVariables(typed)
      const translation = yield* Effect.fromResult(EtcdSettings.apply(typed, yield* EtcdSources.read(typed)))
      return { ...translation, notes: [...warnings, ...translation.notes] }
    }))
  )

export const fromTranslation = ({ cipherSuites, insecure, typed }: Translation): Effect.Effect<Settings, UsageError> =>
  Effect.map(Effect.fromResult(fromTyped(typed)), (settings) => ({
    ...settings,
    ...insecure,
    ...cipherSuites && settings.peerTls && { peerTls: { ...settings.peerTls, cipherSuites } },
    ...cipherSuites && settings.clientTls && { clientTls: { ...settings.clientTls, cipherSuites } }
  }))

export const settingsOf = (
  given: Parameters<typeof typedOf>[0]
): Effect.Effect<Settings, UsageError, FileSystem.FileSystem> => Effect.flatMap(translationOf(given), fromTranslation)
