/**
 * The JavaScript of the package `dkv`. Node needs about a millisecond for each module, and keeps it in memory. So the sources are
 * joined into few files, and an entry point loads only those that it uses. There are two bundles:
 *
 * - The libraries. They import `effect` from the user's project, because a program and dkv must share one copy. They import each
 *   of its modules by its own path, because an index loads hundreds.
 * - The thread or process of a member. It exchanges only plain data with its program, so it contains the parts of `effect` that
 *   it uses.
 */
import { mkdirSync, rmSync, writeFileSync } from "node:fs"
import { dirname, isAbsolute, join } from "node:path"
import { type InputOptions, type OutputOptions, type Plugin, rolldown } from "rolldown"
import * as Indexes from "./Indexes.ts"

/** The sources of entry points, by the name of their file in `dist/` without `.js`. */
export type Entries = Readonly<Record<string, string>>

/** The folders in `dist/`: for the code that entry points share, and for the member. */
export const folders = { shared: "shared", member: "beside" } as const

/** Packages with native parts. They are installed, and never bundled. */
const native = ["@node-rs/crc32", "ffi-rs", "fs-native-extensions", "rocksdb-native", "ssh2"]

/**
 * The modules that a program names to its member by their URL. In the package, the `import.meta.url` of each is that of its copy
 * in the member's bundle.
 */
const named: Entries = {
  WorkerMain: "libs/member/src/node/WorkerEntry.ts",
  rest: "libs/hosting/src/rest.ts"
}

export const libraries = (workspace: string, entries: Entries, destination: string): Promise<void> =>
  write(
    destination,
    folders.shared,
    {
      cwd: workspace,
      input: entries,
      external: (id) => !id.startsWith(".") && !id.startsWith("@dkv/") && !isAbsolute(id),
      treeshake: { moduleSideEffects: false },
      plugins: [withoutIndexes(), urlsOfMember(workspace)]
    },
    {
      format: "esm",
      entryFileNames: "[name].js",
      chunkFileNames: `${folders.shared}/[name].js`,
      keepNames: true,
      postFooter: ({ moduleIds }) => moduleIds.includes(join(workspace, named.WorkerMain!)) ? tracedModules : ""
    }
  )

export const member = (workspace: string, destination: string): Promise<void> =>
  write(destination, folders.member, {
    cwd: workspace,
    input: { WorkerMain: "libs/member/src/node/WorkerMain.ts", rest: named.rest! },
    external: native,
    plugins: [withoutIndexes()],
    // `effect` also looks for variables in `import.meta.env`, which exists only in Vite.
    transform: { define: { "import.meta.env": "undefined" } }
  }, {
    // An ES module that imports `node:http` also loads the code behind `fetch`.
    format: "cjs",
    entryFileNames: `${folders.member}/[name].cjs`,
    chunkFileNames: `${folders.member}/[name].cjs`,
    // A call into another file goes through a getter. So all that a member always needs is in one file.
    codeSplitting: { groups: [{ name: "member", test: /WorkerMember\.ts$/ }] },
    postFooter: ({ name }) => name === "WorkerMain" ? tracedFiles : "",
    // Names are kept for stack traces.
    minify: { compress: true, mangle: false, codegen: { removeWhitespace: true } }
  })

/**
 * A tracer, such as that of Next.js for `output: "standalone"`, copies only the files whose paths it can compute from the code. The
 * member finds these in other ways. With npm and pnpm, the dependencies of a package lie beside it.
 */
const tracedFiles = `
const tracedPath = require("path");
exports.tracedFiles = () => [
  tracedPath.join(__dirname, "../console"),
${
  ["fs-native-extensions", "rocksdb-native"].map((name) =>
    `  tracedPath.join(__dirname, "../../../${name}/prebuilds", process.platform + "-" + process.arch, "${name}.node")`
  ).join(",\n")
}
];`

/** A tracer copies the file of a URL, but not what that file imports. Unlike `import`, this form leads no bundler into the member. */
const tracedModules = `
import { createRequire as createTracedRequire } from "node:module";
export const tracedModules = () => {
  const require = createTracedRequire(import.meta.url);
  return [${Object.keys(named).map((name) => `require.resolve("../${folders.member}/${name}.cjs")`).join(", ")}];
};`

const write = async (destination: string, folder: string, input: InputOptions, output: OutputOptions) => {
  const build = await rolldown({ ...input, platform: "node", transform: { ...input.transform, target: "node22" } })
  try {
    const files = await build.generate({
      ...output,
      // One other character makes V8 keep a whole file with two bytes for each.
      charset: "ascii",
      // The declarations have the documentation.
      comments: { legal: true, annotation: true, jsdoc: false }
    })
    rmSync(join(destination, folder), { recursive: true, force: true })
    for (const file of files.output) {
      mkdirSync(dirname(join(destination, file.fileName)), { recursive: true })
      writeFileSync(join(destination, file.fileName), file.type === "chunk" ? file.code : file.source)
    }
  } finally {
    await build.close()
  }
}

const withoutIndexes = (): Plugin => {
  const rewrite = Indexes.makeRewriter()
  return { name: "without-indexes", transform: (code, id) => id.endsWith(".ts") ? rewrite(id, code) : undefined }
}

/** All files of the libraries with code are one folder below `dist/`. */
const urlsOfMember = (workspace: string): Plugin => ({
  name: "urls-of-member",
  transform: (code, id) => {
    const name = Object.keys(named).find((name) => join(workspace, named[name]!) === id)
    const url = `new URL("../${folders.member}/${name}.cjs", import.meta.url).href`
    return name === undefined ? undefined : code.replaceAll("import.meta.url", url)
  }
})
