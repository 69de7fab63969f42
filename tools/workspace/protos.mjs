/** Generates the codecs of all `.proto` files. With `--check` it writes nothing, and fails if one is outdated. */
import { execFileSync } from "node:child_process"
import { cpSync, existsSync, globSync, mkdtempSync, readFileSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { root } from "./install.mjs"

const folders = {
  "libs/gossip/proto": "libs/gossip/src/gen",
  "libs/http2/proto": "libs/http2/src/gen",
  "libs/http2/test/proto": "libs/http2/test/gen",
  "libs/protocol/proto": "libs/protocol/src/gen"
}

const program = (name) => join(root, "node_modules", ".bin", name)

const contentOf = (cwd) =>
  existsSync(cwd) ? globSync("**/*.ts", { cwd }).sort().map((file) => readFileSync(join(cwd, file), "utf8")).join() : ""

for (const [source, target] of Object.entries(folders)) {
  const out = mkdtempSync(join(tmpdir(), "dkv-protos-"))
  try {
    const opt = ["target=ts", "import_extension=ts", "erasable_syntax=true"]
    const template = JSON.stringify({ version: "v2", plugins: [{ local: program("protoc-gen-es"), out, opt }] })
    execFileSync(program("buf"), ["generate", "--template", template], { cwd: join(root, source), stdio: "inherit" })
    if (contentOf(out) === contentOf(join(root, target))) console.log(`${target} is up to date`)
    else if (process.argv.includes("--check")) {
      console.error(`${target} does not match ${source}: run \`npm run protos\``)
      process.exitCode = 1
    } else {
      rmSync(join(root, target), { recursive: true, force: true })
      cpSync(out, join(root, target), { recursive: true })
      console.log(`${target} was written`)
    }
  } finally {
    rmSync(out, { recursive: true })
  }
}
