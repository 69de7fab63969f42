/**
 * Finds the changes of types that can break a program for a release. It generates a program with one comparison for each
 * export of the release, and reads the changes from the errors of the compiler.
 *
 * A program gets all its types from one version. So where a released declaration names an exported type, it gets today's.
 * A change is then reported once, and not for every export that uses the changed type.
 */
import { copyFileSync, readFileSync, writeFileSync } from "node:fs"
import { basename, join } from "node:path"
import * as Declarations from "./Declarations.ts"

export interface Comparison {
  /** Such as `614d6dd @dkv/client Client layer`. */
  readonly name: string
  /** A type of `Compare.ts`, with its arguments. */
  readonly type: string
}

/** Rewrites the declarations of the release, so call it once for each. The names of the release must all exist today. */
export const comparisons = (
  release: Declarations.Declarations,
  today: Declarations.Declarations
): ReadonlyArray<Comparison> => {
  const found: Array<Comparison> = []
  const seen = new Set<string>()
  for (const [module, names] of release.origins) {
    for (const [exported, old] of names) {
      const now = today.origins.get(module)?.get(exported)
      const pair = JSON.stringify([old, now])
      if (old.file === undefined || old.name === "*" || seen.has(pair)) continue
      seen.add(pair)
      const name = `${basename(release.folder).slice(0, 7)} ${module} ${exported}`
      if (now?.file === undefined) throw new Error(`${name} is released, but no project declares it: add it again`)
      const file = Declarations.fileOf(old.file)
      const text = readFileSync(file, "utf8")
      const declaration = new RegExp(`^(export (?:declare |abstract )*(\\w+) ${old.name})\\b\\$?`, "gm")
      const kinds = Array.from(text.matchAll(declaration), (match) => match[2]!)
      const isType = kinds.some((kind) => /class|interface|type/.test(kind))
      if (isType) {
        const alias =
          `import * as $${old.name} from "${now.file}"\nexport import ${old.name} = $${old.name}.${now.name}\n`
        writeFileSync(file, text.replace(declaration, "$1$$") + alias)
      }
      const before = `import(${JSON.stringify(old.file)}).${old.name}${isType ? "$" : ""}`
      const after = `import(${JSON.stringify(now.file)}).${now.name}`
      if (isType) {
        const given = typeArguments(text, old.name)
        found.push({
          name,
          type: `${kinds.includes("class") ? "OfInstance" : "OfType"}<${before}${given}, ${after}${given}>`
        })
      }
      if (kinds.length === 0 || kinds.some((kind) => /class|const|let|function/.test(kind))) {
        found.push({
          name,
          type: `${kinds.includes("class") ? "OfClass" : "OfValue"}<typeof ${before}, typeof ${after}>`
        })
      }
    }
  }
  return found
}

/**
 * One line for each change, such as `614d6dd @dkv/protocol Operation Grant: reading id`. The same run of the compiler checks
 * `programs`, and their errors are lines too.
 */
export const find = (
  folder: string,
  all: ReadonlyArray<Comparison>,
  programs: ReadonlyArray<string> = []
): ReadonlyArray<string> => {
  copyFileSync(join(import.meta.dirname, "Compare.ts"), join(folder, "Compare.mts"))
  const lines = all.map(({ type }, at) => `const _${at}: "same" = null! as \`_\${Compare.${type}}\`\n`)
  writeFileSync(join(folder, "program.mts"), `${lines.join("")}import type * as Compare from "./Compare.mts"\n`)
  const changes = Declarations.compile(folder, ["program.mts", ...programs]).flatMap((error) => {
    const [, line, message] = /^program\.mts\((\d+),\d+\): (.*)/.exec(error) ?? []
    if (message === undefined) return [error]
    const listed = message.match(/(?<="_)[^"]+/g)
    return (listed ?? [`cannot be compared (${message.split(":")[0]})`]).map((change) =>
      `${all[Number(line) - 1]!.name}: ${change}`
    )
  })
  return [...new Set(changes)].sort()
}

/** `any` for each parameter of a generic type. */
const typeArguments = (text: string, name: string): string => {
  const start = text.search(new RegExp(`(?<=^[a-z ]*(?:class|interface|type) ${name}\\$?)<`, "m"))
  if (start === -1) return ""
  let depth = 0
  let given = "any"
  for (const [sign] of text.slice(start).matchAll(/=>|[<>()[\]{},]/g)) {
    if ("<([{".includes(sign)) depth++
    else if (">)]}".includes(sign) && --depth === 0) break
    else if (sign === "," && depth === 1) given += ", any"
  }
  return `<${given}>`
}
