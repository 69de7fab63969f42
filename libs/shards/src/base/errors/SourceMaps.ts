/**
 * Finds the source of a compiled line, even if Node runs without `--enable-source-maps`. Source: ECMA-426, "Linking generated code
 * to source maps".
 */
import { Result } from "effect"
import type { SourceMap } from "node:module"
import { fileURLToPath, pathToFileURL } from "node:url"
import * as Limits from "../Limits.ts"

/** Lines and columns count from 1. */
export interface Position {
  readonly file: string
  readonly line: number
  readonly column: number
}

interface Loaded {
  readonly map: SourceMap
  /** The names of its sources are relative to this. */
  readonly base: URL
}

/** By the compiled file, the newest last. Most files have none. */
const maps = new Map<string, { readonly version: string; readonly loaded?: Loaded | undefined }>()

/** A position without a readable map stays as it is. */
export const originOf = (position: Position): Position =>
  Result.getOrElse(Result.try(() => lookUp(position)), () => position)

const lookUp = (position: Position): Position => {
  const { column, file, line } = position
  if (!/\.[cm]?js$/.test(file)) return position
  // A development server writes the file anew at each save.
  const stats = process.getBuiltinModule("node:fs").statSync(file, { throwIfNoEntry: false })
  const version = `${stats?.mtimeMs} ${stats?.size}`
  if (stats !== undefined && maps.get(file)?.version !== version) {
    maps.delete(file)
    if (maps.size >= Limits.sourceMapsMax) maps.delete(maps.keys().next().value!)
    // A file that cannot be read is not tried at each error.
    maps.set(file, { version }).set(file, { version, loaded: load(pathToFileURL(file)) })
  }
  const loaded = maps.get(file)?.loaded
  const entry = loaded?.map.findEntry(line - 1, column - 1)
  if (entry === undefined || !("originalSource" in entry) || entry.generatedLine !== line - 1) return position
  const source = new URL(entry.originalSource, loaded!.base)
  return {
    file: source.protocol === "file:" ? fileURLToPath(source) : entry.originalSource,
    line: entry.originalLine + 1,
    column: entry.originalColumn + 1
  }
}

const load = (file: URL): Loaded | undefined => {
  const link = [...read(file).matchAll(/^\/\/[#@] sourceMappingURL=(\S+)\s*$/gm)].at(-1)?.[1]
  if (link === undefined) return undefined
  const inline = /^data:[^,]*;base64,(.*)/.exec(link)?.[1]
  const url = inline === undefined ? new URL(link, file) : file
  const { sourcesContent: _, ...json } = JSON.parse(
    inline === undefined ? read(url) : Buffer.from(inline, "base64").toString()
  )
  const { SourceMap } = process.getBuiltinModule("node:module")
  return { map: new SourceMap(json), base: json.sourceRoot ? new URL(json.sourceRoot.replace(/\/?$/, "/"), url) : url }
}

/** A bundler that sees an import of `node:fs` with such a path copies the whole project. */
const read = (file: URL): string => {
  const files = process.getBuiltinModule("node:fs")
  const stats = files.statSync(file)
  return stats.isFile() && stats.size <= Limits.sourceMapBytesMax ? files.readFileSync(file, "utf8") : ""
}
