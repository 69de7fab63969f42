/** The command `dkvctl` with its subcommands. */
import { Command } from "effect/cli"
import * as AlarmCommands from "./admin/AlarmCommands.ts"
import { erase } from "./admin/EraseCommand.ts"
import { hash } from "./admin/HashCommand.ts"
import { backupList, backupSave, backupVerify } from "./admin/BackupCommands.ts"
import * as CertCommands from "./cert/CertCommands.ts"
import { compact } from "./keys/CompactCommand.ts"
import * as KeyCommands from "./keys/KeyCommands.ts"
import * as MemberCommands from "./admin/MemberCommands.ts"
import { mirror } from "./mirror/MirrorCommand.ts"
import * as LeaseCommands from "./leases/LeaseCommands.ts"
import { range } from "./keys/RangeCommand.ts"
import { type Reach, root } from "./Session.ts"
import type { Screen } from "./terminal/Screen.ts"
import * as SettingsCommand from "./admin/SettingsCommand.ts"
import * as StatusCommand from "./admin/StatusCommand.ts"
import { exportKeys, importKeys } from "./transfer/TransferCommands.ts"
import { transaction } from "./keys/TransactionCommand.ts"
import * as LockCommands from "./leases/LockCommands.ts"
import { watch } from "./keys/WatchCommand.ts"
import * as AuthCommands from "./users/AuthCommands.ts"
import * as LoginCommands from "./users/LoginCommands.ts"
import * as RoleCommands from "./users/RoleCommands.ts"
import * as UserCommands from "./users/UserCommands.ts"

/** Help indents the first line only. */
const description = `Reads and writes the keys of a dkv cluster, and manages its members.

  Any member can serve any command. Name one or several with --endpoint; if one fails, the next is tried. Every shared
  flag can also be set with the variable in brackets, in the environment, in .env.local or in .env. The first of these
  that has it counts, and a flag overrides them all. Times are written with their unit: 500ms, 5s or 1m.
  Put -- before a key or value that begins with -. Scripts always write:
  dkvctl set -- "$key" "$value"

  Exit codes: 0 done, 1 failed and nothing changed, 2 wrong use, 3 no such key or member, 4 the change has or may have
  taken effect: read before you repeat it,
  5 the lock is taken.`

/** The commands that have commands of their own. Their code is loaded only when it may be needed. */
export const groupSummaries = {
  actors: "Inspect and repair actors: runners, states, messages and timers",
  workflows: "Inspect, resume, interrupt and purge workflows",
  schedules: "List, pause, trigger and backfill schedules",
  gossip: "Use the signed tree: key pairs, grants and values"
} as const

type Services = Reach | Screen | Command.Environment | Command.CommandContext<"dkvctl">

type Group<Name extends string> = Command.Command<Name, never, unknown, unknown, Services>

export const withGroups = (
  groups: readonly [Group<"actors">, Group<"workflows">, Group<"schedules">, Group<"gossip">]
) =>
  root.pipe(
    Command.withDescription(description),
    Command.withShortDescription("Read and write keys, manage members"),
    Command.withSubcommands([
      KeyCommands.get,
      KeyCommands.set,
      KeyCommands.delete,
      range,
      KeyCommands.getMany,
      KeyCommands.increment,
      transaction,
      watch,
      LockCommands.lock,
      LockCommands.elect,
      LeaseCommands.grant,
      LeaseCommands.keepAlive,
      LeaseCommands.show,
      LeaseCommands.list,
      LeaseCommands.revoke,
      compact,
      erase,
      backupSave,
      backupList,
      backupVerify,
      exportKeys,
      importKeys,
      mirror,
      MemberCommands.list,
      MemberCommands.join,
      MemberCommands.leave,
      MemberCommands.promote,
      MemberCommands.update,
      MemberCommands.transfer,
      SettingsCommand.settings,
      StatusCommand.status,
      hash,
      ...AlarmCommands.commands,
      CertCommands.create,
      CertCommands.user,
      CertCommands.revoke,
      ...AuthCommands.commands,
      ...UserCommands.commands,
      ...RoleCommands.commands,
      ...LoginCommands.commands,
      ...groups
    ]),
    Command.withExamples([
      { command: "dkvctl --endpoint=localhost:3000 set greeting hello", description: "Write through one member" },
      { command: "dkvctl --endpoint=localhost:3001 get greeting", description: "Read through another" },
      { command: "dkvctl range --prefix=user/", description: "All keys below user/" },
      { command: "dkvctl member-list -w table", description: "All members" }
    ])
  )
