/** Finds etcd's flags in a command line. */
import type { MemberConfig } from "@dkv/member"
import { Context } from "effect"
import * as EtcdFlags from "./EtcdFlags.ts"

/** The texts of flags or variables, by the name of the flag without its dashes. */
export type Given = ReadonlyMap<string, MemberConfig.Typed>

/** The flags of etcd that were taken out of the command line. */
export const Flags: Context.Reference<Given> = Context.Reference<Given>("@dkv/node/EtcdFlags", {
  defaultValue: () => new Map()
})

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
    if (EtcdFlags.sharedKeyOf(name) !== undefined) {
      own.push(attached === undefined ? `--${name}` : `--${name}=${attached}`)
    } else if (EtcdFlags.ruleOf(flag) === undefined) own.push(arg)
    else {
      const text = (attached ?? (/^-\D/.test(args[at + 1] ?? "--") ? "true" : args[++at]!)).trim()
      // Templates write an empty value for what is not set.
      if (text !== "") etcd.set(flag, { text, from: `--${flag}` })
    }
  }
  return { own, etcd }
}
