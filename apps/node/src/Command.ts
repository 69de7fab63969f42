/** The command `dkv`: its flags, help and examples. */
import { Arguments, NamedFiles } from "@dkv/cli"
import type { GossipSettings } from "@dkv/member"
import { Effect, Result } from "effect"
import { Command } from "effect/cli"
import type { GlobalFlag } from "effect/cli"
import { OpenPorts, QuotedName, S3Access, SingleMemberCheck } from "@dkv/member/internal/start"
import * as SettingWarnings from "./SettingWarnings.ts"
import * as EtcdArguments from "./etcd/EtcdArguments.ts"
import { flags } from "./Flags.ts"
import { fromTranslation, settingsOf, translationOf } from "./GivenSettings.ts"
import * as Init from "./init/Init.ts"
import * as Launch from "./Launch.ts"
import * as Log from "./Log.ts"
import * as Recover from "./Recover.ts"
import * as Restore from "./Restore.ts"
import { UsageError } from "./Settings.ts"
import * as Tls from "./Tls.ts"
import { version } from "./Version.ts"

/** The help indents only the first line. */
const description = `One member of dkv, a distributed key-value store.

  Without flags, the member is a cluster of one. It listens on loopback only, for clients on port 3000, and keeps its
  data in ./data. For a cluster of several, start one process per member. Give each its own name, addresses and data
  directory, and all the same --initial-cluster. The first listed member founds the cluster once all others answer.
  After that, you can stop, kill and restart any member with the same command. The cluster is available while a majority
  of its members runs. When more members have joined, add them to the list. A member that has lost its data then
  finds them.

  A member serves other machines only with certificates (--certs-dir), or with --insecure.

  Each flag can also be set by the variable in brackets. The first of these that has a value wins: the flag, the
  environment, .env.local, .env. Times need their unit: 500ms, 5s or 1m. Sizes are 500MB or 64MiB.
  Paths can have ~ and variables: $HOME/dkv.

  The variables of dkv.v0 also start a member, all five together: DKV_NODE_ID, DKV_RPC_PORT, DKV_REST_PORT, DKV_DB_PATH
  and DKV_CLUSTER=ID@HOST:PORT,...

  So do the flags of etcd, such as --listen-client-urls, --advertise-client-urls, --listen-peer-urls,
  --initial-advertise-peer-urls and --initial-cluster=NAME=URL,... Each of them works, or is logged as having no
  effect, or is refused. --config-file reads them from etcd's file. The variables ETCD_* count beside such a flag, with
  --etcd-variables, or in a systemd unit of etcd.

  SIGTERM or Ctrl-C hands leadership over and stops the member; a second one stops it at once. SIGHUP does the same when
  the terminal closes. Without a terminal, as a service, SIGHUP reads DKV_LOG_LEVEL from .env.local and .env again.

  To read and write keys and to manage members, use dkvctl.

  Exit codes: 0 stopped on request, 1 failed (the last line says why), 2 wrong use, 3 removed from its cluster: started
  again, it waits for dkvctl member-join (for systemd: RestartPreventExitStatus=2 3).`

const checkGossipFiles = Effect.fnUntraced(function*({ keyRingFile, root }: GossipSettings.Gossip) {
  for (
    const [flag, path, maker] of [
      ["--gossip-root-key", root, "keygen"],
      ["--gossip-keyring-file", keyRingFile, "keyring create"]
    ] as const
  ) {
    const fault = path === undefined ? undefined : yield* NamedFiles.fault([{ flag, path }])
    if (fault !== undefined) {
      return yield* new UsageError({ message: `${fault}. dkvctl gossip ${maker} makes a new one` })
    }
  }
})

/** Reads the settings of a running member again, and changes those that can change while it runs: the log level. */
const reloading = Command.make(
  "dkv",
  flags,
  Effect.fnUntraced(function*(given) {
    const { logLevel } = yield* settingsOf(given)
    yield* Log.setLevel(logLevel)
    yield* Effect.provide(
      Effect.logInfo(
        `SIGHUP: the log level is ${logLevel}; other settings take effect at the next start`
      ),
      Log.layer(logLevel)
    )
  })
)

export const gossipSummary = "Run and use a member of the signed tree without Raft"

/** For the help. `Program` loads the real command if `gossip` is the first word. */
const gossip = Command.make("gossip", {}, () => new UsageError({ message: "write gossip as the first word" })).pipe(
  Command.withShortDescription(gossipSummary),
  Command.withDescription(`${gossipSummary}. dkv gossip --help lists its commands.`)
)

export const command = Command.make(
  "dkv",
  flags,
  Effect.fnUntraced(function*(given) {
    const translation = yield* translationOf(given)
    const { notes, typed } = translation
    const settings = yield* Effect.flatMap(fromTranslation(translation), QuotedName.keep)
    const refusal = OpenPorts.refusalOf(settings)
    if (refusal !== undefined) return yield* new UsageError({ message: refusal })
    yield* Effect.mapError(S3Access.checkUnused(settings.backupUrl), ({ message }) => new UsageError({ message }))
    yield* Tls.check(settings.tls)
    if (settings.gossip !== undefined) yield* checkGossipFiles(settings.gossip)
    if (typed.initialCluster === undefined && settings.join === undefined) {
      yield* Effect.mapError(SingleMemberCheck.check(settings), ({ message }) => new UsageError({ message }))
    }
    return yield* Effect.forEach([...notes, ...SettingWarnings.of(typed, settings)], (line) => Effect.logWarning(line))
      .pipe(
        Effect.andThen(Launch.run(settings)),
        Log.provide(settings.logLevel)
      )
  })
).pipe(
  Command.withDescription(description),
  Command.withSubcommands([Init.command, Recover.command, Restore.command, gossip]),
  Command.withShortDescription("One member of dkv, a distributed key-value store"),
  Command.withExamples([
    { command: "dkv", description: "A cluster of one, for this machine only, with its data in ./data" },
    {
      command: "dkv --name dkv-0 --initial-cluster=dkv-0=a:2380 --certs-dir=certs/dkv-0 --data-dir=/var/lib/dkv",
      description: "A cluster of one that other machines reach at the host name a"
    },
    {
      command: "dkv --name dkv-1 --initial-cluster=dkv-0=localhost:2380,dkv-1=localhost:2381,dkv-2=localhost:2382 " +
        "--listen-peer-address=localhost:2381 --listen-client-address=localhost:3001 --data-dir=./dkv-1",
      description: "The second of three members on one machine"
    },
    {
      command:
        "dkv --name dkv-3 --certs-dir=certs/dkv-3 --initial-cluster=dkv-0=a:2380,dkv-1=b:2380,dkv-2=c:2380,dkv-3=d:2380",
      description: "A new member of a running cluster"
    }
  ])
)

/** Runs the command with the arguments as typed. */
export const runTyped = (args: ReadonlyArray<string>, builtIns: ReadonlyArray<GlobalFlag.BuiltIn>) =>
  parsed(args, builtIns, Command.runWith(command, { version }))

/** Applies the settings of a running member that have changed since it was started with `args`. */
export const reloadTyped = (args: ReadonlyArray<string>, builtIns: ReadonlyArray<GlobalFlag.BuiltIn>) =>
  parsed(args, builtIns, Command.runWith(reloading, { version }))

const parsed = <A, E, R>(
  args: ReadonlyArray<string>,
  builtIns: ReadonlyArray<GlobalFlag.BuiltIn>,
  run: (args: ReadonlyArray<string>) => Effect.Effect<A, E, R>
): Effect.Effect<A, E | UsageError, R> => {
  const takesNoSettings = args[0] === "init" || args[0] === "recover"
  const { etcd, own } = takesNoSettings ? { own: args, etcd: new Map() } : EtcdArguments.split(args)
  const sorted = Result.mapError(Arguments.sort(command, own, builtIns), (message) => new UsageError({ message }))
  return Effect.flatMap(
    Effect.fromResult(sorted),
    ({ args }) => Effect.provideService(run(args), EtcdArguments.Flags, etcd)
  )
}
