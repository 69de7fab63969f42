/** What each archive of this folder holds: the directory of a continuous backup, and the log of the work of its runs. */
import { Struct } from "effect"
import { pathToFileURL } from "node:url"
import { fixtureOf } from "../Application.ts"
import { scenarios } from "../scenarios/index.ts"

/** The release takes any text of 32 characters as a key. This one is neither hex nor Base64. */
const key = "$(cat /run/secrets/the-key-of-the-backup)"

export const archives: ReadonlyArray<string> = ["plain.json.br", "encrypted.json.br"]

export const folder = "bucket"

export const logFile = "log.json"

export const variablesOf = (archive: string, directory: string): Readonly<Record<string, string>> => ({
  DKV_BACKUP_URL: pathToFileURL(directory).href,
  ...archive.startsWith("encrypted") && { DKV_BACKUP_KEY: key }
})

/** These runs are in the base. */
export const inBase = Struct.pick(scenarios, ["short 2", "fails later", "Effect: has drawn by itself"])

/** These are only in the records after it. */
export const inRecords = Struct.pick(scenarios, ["short 1", "has drawn by itself", "an open step", "an open undo"])

export const fixture = fixtureOf({ ...inBase, ...inRecords })
