/**
 * Chooses which of etcd's flags, variables and lines of its file count, with a note for each of the others. Every flag,
 * and every variable of dkv, wins over the file and the variables of etcd. As in etcd, a file replaces all its variables.
 */
import { Environment } from "@dkv/cli"
import type { MemberConfig } from "@dkv/member"
import { Effect } from "effect"
import type { FileSystem } from "effect"
import type { UsageError } from "../Settings.ts"
import { Flags, type Given } from "./EtcdArguments.ts"
import * as EtcdConfigFile from "./EtcdConfigFile.ts"
import * as EtcdFlags from "./EtcdFlags.ts"

type TypedSettings = MemberConfig.TypedSettings

interface Found {
  readonly given: Given
  readonly notes: ReadonlyArray<string>
}

export interface Sources extends Found {
  /** Which of etcd's defaults the member has. With `port`, it finds its data under the name and directory of dkv. */
  readonly defaults: "all" | "port" | "none"
}

const prefix = "ETCD_"

/** A machine may have the variables for a real etcd. So they count only beside a flag of etcd, or in a unit of etcd. */
export const read = Effect.fnUntraced(function*(own: TypedSettings): Effect.fn.Return<
  Sources,
  UsageError,
  FileSystem.FileSystem
> {
  const flags = yield* Flags
  const environment = yield* Environment.Variables
  const variables = variablesOf(environment)
  const isPlacedByEtcd = variables.given.size > 0 && !isPlaced(own)
  // Such a unit has `Type=notify`, and no arguments.
  const isUnit = flags.size === 0 && isPlacedByEtcd && environment.has("NOTIFY_SOCKET")
  if (flags.size === 0 && !isUnit) {
    const notes = [...variables.notes, ...allUnused(variables.given, "give --etcd-variables to use them")]
    return { given: flags, notes, defaults: "none" }
  }
  const file = flags.get("config-file") ?? variables.given.get("config-file")
  const replaced = new Map([...variables.given].filter(([, value]) => value !== file))
  const { given, notes } = below(flags, own, file === undefined ? variables.given : yield* EtcdConfigFile.read(file))
  const hasAll = isUnit || file !== undefined || EtcdFlags.urlFlags.some((flag) => given.has(flag))
  return {
    given,
    notes: [
      ...variables.notes,
      ...file === undefined ? [] : allUnused(replaced, `${file.from} replaces them`),
      ...notes
    ],
    defaults: hasAll ? "all" : isPlacedByEtcd && flags.has("etcd-variables") ? "port" : "none"
  }
})

/** Whether settings of dkv say which member this is, or where it serves. */
const isPlaced = (own: TypedSettings): boolean =>
  (own.name ?? own.initialCluster ?? own.join ?? own.listenClientAddress) !== undefined

/** A `.env` file does not count: it may be meant for a real etcd beside dkv. */
const variablesOf = (environment: ReadonlyMap<string, Environment.Variable>): Found => {
  const given = new Map<string, MemberConfig.Typed>()
  const others = new Map<string, Environment.Variable>()
  for (const [from, variable] of environment) {
    const text = variable.value.trim()
    if (text === "") continue
    const flag = EtcdFlags.knownName(from.slice(prefix.length).toLowerCase().replaceAll("_", "-"))
    if (from.startsWith(prefix) && flag !== undefined && variable.file === "") given.set(flag, { text, from })
    else others.set(from, variable)
  }
  return { given, notes: Environment.unknown(others, prefix, []) }
}

const allUnused = (variables: Given, why: string): ReadonlyArray<string> => {
  const names = Array.from(variables.values(), ({ from }) => from).join(", ")
  return names === "" ? [] : [`the variables of etcd have no effect (${names}): ${why}`]
}

/** The flags, with those of the `weaker` settings that nothing overrides. */
const below = (flags: Given, own: TypedSettings, weaker: Given): Found => {
  const given = new Map(flags)
  const notes: Array<string> = []
  for (const [flag, value] of weaker) {
    const [name, key] = [EtcdFlags.knownName(flag), EtcdFlags.keyOf(flag)]
    const winner = flags.get(flag) ?? (key && own[key])
    if (name === undefined) notes.push(`${value.from} has no effect: dkv has no such setting`)
    else if (winner === undefined) given.set(name, value)
    else notes.push(`${value.from} has no effect: ${winner.from} overrides it`)
  }
  return { given, notes }
}
