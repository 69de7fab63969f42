/**
 * Bundles `dkv` and `dkvctl` into one file each, `dist/bin/programs/*.cjs`. Node loads such a file five times faster
 * than the sources with their packages. The package `dkv` contains these files, and the commands of a clone run them
 * too. The console belongs to `dkv`, which serves it from `dist/console`.
 */
import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync
} from "node:fs"
import { createRequire } from "node:module"
import { dirname, join, relative } from "node:path"
import { fileURLToPath } from "node:url"

const root = dirname(dirname(dirname(fileURLToPath(import.meta.url))))
const folder = join(root, "dist", "bin", "programs")
const consoleFolder = join(root, "dist", "console")
const sources = { dkv: "apps/node/src/main.ts", dkvctl: "apps/ctl/src/main.ts" }

/** Packages with native parts. They are installed next to the programs and not bundled. */
const native = ["@node-rs/crc32", "ffi-rs", "fs-native-extensions", "rocksdb-native", "ssh2"]

/** All files besides the sources that affect a bundle. npm writes the first one at each install. */
const common = ["node_modules/.package-lock.json", "tools/workspace/programs.mjs"]

const inputsOf = (name) => join(folder, `${name}.json`)

/**
 * Returns the bundle of `name`, and makes it again if a source has changed. Returns undefined if it cannot be made,
 * because the bundler (a development dependency) is missing or the folder belongs to another user.
 */
export const program = async (name) => {
  const file = join(folder, `${name}.cjs`)
  if (isFresh(name, file)) return file
  try {
    createRequire(import.meta.url).resolve("rolldown")
    mkdirSync(folder, { recursive: true })
    await bundle(name)
    return file
  } catch (error) {
    if (["MODULE_NOT_FOUND", "EACCES", "EROFS"].includes(error.code)) return undefined
    throw error
  }
}

/** Copies the files that npm links as the commands of the package. They start the bundles. */
export const copyLaunchers = () => {
  const tool = join(root, "tools", "workspace")
  const bin = dirname(folder)
  mkdirSync(bin, { recursive: true })
  cpSync(join(tool, "start.cjs"), join(bin, "start.cjs"))
  for (const name of Object.keys(sources)) cpSync(join(tool, "bin", `${name}.cjs`), join(bin, `${name}.cjs`))
}

export const source = (name) => join(root, sources[name])

const isFresh = (name, file) => {
  if (!existsSync(file) || !existsSync(inputsOf(name))) return false
  const inputs = JSON.parse(readFileSync(inputsOf(name), "utf8"))
  return inputs.every(([path, stamp]) => stampOf(path) === stamp)
}

const stampOf = (path) => {
  const found = statSync(join(root, path), { throwIfNoEntry: false })
  return found === undefined ? "missing" : `${found.mtimeMs} ${found.size}`
}

const bundle = async (name) => {
  const { rolldown } = await import("rolldown")
  // The time is read before the sources. So a change during the build makes the bundle outdated.
  const before = new Map(common.map((path) => [path, stampOf(path)]))
  const build = await rolldown({
    input: { [name]: source(name) },
    platform: "node",
    external: native,
    // `effect` also looks for variables in `import.meta.env`, which exists only in Vite.
    transform: { target: "node22", define: { "import.meta.env": "undefined" } },
    plugins: [{
      name: "dkv",
      load(id) {
        if (!id.includes("node_modules") && id.startsWith(root)) {
          before.set(relative(root, id), stampOf(relative(root, id)))
        }
      },
      // This runs after all modules have been initialized, because imports run first. See `startingFast`.
      transform: (code, id) => id === source(name) ? `Error.stackTraceLimit = 10;${code}` : undefined
    }]
  })
  try {
    const { output } = await build.generate({
      format: "cjs",
      codeSplitting: true,
      minifyInternalExports: false,
      entryFileNames: `${name}.cjs`,
      chunkFileNames: `${name}-[name].cjs`,
      // Names are kept for stack traces.
      minify: { compress: true, mangle: false, codegen: { removeWhitespace: true } }
    })
    // Gossip and the 2 MB of scripts of the page /docs are loaded at their first use. They find the main file in the
    // cache of `require`.
    for (const { code, fileName } of output.slice(1)) replace(join(folder, fileName), code)
    replace(join(folder, `${name}.cjs`), name === "dkvctl" ? startingFast(output[0].code) : output[0].code)
    replace(inputsOf(name), JSON.stringify([...before]))
  } finally {
    await build.close()
  }
}

/** Makes `dist/console` again if a source has changed. Without the bundler, a member runs with no console. */
export const bundleConsole = async () => {
  const sources = "apps/console/src"
  if (!existsSync(join(root, sources)) || isFresh("console", join(consoleFolder, "index.html"))) return
  if (!existsSync(join(root, "node_modules", "vite"))) {
    console.error("this clone has no console: vite, a development dependency, is not installed")
    return
  }
  mkdirSync(folder, { recursive: true })
  const { build } = await import("vite")
  const inputs = readdirSync(join(root, sources), { recursive: true }).map((path) => join(sources, path))
  const before = [...common, "libs/protocol/src/text/Phrases.ts", ...inputs].map((path) => [path, stampOf(path)])
  const { output } = await build({
    root: join(root, sources),
    configFile: false,
    envDir: false,
    logLevel: "warn",
    base: "./",
    build: {
      write: false,
      // The Content-Security-Policy allows no inline files.
      assetsInlineLimit: 0,
      modulePreload: false,
      // An older target would turn `light-dark` into rules that ignore the chosen look.
      target: ["chrome123", "firefox120", "safari17.5"],
      license: { fileName: "licenses.txt" }
    }
  })
  mkdirSync(join(consoleFolder, "assets"), { recursive: true })
  for (const { code, fileName, source } of output) replace(join(consoleFolder, fileName), code ?? source)
  for (const name of readdirSync(join(consoleFolder, "assets"))) {
    // A name that ends with a number is a draft of another process.
    const isUsed = /\.\d+$/.test(name) || output.some(({ fileName }) => fileName === `assets/${name}`)
    if (!isUsed) rmSync(join(consoleFolder, "assets", name), { force: true })
  }
  replace(inputsOf("console"), JSON.stringify(before))
}

/**
 * Makes the start faster. A call of `dkvctl` takes less than a tenth of a second, so it must not load modules that it
 * does not use:
 *
 * - Node's modules are loaded when they are first used. TLS and cryptography alone take 15 ms.
 * - Errors have no stack trace while modules are initialized. `effect` creates some errors there, and V8 would read the
 *   whole bundle again to find their line numbers.
 */
const startingFast = (code) => {
  const lazy = code
    .replaceAll(/\b(node_\w+)=require\(([`"]node:[\w/]+[`"])\)/g, "$1=loadAtFirstUse($2)")
    .replaceAll(/\b(node_\w+)=(?:\w+\.)?__toESM\(\1(?:,1)?\)/g, "$1")
  if (/require\([`"]node:|__toESM\(node_/.test(lazy)) {
    throw new Error("the bundler writes imports of Node's modules in a new way: adapt startingFast in programs.mjs")
  }
  return `${loadAtFirstUse}Error.stackTraceLimit=0;${lazy}`
}

/** The module can also be spread into another object, which loads it. */
const loadAtFirstUse = `const loadAtFirstUse=(name)=>{
let loaded;
const load=()=>loaded??=require(name);
return new Proxy({},{
get:(_,key)=>key==="default"?load():load()[key],
ownKeys:()=>Reflect.ownKeys(load()),
getOwnPropertyDescriptor:(_,key)=>({value:load()[key],enumerable:true,configurable:true})
})
};
`

/** Writes the file atomically, because another process may be reading or writing it. */
const replace = (path, content) => {
  const draft = `${path}.${process.pid}`
  writeFileSync(draft, content)
  renameSync(draft, path)
}
