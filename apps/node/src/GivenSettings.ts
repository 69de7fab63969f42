/** The settings of a command line: its flags and variables. */
import { Environment } from "@dkv/cli"
import { V0Variables } from "@dkv/member"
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

/** Whether the variables of dkv.v0 start this member. */
export const usesV0 = (given: Parameters<typeof typedOf>[0]): Effect.Effect<boolean> =>
  Effect.map(v0Texts, (texts) => V0Variables.areUsed(typedOf(given), texts))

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
      return yield* Effect.fromResult(EtcdSettings.apply(typed, yield* EtcdSources.read(typed)))
    }))
  )

export const fromTranslation = ({ cipherSuites, typed }: Translation): Effect.Effect<Settings, UsageError> =>
  Effect.map(Effect.fromResult(fromTyped(typed)), (settings) => ({
    ...settings,
    ...cipherSuites && settings.peerTls && { peerTls: { ...settings.peerTls, cipherSuites } },
    ...cipherSuites && settings.clientTls && { clientTls: { ...settings.clientTls, cipherSuites } }
  }))

export const settingsOf = (
  given: Parameters<typeof typedOf>[0]
): Effect.Effect<Settings, UsageError, FileSystem.FileSystem> => Effect.flatMap(translationOf(given), fromTranslation)
