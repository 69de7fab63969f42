/**
 * The flags of `dkv`, made from the description of its settings. Each flag falls back to its variable. `Settings`
 * interprets the values.
 */
import { PathSetting } from "@dkv/cli"
import { MemberSettings } from "@dkv/member"
import type { MemberConfig } from "@dkv/member"
import { Config, Effect, Option } from "effect"
import { Flag } from "effect/cli"

/** The text of a setting and its origin. */
export interface Typed extends MemberConfig.Typed {}

const describe = (setting: MemberSettings.Setting): string => {
  const { default: byDefault, description, type, variable } = setting
  const how = type === "list" ? " (repeat or separate by commas)" : ""
  const otherwise = byDefault === undefined || type === "switch" ? "" : ` (default: ${byDefault})`
  return `${description}${how}${otherwise} [$${variable}]`
}

/** The text of a setting and its origin, if it was given. */
const toFlag = (setting: MemberSettings.Setting): Flag.Flag<Option.Option<Typed>> => {
  const { flag, metavar, type, variable } = setting
  const typed = (text: string): Typed => ({ text, from: `--${flag}` })
  const fromVariable = Config.map(Config.String(variable), (text): Typed => ({ text, from: variable }))
  if (type === "switch") {
    return Flag.Boolean(flag).pipe(
      Flag.withDescription(describe(setting)),
      Flag.map((isOn) => typed(String(isOn))),
      Flag.withFallbackConfig(fromVariable),
      Flag.optional
    )
  }
  const text = Flag.String(flag).pipe(Flag.withMetavar(metavar), Flag.withDescription(describe(setting)))
  // The flag of a secret exists only so that its refusal can say why, and does not repeat its value.
  if (type === "secret") {
    return text.pipe(Flag.withHidden, Flag.map(typed), Flag.withFallbackConfig(fromVariable), Flag.optional)
  }
  return type === "list"
    ? text.pipe(
      Flag.atLeast(1),
      Flag.map((texts) => typed(texts.join(","))),
      Flag.withFallbackConfig(fromVariable),
      Flag.optional
    )
    : text.pipe(Flag.map(typed), Flag.withFallbackConfig(fromVariable), Flag.optional)
}

/** The same, with `~` and variables expanded if it is a path. */
const toExpandedFlag = (setting: MemberSettings.Setting): Flag.Flag<Option.Option<Typed>> =>
  setting.type === "file" || setting.type === "directory"
    ? Flag.mapEffect(toFlag(setting), (given) => Effect.transposeOption(Option.map(given, expanded)))
    : toFlag(setting)

export const expanded = (given: Typed) =>
  Effect.map(PathSetting.resolve("dkv", { ...given, text: given.text.trim() }), (text): Typed => ({ ...given, text }))

export const flags = Object.fromEntries(
  MemberSettings.keys.map((key) => [key, toExpandedFlag(MemberSettings.settings[key])])
) as { readonly [Key in MemberSettings.SettingKey]: Flag.Flag<Option.Option<Typed>> }

/** The values that were given. */
export const typedOf = (
  given: { readonly [Key in MemberSettings.SettingKey]: Option.Option<Typed> }
): MemberConfig.TypedSettings =>
  Object.fromEntries(MemberSettings.keys.map((key) => [key, Option.getOrUndefined(given[key])]))
