/** A data directory in one file: JSON with the path and the base64 of each file, compressed with gzip. */
import * as Fs from "node:fs"
import * as Path from "node:path"
import * as Zlib from "node:zlib"

/** Leaves out RocksDB's text logs. They are never read, and name the machine and its paths. */
export const pack = (directory: string, archive: string): void => {
  const files = Fs.readdirSync(directory, { recursive: true, encoding: "utf8" })
    .filter((path) => Fs.statSync(Path.join(directory, path)).isFile() && !Path.basename(path).startsWith("LOG"))
    .map((path) => [path, Fs.readFileSync(Path.join(directory, path), "base64")])
  Fs.writeFileSync(archive, Zlib.gzipSync(JSON.stringify(Object.fromEntries(files)), { level: 9 }))
}

export const unpack = (archive: URL, directory: string): void => {
  const files: Record<string, string> = JSON.parse(Zlib.gunzipSync(Fs.readFileSync(archive)).toString())
  for (const [path, content] of Object.entries(files)) {
    Fs.mkdirSync(Path.dirname(Path.join(directory, path)), { recursive: true, mode: 0o700 })
    Fs.writeFileSync(Path.join(directory, path), content, { encoding: "base64", mode: 0o600 })
  }
}
