import { BackupFile } from "@dkv/protocol"
import { assert, it, onTestFinished } from "@effect/vitest"
import { Effect } from "effect"
import * as Fs from "node:fs"
import { tmpdir } from "node:os"
import * as FormerBackups from "../../src/node/FormerBackups.ts"

const nameOf = (member: string, number: number, hour: number, cluster: string): string =>
  `${member}-00000${number}-2030-01-01T0${hour}0000Z-${cluster}-abc.dkv`

const older = nameOf("app-0", 8, 1, "aa")
const lost = nameOf("app-0", 9, 2, "aa")
const next = nameOf("app-0", 1, 3, "bb")
const ofOther = nameOf("app-1", 1, 4, "cc")

const check = (name: string, revision: number) => {
  const directory = Fs.mkdtempSync(`${tmpdir()}/dkv-former-`)
  onTestFinished(() => Fs.rmSync(directory, { recursive: true }))
  for (const each of [older, lost, next, ofOther, "backup.dkv"]) Fs.writeFileSync(`${directory}/${each}`, "")
  const about = new BackupFile.About({ revision, member: "", version: "", savedAt: "" })
  return FormerBackups.check(`${directory}/${name}`, about)
}

it.effect("a store that began empty is refused beside an earlier one, however much was written to it", () =>
  Effect.gen(function*() {
    for (const revision of [1, 1e8]) assert.include((yield* Effect.flip(check(next, revision))).message, `/${lost}: `)
  }))

it.effect("a restored store is accepted beside the one that it continues", () => check(next, 1.9e15))

it.effect.each([older, lost, ofOther, "backup.dkv"])("%s is accepted", (name) => check(name, 50))
