/**
 * The default settings of the member within an application. It reads the variables of the program `dkv`, with other defaults: it logs only
 * warnings, and has one port for members and clients, because the application's own server often takes port 3000.
 */
import { MemoryShare } from "@dkv/base"
import { Address, MemberConfig, MemberSettings } from "@dkv/member"
import { NodeMemory, QuotedName, S3Access } from "@dkv/member/internal/start"
import { ActorsError } from "@dkv/runtime"
import { type Directory, Options, UnusedVariables } from "@dkv/runtime/internal"
import { type Config, Effect } from "effect"

export interface MemberDefaults extends MemberConfig.MemberConfig {
  /** Whether a variable names its cluster. */
  readonly isListed: boolean
}

export const read = Effect.fnUntraced(function*(
  { dataDirectory, memoryBytes, onBackup, port = MemberConfig.defaultPeerPort }: Directory
): Effect.fn.Return<MemberDefaults, ActorsError | Config.ConfigError | MemberConfig.MemberConfigError> {
  const typed: Partial<Record<MemberSettings.SettingKey, MemberConfig.Typed>> = {
    dataDir: { text: dataDirectory, from: "dataDirectory" },
    logLevel: { text: "warn", from: "the default" },
    ...onBackup !== undefined && { backupInterval: { text: "1h", from: "onBackup" } },
    ...memoryBytes !== undefined && { memory: { text: String(memoryBytes), from: "memory" } }
  }
  for (const key of MemberSettings.keys) {
    const from = MemberSettings.settings[key].variable
    const text = yield* Options.variable(from)
    if (text !== undefined) typed[key] = { text, from }
  }
  const isListed = (typed.initialCluster ?? typed.join) !== undefined
  const variables = MemberSettings.keys.map((key) => MemberSettings.settings[key].variable)
  yield* UnusedVariables.checkMember([...variables, ...S3Access.variables])
  if (!isListed) yield* UnusedVariables.checkFounding(dataDirectory)
  const listeningOn = (text: string) => {
    const own = { text, from: "the member's address" }
    return Effect.fromResult(MemberConfig.fromTyped({ listenPeerAddress: own, listenClientAddress: own, ...typed }))
  }
  const { listenPeerAddress, peerAddress } = yield* listeningOn(typed.listenPeerAddress?.text ?? `:${port}`)
  const listen = typed.listenPeerAddress !== undefined
    ? listenPeerAddress
    : Address.isLoopback(peerAddress)
    ? peerAddress
    : `:${Address.parse(peerAddress)!.port}`
  const config = yield* Effect.flatMap(listeningOn(listen), QuotedName.keep)
  yield* Effect.mapError(S3Access.checkUnused(config.backupUrl), ({ message }) => new ActorsError({ message }))
  const whole = NodeMemory.bytesOf(config.memoryBytes)
  return { ...config, memoryBytes: Math.max(whole - programBytes, MemoryShare.bytesMin), isListed }
})

/** What a busy runner takes with its program. The member gets only the rest, because over time it fills all its caches. */
const programBytes = 256 * 1024 ** 2

/** The messages of a member name the flags of `dkv`. An application has only their variables. A command keeps its flags. */
export const withoutFlags = (message: string): string =>
  message.replace(/--name \S+ \(or (\S+)\)/, "$1").replaceAll(
    /(?<=^|[ (])(?<!(?<![\w/.-])dkv(?:ctl)? [^`]*)--([a-z-]+)/g,
    (text, name) => Object.values(MemberSettings.settings).find(({ flag }) => flag === name)?.variable ?? text
  )
