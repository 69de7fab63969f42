/** Starts the commands of a clone: bundles them if a source has changed, and runs them with the pinned Node version. */
import { createRequire } from "node:module"
import { dirname, join } from "node:path"
import { bundleConsole, program, source } from "./programs.mjs"

const require = createRequire(import.meta.url)
const { become, client, isSupported, oldestNode, server } = require("./start.cjs")

/** Never returns. The command replaces this process, or this process exits with the exit code of the command. */
export const start = async (name) => {
  const node = isSupported(process.versions.node) ? process.execPath : pinned()
  if (node === undefined) {
    console.error(
      `${name} needs Node ${oldestNode} or newer, but this is ${process.version}: run \`npm install\` in the clone, which installs one`
    )
    process.exit(1)
  }
  // A member is of use without its console.
  if (name === "dkv") {
    await bundleConsole().catch(({ message }) =>
      console.error(`dkv: the console cannot be bundled (${message.split("\n")[0]}): run \`npm install\` in the clone`)
    )
  }
  // After `npm install --omit=dev` there is no bundler. Then Node runs the sources.
  const file = (await program(name)) ?? source(name)
  if (name === "dkv") server(file, node)
  else if (node === process.execPath && file.endsWith(".cjs")) client(file)
  else become(node, [file, ...process.argv.slice(2)])
}

const pinned = () => {
  try {
    return join(dirname(require.resolve("node/package.json")), "bin", "node")
  } catch {
    return undefined
  }
}
