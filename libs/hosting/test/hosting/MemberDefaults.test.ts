import { assert, it } from "@effect/vitest"
import { ConfigProvider, Effect } from "effect"
import * as MemberDefaults from "../../src/member/MemberDefaults.ts"

const onBackup = (): void => {}

it.effect.each(
  [
    ["are off without onBackup", undefined, undefined, undefined],
    ["are saved each hour with onBackup", onBackup, undefined, 3_600_000],
    ["follow DKV_BACKUP_INTERVAL", onBackup, "5m", 300_000],
    ["are off with DKV_BACKUP_INTERVAL=0", onBackup, "0", undefined]
  ] as const
)("backups %s", ([, onBackup, variable, millis]) =>
  Effect.gen(function*() {
    const env = variable === undefined ? {} : { DKV_BACKUP_INTERVAL: variable }
    const { backupInterval } = yield* MemberDefaults.read({ dataDirectory: "data", port: undefined, onBackup }).pipe(
      Effect.provideService(ConfigProvider.ConfigProvider, ConfigProvider.fromEnv({ env }))
    )
    assert.strictEqual(backupInterval, millis)
  }))
