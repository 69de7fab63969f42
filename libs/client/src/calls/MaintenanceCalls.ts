/** The calls of the client about compaction, alarms and hashes. */
import { Admin } from "@dkv/protocol"
import { Option } from "effect"
import type * as AdminCalls from "../admin/AdminCalls.ts"
import type { Service } from "../ClientService.ts"

export type MaintenanceCalls = Pick<Service,
  "compact" | "skipTo" | "erase" | "alarms" | "raiseAlarm" | "disarmAlarm" | "hash">

export const make = (admin: AdminCalls.Ask): MaintenanceCalls => ({
  compact: (revision, options) =>
    admin(
      true,
      options,
      (client, timeoutMillis) => client.Compact({ revision: Option.fromNullishOr(revision), timeoutMillis })
    ),
  skipTo: (revision, options) =>
    admin(true, options, (client, timeoutMillis) => client.SkipTo({ revision, timeoutMillis })),
  erase: (revision, options) =>
    admin(true, options, (client, timeoutMillis) => client.Erase({ revision, timeoutMillis })),
  alarms: (options) => admin(false, options, (client, timeoutMillis) => client.AlarmList({ timeoutMillis })),
  raiseAlarm: ({ kind, member = Admin.noMember }, options) =>
    admin(true, options, (client, timeoutMillis) => client.AlarmRaise({ alarm: { kind, member }, timeoutMillis })),
  disarmAlarm: ({ kind, member = Admin.noMember }, options) =>
    admin(true, options, (client, timeoutMillis) => client.AlarmDisarm({ alarm: { kind, member }, timeoutMillis })),
  hash: (revision, options) =>
    admin(
      false,
      options,
      (client, timeoutMillis) => client.Hash({ revision: Option.fromNullishOr(revision), timeoutMillis })
    )
})
