/**
 * Simulates a crash of the machine for an open RocksDB. It copies the files and cuts the write-ahead log at a random
 * byte written since the last flush. The open database is not affected.
 */
import { Effect, Random } from "effect"
import * as Fs from "node:fs"
import * as Path from "node:path"

/** The most attempts to copy. After the last call, threads of RocksDB still create and remove files for a moment. */
const attemptsMax = 1000

/**
 * Creates `to`, which must not exist, with a state that the database in `from` may have after a crash. `RocksDbStorage`
 * has `from` open. The result is deterministic with a seeded `Random`. Dies if the files do not stop changing.
 */
export const crash = Effect.fnUntraced(function*(from: string, to: string) {
  copyAtRest(from, to)
  const current = Path.join(to, Fs.readFileSync(Path.join(to, "current"), "utf8").trim())
  const newest = Path.join(current, Fs.readdirSync(current).filter((name) => /^\d+\.log$/.test(name)).sort().at(-1)!)
  Fs.truncateSync(newest, yield* Random.nextIntBetween(0, Fs.statSync(newest).size))
})

/** Copies until the names and sizes of all files are the same before and after. */
const copyAtRest = (from: string, to: string): void => {
  for (let attempt = 0; attempt < attemptsMax; attempt++) {
    const before = listing(from)
    try {
      Fs.cpSync(from, to, { recursive: true })
      if (listing(from) === before && listing(to) === before) return
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "ENOENT") throw error
    }
    Fs.rmSync(to, { recursive: true, force: true })
  }
  throw new Error(`the files in ${from} do not stop changing`)
}

const listing = (directory: string): string =>
  Fs.readdirSync(directory, { recursive: true, encoding: "utf8" })
    .flatMap((name) => {
      const stats = Fs.statSync(Path.join(directory, name), { throwIfNoEntry: false })
      return stats === undefined || stats.isDirectory() ? [] : [`${name} ${stats.size}`]
    })
    .sort()
    .join()
