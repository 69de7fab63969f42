/** Finds etcd's flags in a command line, and its variables `ETCD_*` in the environment. */
import type { Environment } from "@dkv/cli"
import { type MemberConfig, MemberSettings } from "@dkv/member"
import { Context } from "effect"
import * as EtcdFlags from "./EtcdFlags.ts"

/** The texts of flags or variables, by the name of the flag without its dashes. */
export type Given = ReadonlyMap<string, MemberConfig.Typed>

/** The flags of etcd that were taken out of the command line. */
export const Flags: Context.Reference<Given> = Context.Reference<Given>("@dkv/node/EtcdFlags", {
  defaultValue: () => new Map()
})

const sharedFlags: ReadonlyArray<string> = EtcdFlags.shared.map((key) => MemberSettings.settings[key].flag)

/**
 * Takes etcd's flags out of a command line, so that the help and the parser have only those of dkv. As in etcd, one dash
 * is enough. A flag without a value means `true`.
 */
export const split = (args: ReadonlyArray<string>): { readonly own: ReadonlyArray<string>; readonly etcd: Given } => {
  const own: Array<string> = []
  const etcd = new Map<string, MemberConfig.Typed>()
  for (let at = 0; at < args.length; at++) {
    const arg = args[at]!
    if (arg === "--") return { own: [...own, ...args.slice(at)], etcd }
    const [, flag = "", attached] = /^--?([a-z][a-z\d-]*)(?:=(.*))?$/s.exec(arg) ?? []
    const name = EtcdFlags.plainName(flag)
    if (sharedFlags.includes(name)) own.push(attached === undefined ? `--${name}` : `--${name}=${attached}`)
    else if (EtcdFlags.ruleOf(flag) === undefined) own.push(arg)
    else {
      const text = (attached ?? (/^-\D/.test(args[at + 1] ?? "--") ? "true" : args[++at]!)).trim()
      // Templates write an empty value for what is not set.
      if (text !== "") etcd.set(flag, { text, from: `--${flag}` })
    }
  }
  return { own, etcd }
}

/** The variables of etcd that are set. A `.env` file does not count: it may be meant for a real etcd beside dkv. */
export const variablesOf = (variables: ReadonlyMap<string, Environment.Variable>): Given => {
  const given = new Map<string, MemberConfig.Typed>()
  for (const [from, { file, value }] of variables) {
    if (file !== "" || !from.startsWith("ETCD_") || value.trim() === "") continue
    const flag = from.slice("ETCD_".length).toLowerCase().replaceAll("_", "-")
    const name = EtcdFlags.plainName(flag)
    if (sharedFlags.includes(name)) given.set(name, { text: value.trim(), from })
    else if (EtcdFlags.ruleOf(flag) !== undefined) given.set(flag, { text: value.trim(), from })
  }
  return given
}
