/** The settings of a command line: its flags and variables, with `~` in paths replaced by the home directory. */
import { Environment, HomePath } from "@dkv/cli"
import { MemberSettings, V0Variables } from "@dkv/member"
import type { MemberConfig } from "@dkv/member"
import { Effect } from "effect"
import { typedOf } from "./Flags.ts"
import { fromTyped, UsageError } from "./Settings.ts"
import type { Settings } from "./Settings.ts"

export const withHome = (typed: MemberConfig.TypedSettings): MemberConfig.TypedSettings =>
  Object.fromEntries(
    MemberSettings.keys.map((key) => {
      const { type } = MemberSettings.settings[key]
      const value = typed[key]
      const isPath = value !== undefined && (type === "file" || type === "directory")
      return [key, isPath ? { ...value, text: HomePath.expand(value.text.trim()) } : value]
    })
  )

const v0Texts: Effect.Effect<V0Variables.Texts> = Effect.map(
  Environment.Variables,
  (variables) => Object.fromEntries(V0Variables.names.map((name) => [name, variables.get(name)?.value]))
)

/** Whether the variables of dkv.v0 start this member. */
export const usesV0 = (given: Parameters<typeof typedOf>[0]): Effect.Effect<boolean> =>
  Effect.map(v0Texts, (texts) => V0Variables.areUsed(typedOf(given), texts))

export const settingsOf = (given: Parameters<typeof typedOf>[0]): Effect.Effect<Settings, UsageError> =>
  v0Texts.pipe(
    Effect.flatMap((texts) => Effect.fromResult(V0Variables.apply(typedOf(given), texts))),
    Effect.mapError(({ message }) => new UsageError({ message })),
    Effect.flatMap((typed) => Effect.fromResult(fromTyped(withHome(typed))))
  )
