/** `dkv init` in this process. `npm run test-package -- templates` installs and runs what it writes. */
import { NodeFileSystem } from "@effect/platform-node"
import { assert, describe, it } from "@effect/vitest"
import { Console, Effect } from "effect"
import { createHash } from "node:crypto"
import * as Fs from "node:fs"
import { join } from "node:path"
import { gunzipSync, gzipSync } from "node:zlib"
import * as NewFiles from "../src/init/NewFiles.ts"
import * as Origin from "../src/init/Origin.ts"
import * as Templates from "../src/init/Templates.ts"
import { run } from "../src/Program.ts"
import { version } from "../src/Version.ts"
import { temporaryDirectory } from "./Process.ts"

const url = "git+file:///srv/dkv#0a1b2c3"
const tarball = gzipSync("package/dist/bin/dkv.cjs\0")

const init = Effect.fnUntraced(function*(...args: ReadonlyArray<string>) {
  const lines: Array<string> = []
  const log = (line: string) => void lines.push(line)
  const code = yield* Effect.provideService(run(["init", ...args]), Console.Console, { ...console, log, error: log })
  return { code, text: lines.join("\n") }
})

const namesIn = (folder: string): ReadonlyArray<string> => Fs.readdirSync(folder).sort()
const read = (...path: ReadonlyArray<string>): string => Fs.readFileSync(join(...path), "utf8")

describe("dkv init", () => {
  it.live("writes the starter into a new folder with any name, and prints the next commands", () =>
    Effect.gen(function*() {
      const parent = yield* temporaryDirectory
      const folder = join(parent, "new", "Ann's Café")
      const { code, text } = yield* init(folder, "--package", url)
      assert.strictEqual(code, 0, text)
      assert.include(text, `\n  cd '${parent}/new/Ann'\\''s Café'\n  npm install\n  npm test\n  npm start`)
      const { dependencies, name } = JSON.parse(read(folder, "package.json"))
      assert.deepStrictEqual([name, dependencies.dkv], ["ann-s-cafe", url])
      assert.include(read(folder, ".gitignore"), "/data\n")
      assert.include(read(folder, "README.md"), "](node_modules/dkv/docs/guides/actors/actors.md)")
    }))

  it.live.each(Templates.all)(
    "$name gets one screen of rules for agents, with links into the package",
    ({ name }) =>
      Effect.gen(function*() {
        const folder = yield* temporaryDirectory
        assert.strictEqual((yield* init(folder, "--template", name, "--package", url)).code, 0)
        const rules = read(folder, "AGENTS.md")
        const links = Array.from(rules.matchAll(/\]\(([^)]+)\)/g), ([, link]) => link!)
        assert.include(links, "node_modules/dkv/docs/llms.txt")
        assert.deepStrictEqual(links.filter((link) => !link.startsWith("node_modules/dkv/docs/")), [])
        assert.isAtMost(rules.split("\n").length, 40)
      })
  )

  it.live("accepts a folder that has only .git and the tarball", () =>
    Effect.gen(function*() {
      const folder = yield* temporaryDirectory
      Fs.mkdirSync(join(folder, ".git"))
      Fs.writeFileSync(join(folder, "dkv-9.tgz"), tarball)
      assert.strictEqual((yield* init(folder, "--package", join(folder, "dkv-9.tgz"))).code, 0)
      assert.strictEqual(JSON.parse(read(folder, "package.json")).dependencies.dkv, "file:dkv-9.tgz")
    }))

  it.live("names each file that exists, and writes nothing", () =>
    Effect.gen(function*() {
      const folder = yield* temporaryDirectory
      Fs.writeFileSync(join(folder, "team.ts"), "mine")
      Fs.symlinkSync("nowhere", join(folder, ".gitignore"))
      const { code, text } = yield* init(folder, "--package", url)
      assert.strictEqual(code, 1)
      assert.match(text, /^dkv: nothing was written, because .* already has team\.ts, \.gitignore\. Move them away/)
      assert.deepStrictEqual(namesIn(folder), [".gitignore", "team.ts"])
      assert.strictEqual(read(folder, "team.ts"), "mine")
    }))

  it.live.each(
    [
      [["--template=nextjs"], 2, /no template "nextjs": choose starter or next-chat \(dkv init --help/],
      [["--package=0.3.0"], 2, /"0\.3\.0" is no URL, and no file/],
      [["--package=npm:dkv"], 2, /"npm:dkv" is no URL, and no file/],
      [[`--package=${import.meta.filename}`], 2, /is not the whole package of dkv/],
      [["--data-dir=data"], 2, /--data-dir/],
      [[], 1, /is a clone, and no package. Add --package with the file dkv-/]
    ] as const
  )("refuses %j", ([flags, expected, line]) =>
    Effect.gen(function*() {
      const folder = yield* temporaryDirectory
      const { code, text } = yield* init(join(folder, "app"), ...flags)
      assert.match(text, line)
      assert.strictEqual(code, expected)
      assert.deepStrictEqual(namesIn(folder), [])
    }))

  it.each([["my-app", "my-app"], ["_Shop 2.0!", "shop-2-0"], ["商店", "app"], ["", "app"]])(
    "the folder %j gives the package name %j",
    (folder, name) => assert.strictEqual(Templates.packageName(folder), name)
  )
})

describe("NewFiles", () => {
  const file = (path: string): NewFiles.NewFile => ({ path, content: Buffer.from("new") })
  const refusal = (...args: Parameters<typeof NewFiles.write>) =>
    Effect.map(Effect.flip(NewFiles.write(...args)), ({ message }) => message)

  it.live("refuses a file in the place of a folder, and another tarball of the same name", () =>
    Effect.gen(function*() {
      const folder = yield* temporaryDirectory
      for (const name of ["lib", "dkv.tgz"]) Fs.writeFileSync(join(folder, name), "mine")
      const files = [file("lib/a.ts"), file("lib/b.ts"), { ...file("dkv.tgz"), mayExist: true }]
      assert.include(yield* refusal(folder, files), "already has lib, dkv.tgz.")
      assert.include(yield* refusal(join(folder, "lib"), files), "a part of that path is a file")
    }))

  it.live("removes what it has written when a later file fails", () =>
    Effect.gen(function*() {
      const folder = yield* temporaryDirectory
      Fs.writeFileSync(join(folder, "mine"), "")
      const files = [file("a.ts"), file("lib/b.ts"), file(`lib/${"x".repeat(300)}`)]
      assert.match(yield* refusal(folder, files), /^nothing was written to .* ENAMETOOLONG/)
      assert.deepStrictEqual(namesIn(folder), ["mine"])
    }))
})

describe("Origin", () => {
  /** Writes the record as npm does, and looks for the origin. */
  const recorded = (folder: string, resolved: string) => {
    const modules = join(folder, "npx", "node_modules")
    const integrity = `sha512-${createHash("sha512").update(tarball).digest("base64")}`
    Fs.mkdirSync(modules, { recursive: true })
    const packages = { "node_modules/dkv": { resolved, integrity } }
    Fs.writeFileSync(join(modules, ".package-lock.json"), JSON.stringify({ packages }))
    return Effect.provide(Origin.recorded(join(modules, "dkv")), NodeFileSystem.layer)
  }

  it.live("an install from a tarball gives a copy of it, and any other install is packed again", () =>
    Effect.gen(function*() {
      const folder = yield* temporaryDirectory
      const find = recorded(folder, "file:../dkv #1.tgz")
      Fs.writeFileSync(join(folder, "dkv #1.tgz"), tarball)
      const { dependency, tarball: copy } = yield* find
      assert.deepStrictEqual([dependency, copy?.path], [`file:dkv-${version}.tgz`, `dkv-${version}.tgz`])
      assert.isTrue(tarball.equals(copy!.content))

      Fs.appendFileSync(join(folder, "dkv #1.tgz"), "more")
      const installed = join(folder, "npx", "node_modules", "dkv")
      Fs.mkdirSync(installed)
      const manifest = { name: "dkv", version, scripts: { prepare: "exit 1" } }
      Fs.writeFileSync(join(installed, "package.json"), JSON.stringify(manifest))
      assert.include(String(gunzipSync((yield* find).tarball!.content)), "package/package.json")
      assert.strictEqual((yield* recorded(folder, url)).dependency, dependency)
    }))

  it.effect("a URL loses its login, and is allowed for npm 12", () =>
    Effect.gen(function*() {
      const of = (typed: string) => Effect.provide(Origin.fromFlag(typed), NodeFileSystem.layer)
      assert.deepStrictEqual(yield* of("git+https://to@ken@host/dkv.git#a"), {
        dependency: "git+https://host/dkv.git#a",
        npmrc: "allow-git=root\n"
      })
      assert.strictEqual((yield* of("git+ssh://git:secret@host/dkv.git")).dependency, "git+ssh://git@host/dkv.git")
      assert.strictEqual((yield* of("https://host/dkv.tgz")).npmrc, "allow-remote=root\n")
      for (const wrong of ["https://host/dkv.tgz?token=secret", "ftp://ann:secret@host/dkv.tgz"]) {
        assert.notInclude((yield* Effect.flip(of(wrong))).message, "secret")
      }
    }))
})
