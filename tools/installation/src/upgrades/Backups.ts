/** Backups between an older release and the programs of today. */
import { mkdirSync } from "node:fs"
import { join } from "node:path"
import assert from "node:assert"
import * as Members from "../site/Members.ts"
import * as Shell from "../site/Shell.ts"

/** The files in the folder of the upgrade: of the old cluster, of the new programs with `--keep-level`, and of the end. */
export const files = { old: "old.dkv", kept: "kept.dkv", raised: "raised.dkv" } as const

/** Today's program restores an old backup. The old one restores a backup of its level, and refuses one of a higher level. */
export const check = async (
  old: Members.Programs,
  today: Members.Programs,
  hasLevelRisen: boolean,
  options: Shell.Options
): Promise<void> => {
  const restore = async ({ dkv: [name, ...args] }: Members.Programs, file: string): Promise<Shell.Options> => {
    const cwd = join(options.cwd, `from-${file}`)
    mkdirSync(cwd)
    await Shell.run(name, [...args, "restore", file, "--name=a", `--data-dir=${join(cwd, "data-a")}`], options)
    return { ...options, cwd }
  }
  await restore(old, files.kept)
  if (hasLevelRisen) {
    const refusal = await restore(old, files.raised).then(() => "it was restored", (error: Error) => error.message)
    assert(/version \d+. this program (reads|knows)/.test(refusal), `the old program on a newer backup: ${refusal}`)
  } else {
    await restore(old, files.raised)
  }
  await Members.withMembers(today.dkv, await restore(today, files.old), async ([member]) => {
    const [name, ...args] = today.dkvctl
    const get = () => Shell.run(name, [...args, `--endpoint=${member!.endpoint}`, "get", "before"], options)
    await Members.until(async () => (await get()).trim() === "the upgrade")
  }, 1)
}
