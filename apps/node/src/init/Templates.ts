/** The templates of `dkv init`. Each is a folder of `docs/examples`, so the package has it, and the tests of the manual run it. */
import { Effect, FileSystem } from "effect"
import * as Path from "node:path"
import { UsageError } from "../Settings.ts"
import { initError } from "./InitError.ts"
import type { NewFile } from "./NewFiles.ts"

export interface Template {
  /** Also the name of its folder. */
  readonly name: string
  readonly summary: string
  /** The command that runs the project. */
  readonly start: string
  /** The names of what its tools write, for `.gitignore`. The folder cannot bring that file, because npm never packs one. */
  readonly generated: ReadonlyArray<string>
}

/** What differs between a project and its template. */
export interface Project {
  readonly name: string
  /** The value of `dependencies.dkv`. */
  readonly dkv: string
}

export const starter: Template = {
  name: "starter",
  summary: "a workflow, an actor and a test",
  start: "npm start",
  generated: ["node_modules", "data"]
}

export const all: ReadonlyArray<Template> = [
  starter,
  {
    name: "next-chat",
    summary: "a chat agent with Next.js and the AI SDK",
    start: "npm run dev",
    generated: ["node_modules", "data", ".next", "next-env.d.ts", "tsconfig.tsbuildinfo"]
  }
]

export const named = (name: string): Effect.Effect<Template, UsageError> => {
  const found = all.find((template) => template.name === name)
  if (found !== undefined) return Effect.succeed(found)
  const names = all.map((template) => template.name).join(" or ")
  return Effect.fail(new UsageError({ message: `there is no template ${JSON.stringify(name)}: choose ${names}` }))
}

/** Makes a name that npm accepts from the name of a folder: `My Café` becomes `my-cafe`. */
export const packageName = (folder: string): string =>
  folder.normalize("NFKD").replaceAll(/\p{M}/gu, "").toLowerCase()
    .replaceAll(/[^a-z\d]+/g, "-").slice(0, nameCharactersMax).replaceAll(/^-|-$/g, "") || "app"

/** The limit of npm. */
const nameCharactersMax = 214

/** The files of a new project. `installed` is the folder of the package `dkv`. */
export const filesOf = Effect.fnUntraced(
  function*(template: Template, installed: string, project: Project) {
    const files = yield* FileSystem.FileSystem
    const folder = Path.join(installed, folderOf(template))
    const found: Array<NewFile> = []
    for (const path of yield* pathsIn(folder, template)) {
      const file = Path.join(folder, path)
      const adapt = adapters[path]
      const content = adapt === undefined
        ? yield* files.readFile(file)
        : Buffer.from(adapt(yield* files.readFileString(file), template, project))
      found.push({ path, content })
    }
    const ignored = [...template.generated.map((name) => `/${name}`), ".env*", "*.dkv"]
    const rules = yield* files.readFileString(Path.join(installed, examples, "AGENTS.md"))
    return [
      ...found,
      // All templates share this file, so each rule is written once.
      { path: "AGENTS.md", content: Buffer.from(withInstalledLinks(rules, examples)) },
      { path: ".gitignore", content: Buffer.from(`${ignored.join("\n")}\n`) },
      { path: "pnpm-workspace.yaml", content: Buffer.from(forPnpm) }
    ]
  },
  (effect, { name }) =>
    Effect.mapError(
      effect,
      (cause) =>
        initError({ message: `the template ${name} cannot be read (${cause.message}): install dkv again`, cause })
    )
)

const forPnpm = `# pnpm wants a decision about each build script. The project needs none of them.
allowBuilds:
  cpu-features: false
  ssh2: false
`

const examples = "docs/examples"

const folderOf = ({ name }: Template): string => `${examples}/${name}`

/** Links to the manual lead into the installed package. `folder` is where that has the page. */
const withInstalledLinks = (page: string, folder: string): string =>
  page.replaceAll(/(?<=\]\()\.\.\/[^)\s]*/g, (link) => Path.posix.join("node_modules/dkv", folder, link))

/** In a clone, the example may have been run. What that leaves behind is no part of the template. */
const pathsIn = Effect.fnUntraced(function*(folder: string, { generated }: Template) {
  const files = yield* FileSystem.FileSystem
  const paths = (yield* files.readDirectory(folder))
    .filter((name) => !generated.includes(name) && !/^\.|\.tgz$|^package-lock\.json$/.test(name))
  const found: Array<string> = []
  // The loop also visits what it adds.
  for (const path of paths) {
    const full = Path.join(folder, path)
    if ((yield* files.stat(full)).type !== "Directory") found.push(path)
    else paths.push(...(yield* files.readDirectory(full)).map((name) => `${path}/${name}`))
  }
  return found.sort()
})

const adapters: Readonly<Record<string, (text: string, template: Template, project: Project) => string>> = {
  "package.json": (text, _, { dkv, name }) => {
    const manifest = JSON.parse(text)
    // npm keeps them sorted, so its first change would otherwise move lines.
    const dependencies = Object.entries({ ...manifest.dependencies, dkv }).sort(([a], [b]) => a.localeCompare(b, "en"))
    const adapted = { ...manifest, name, version: "0.1.0", dependencies: Object.fromEntries(dependencies) }
    return `${JSON.stringify(adapted, undefined, 2)}\n`
  },
  "README.md": (text, template) => withInstalledLinks(text, folderOf(template))
}
